/** A gateway's latest requests, kept in memory for `cluster export`. Only aggregates leave this class. */
import { z } from 'zod';
import type { Answer } from '../../core/schema/kinds.ts';
import type { InferenceRequest, RequestOutcome } from '../http/inference/gateway-user.ts';
import type { LiveNode } from '../node/live-node.ts';
import { amountSchema as amount, idSchema, textSchema as text } from '../ops/neighbours.ts';
import { fitServiceTime, quantileTable } from './statistics.ts';
import { median, quantile } from '../../core/kernel/quantile.ts';
import { groupBy } from '../../sim/base/group-by.ts';

const MAX_SAMPLES = 2_048;
const MAX_AGE_MS = 24 * 3_600_000;
/** A model with fewer answers is left out, because its figures would describe single requests. */
export const MIN_ANSWERS = 10;
const QUANTILE_STEPS = 20;

const table = z.array(amount).length(QUANTILE_STEPS + 1);
const serverSchema = z.object({
  id: idSchema,
  cluster: text,
  region: text,
  count: amount,
  time: z.object({ fixedUs: amount, contextTokenUs: amount, generatedTokenUs: amount }),
  typical: z.object({ contextTokens: amount, generatedTokens: amount }),
  /** Quantiles of the latency without the time in the queue and on the accelerator. */
  transitsUs: table,
});
export const demandSchema = z.object({
  model: text,
  count: amount,
  people: amount,
  meanGapUs: amount,
  gapsUs: table,
  contextTokens: table,
  generatedTokens: table,
  deadlineUs: amount,
  streamedShare: z.number().min(0).max(1),
  answered: amount,
  medianUs: amount,
  p95Us: amount,
  asks: z.array(z.object({ minTrust: z.int().min(1).max(4), regions: z.array(text), count: amount })),
  servers: z.array(serverSchema),
});
/** The requests for one model at one gateway. */
export type Demand = z.output<typeof demandSchema>;
export type Server = z.output<typeof serverSchema>;

interface Sample extends Omit<InferenceRequest, 'task' | 'maxTokens' | 'untilMs'> {
  readonly person: number;
  readonly askedUs: number;
  readonly tookUs: number;
  readonly answer: Answer | null;
}

export class TrafficLog {
  private readonly samples: Sample[] = [];
  private count = 0;

  add({ person, question, askedWallUs: askedUs, endedWallUs, answer }: RequestOutcome): void {
    const { model, minTrust, regions, deadlineMs, isStreamed } = question;
    const tookUs = Math.max(0, endedWallUs - askedUs);
    const sample = { model, minTrust, regions, deadlineMs, isStreamed, person, askedUs, tookUs, answer };
    this.samples[this.count++ % MAX_SAMPLES] = sample;
  }

  summarize(live: LiveNode): Demand[] {
    const sinceUs = (Date.now() - MAX_AGE_MS) * 1_000;
    const recent = this.samples.filter(({ askedUs }) => askedUs >= sinceUs);
    recent.sort((left, right) => left.askedUs - right.askedUs);
    const groups = groupBy(recent, ({ model }) => model).filter(
      (one) => answeredIn(one).length >= MIN_ANSWERS,
    );
    // All rates cover the same period, so that each model keeps its share of the requests.
    const timesUs = groups.flat().map(({ askedUs }) => askedUs);
    const periodUs = ((Math.max(...timesUs) - Math.min(...timesUs)) * timesUs.length) / (timesUs.length - 1);
    return groups.map((samples) => summarizeModel(live, samples, periodUs));
  }
}

function answeredIn(samples: readonly Sample[]): Sample[] {
  return samples.filter(({ answer }) => answer !== null);
}

function summarizeModel(live: LiveNode, samples: readonly Sample[], periodUs: number): Demand {
  const answered = answeredIn(samples);
  const gaps = samples.slice(1).map(({ askedUs }, i) => askedUs - samples[i]!.askedUs);
  const answers = answered.map(({ answer }) => answer!);
  const latencies = answered.map(({ tookUs }) => tookUs);
  return {
    model: samples[0]!.model,
    count: samples.length,
    people: new Set(samples.map(({ person }) => person)).size,
    meanGapUs: periodUs / samples.length,
    gapsUs: quantileTable(gaps, QUANTILE_STEPS),
    contextTokens: quantileTable(
      answers.map(({ contextTokens }) => contextTokens),
      QUANTILE_STEPS,
    ),
    generatedTokens: quantileTable(
      answers.map(({ generatedTokens }) => generatedTokens),
      QUANTILE_STEPS,
    ),
    deadlineUs: median(samples.map(({ deadlineMs }) => deadlineMs * 1_000)),
    streamedShare: samples.filter(({ isStreamed }) => isStreamed).length / samples.length,
    answered: answered.length,
    medianUs: median(latencies),
    p95Us: quantile(latencies, 0.95),
    asks: groupBy(samples, ({ minTrust, regions }) => JSON.stringify([minTrust, regions])).map((group) => ({
      minTrust: Math.max(1, group[0]!.minTrust),
      regions: [...group[0]!.regions],
      count: group.length,
    })),
    servers: groupBy(answered, ({ answer }) => answer!.servedBy).map((group) => summarizeServer(live, group)),
  };
}

function summarizeServer({ ids }: LiveNode, samples: readonly Sample[]): Server {
  const answers = samples.map(({ answer }) => answer!);
  const { servedBy, cluster, region } = answers[0]!;
  const transits = samples.map(({ tookUs, answer }) => tookUs - answer!.queuedUs - answer!.computedUs);
  return {
    id: ids.idOf(servedBy),
    cluster,
    region,
    count: samples.length,
    time: fitServiceTime(answers),
    typical: {
      contextTokens: median(answers.map(({ contextTokens }) => contextTokens)),
      generatedTokens: median(answers.map(({ generatedTokens }) => generatedTokens)),
    },
    transitsUs: quantileTable(
      transits.map((us) => Math.max(0, us)),
      QUANTILE_STEPS,
    ),
  };
}
