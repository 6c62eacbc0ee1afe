/** Samples the contents of users' requests, or takes them from a trace. */
import { hexWords } from '../../../core/kernel/digest.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { MAX_DEADLINE_US, type RequestSpec } from '../../../core/schema/request-spec.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { TraceReplay } from '../../base/resampled-trace.ts';
import type { TraceRow } from '../../base/trace-rows.ts';
import { LENGTH_MARK, OVERLONG_PROMPT_PREFIX } from '../../devices/accelerator.ts';
import { drawKeyed, keyOfName, valueAtQuantile } from '../../engine/seeds.ts';
import type { ResolvedAsk, ResolvedWorkload } from '../../scenario/resolved.ts';
import type { World } from '../../world/world.ts';
import type { Conversations } from './conversations.ts';
import type { Demand } from './demand.ts';

/** Salts for a request's random samples. */
export const WORTH = 0;
export const GAP = 1;
export const WHO = 2;
const WHAT = 3;
const CONTEXT = 4;
const GENERATED = 5;
export const POD = 6;
const STREAMED = 101;
const INVALID = 102;
export const CANCELLED = 103;
export const CANCEL_AFTER = 104;
const CONVERSATION = 105;
export const FLOOD = 106;

const PROBE_DEADLINE_US = 30_000_000;

/** The users of one workload. */
export interface Group {
  readonly workload: ResolvedWorkload;
  readonly users: readonly Peer[];
  readonly cluster: number;
  readonly region: number;
  readonly totalWeight: number;
  readonly root: number;
  readonly demand: Demand;
  readonly rows: TraceReplay;
  /** The trace's row for the next request. */
  row: TraceRow | undefined;
  readonly conversations: Conversations;
}

/** Returns the group's request number `n` without its pods, and the number of pods that it should read. */
export function sampleRequest(
  world: World,
  { workload, root, totalWeight, demand, row, conversations }: Group,
  user: Peer,
  n: number,
  draw: (what: number) => number,
): { want: RequestSpec; podsAsked: number } {
  const ask =
    row === undefined ? askAt(workload, (draw(WHAT) * totalWeight) / 4294967296) : workload.asks[row.ask];
  const { contextTokens: messageTokens, generatedTokens } = demand.sizeOf(n, {
    contextTokens: row?.contextTokens ?? valueAtQuantile(workload.contextTokens, draw(CONTEXT)),
    generatedTokens: row?.generatedTokens ?? valueAtQuantile(workload.generatedTokens, draw(GENERATED)),
  });
  const isTurn = row?.session !== undefined || isDrawn(draw, CONVERSATION, workload.conversationsPpm ?? 0);
  const turn = isTurn ? conversations.addTurn(user, ask.model, messageTokens, generatedTokens) : null;
  const contextTokens = turn?.promptTokens ?? messageTokens;
  const { streamedPpm = 0, invalidPpm = 0 } = workload.streaming ?? {};
  const hash = `${isDrawn(draw, INVALID, invalidPpm) ? OVERLONG_PROMPT_PREFIX : 'prompt'}-${hexWords(root, n)}`;
  const podsAsked = ask.pods ?? 0;
  const deadlineUs = podsAsked > 0 ? Math.min(workload.deadlineUs, MAX_DEADLINE_US) : workload.deadlineUs;
  const want: RequestSpec = {
    model: ask.model,
    prompt: {
      hash: `${hash}${LENGTH_MARK}${generatedTokens}`,
      sizeBytes: contextTokens * workload.bytesPerToken,
      keyId: 0,
    },
    contextTokens,
    maxTokens: workload.maxTokens ?? 0,
    minTrust: ask.minTrust,
    allowedRegions: ask.allowedRegions as string[],
    pods: [],
    timeLeftUs: deadlineUs,
    notAfterWallUs: WALL_EPOCH_US + world.nowUs + deadlineUs,
    isStreamed: isDrawn(draw, STREAMED, streamedPpm) ? true : null,
    conversation: isTurn
      ? drawKeyed(world.keyOf(user), keyOfName(ask.model), row?.session ?? turn?.number ?? CONVERSATION)
      : null,
  };
  return { want, podsAsked };
}

/** Returns the smallest request for a model. `n` makes its prompt unique. */
export function createProbe({ nowUs }: World, ask: ResolvedAsk, n: number): RequestSpec {
  return {
    model: ask.model,
    prompt: { hash: `probe-${n}${LENGTH_MARK}1`, sizeBytes: 4, keyId: 0 },
    contextTokens: 1,
    maxTokens: 0,
    minTrust: ask.minTrust,
    allowedRegions: ask.allowedRegions as string[],
    pods: [],
    timeLeftUs: PROBE_DEADLINE_US,
    notAfterWallUs: WALL_EPOCH_US + nowUs + PROBE_DEADLINE_US,
    isStreamed: null,
    conversation: null,
  };
}

export function isDrawn(draw: (what: number) => number, what: number, ppm: number): boolean {
  return ppm > 0 && draw(what) * 1_000_000 < ppm * 4294967296;
}

function askAt(workload: ResolvedWorkload, at: number): ResolvedAsk {
  let upTo = 0;
  for (const ask of workload.asks) {
    upTo += ask.weight;
    if (at < upTo) return ask;
  }
  return workload.asks[workload.asks.length - 1];
}
