import { NEVER_US } from '../../formats/units.ts';
import { valueAtQuantile } from '../engine/seeds.ts';
import type { QuantileTable, ResolvedAsk, ResolvedModel, ResolvedWorkload } from '../scenario/resolved.ts';
import { sumOf } from '../base/arithmetic.ts';
import type { RunContext } from './context.ts';
import type { Hook } from './hook.ts';

/** The priority classes of requests, in the order in which the protocol serves them. */
export const LIFELINE = 0;
export const PAID = 1;
export const ARREARS = 2;
export type ByPriority = [lifeline: number, paid: number, arrears: number];

/** The number of prompt lengths, and of answer lengths, from which service times are computed. */
const SAMPLES = 24;

/** The requests of one group for one model. */
export interface Stream {
  readonly ask: ResolvedAsk;
  /** The share of the group's requests. */
  readonly share: number;
  /** The mean service time at nominal speed, and the distribution in multiples of that mean. */
  readonly seconds: number;
  readonly times: readonly number[];
}

/** One entry of `users`, or one group of a table of members, in one cluster, with its totals for the current month. */
export class UserGroup {
  readonly name: string;
  /** Infinite at a rate of 0. */
  readonly meanGapUs: number;
  readonly workload: ResolvedWorkload;
  /** The mean number of tokens of a request and its answer. */
  readonly tokens: number;
  /** The variance of that number. */
  readonly tokenVariance: number;
  readonly streams: readonly Stream[];
  readonly use: Hook<'useBehaviours'>;
  readonly churn: Hook<'churnBehaviours'>;
  /** True if the group's use was observed at today's prices. */
  readonly keepsToday: boolean;
  sent: ByPriority = [0, 0, 0];
  /** The share of the sent requests that are answered, and of all sent requests that other clusters answer. */
  answered: ByPriority = [0, 0, 0];
  elsewhere = 0;

  constructor(context: RunContext, workload: ResolvedWorkload) {
    const { contextTokens, generatedTokens, asks, traits = {} } = workload;
    const { models } = context.scenario;
    this.use = context.behaviourOf('useBehaviours', traits.use ?? context.settings.use);
    this.churn = context.behaviourOf('churnBehaviours', traits.churn ?? context.settings.churn);
    this.keepsToday = traits.keepsToday === true;
    this.workload = workload;
    this.name = workload.group ?? '';
    this.meanGapUs = workload.meanGapUs === NEVER_US ? Infinity : workload.meanGapUs;
    this.tokens = Math.max(1, meanOf(contextTokens) + meanOf(generatedTokens));
    this.tokenVariance = varianceOf(contextTokens) + varianceOf(generatedTokens);
    const weights = sumOf(asks, ({ weight }) => weight);
    this.streams = asks.map((ask) => {
      const model = models.find(({ name }) => name === ask.model)!;
      const all = sampleOf(contextTokens).flatMap((read) =>
        sampleOf(generatedTokens).map((written) => nominalSeconds(model, read, written)),
      );
      const mean = sumOf(all, (one) => one) / all.length;
      return {
        ask,
        share: ask.weight / weights,
        seconds: nominalSeconds(model, meanOf(contextTokens), meanOf(generatedTokens)),
        times: all.map((one) => one / mean).sort((left, right) => left - right),
      };
    });
  }

  /** Returns the time within an interval during which the group sends requests. */
  activeUs(fromUs: number, untilUs: number): number {
    return Math.max(0, Math.min(untilUs, this.workload.untilUs) - Math.max(fromUs, this.workload.fromUs));
  }
}

/** Returns the service time of a request at the model's token rates. */
export function nominalSeconds(model: ResolvedModel, read: number, written: number): number {
  const { requestUs = 0, readTokensPerSecond, writeTokensPerSecond } = model;
  return Math.max(1, requestUs) / 1e6 + read / readTokensPerSecond + written / writeTokensPerSecond;
}

export function meanOf(table: QuantileTable): number {
  return (sumOf(table, (one) => one) - (table[0] + table.at(-1)!) / 2) / (table.length - 1);
}

export function sampleOf(table: QuantileTable): number[] {
  return Array.from({ length: SAMPLES }, (_, i) =>
    valueAtQuantile(table, ((i + 0.5) / SAMPLES) * 4294967296),
  );
}

function varianceOf(table: QuantileTable): number {
  const mean = meanOf(table);
  return sumOf(sampleOf(table), (one) => (one - mean) * (one - mean)) / SAMPLES;
}
