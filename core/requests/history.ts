import { LENGTH_WINDOW, WORK_PER_OUTPUT_TOKEN } from '../inference/service-times.ts';
import type { Peer } from '../kernel/peers.ts';
import { integer, peer, record, table, text, type Of } from '../kernel/shape.ts';
import type { Answer } from '../schema/kinds.ts';
import type { RequestSpec } from '../schema/request-spec.ts';

/** The peer that served a conversation's last turn, and the share of the next turn's work that its prefix saves. */
const lastTurnShape = record({ conversation: integer, peer, savedPpm: integer, untilUs: integer });
export type LastTurn = Of<typeof lastTurnShape>;

/** Another cluster's recent answers for one model. Clusters do not report their load to each other. */
const remoteShape = record({
  /** The moving averages of the time in the queue and on the accelerator and of the work, and when they expire. */
  answerUs: integer,
  work: integer,
  untilUs: integer,
  /** The end of the retry delay of the cluster's last OVERLOADED. */
  busyUntilUs: integer,
});

/** The lessons of a gateway's or bridge's earlier requests. They are only hints, and stay in memory. */
export const historyShape = record({
  /** A direct-mapped cache: a conversation evicts the one whose key has the same remainder. */
  turns: table(integer, lastTurnShape),
  remotes: table(text(320), remoteShape),
  /** The mean work of each model's answers, wherever they were computed. */
  lengths: table(text(320), record({ samples: integer, work: integer })),
});
export type History = Of<typeof historyShape>;

/** A gateway does not choose between other clusters, so it records them all under this name. */
export const ANY_CLUSTER = '';
const MAX_CONVERSATIONS = 16_384;
const MAX_REMOTES = 4_096;
/** The lifetime of a cached prefix (R6.1-7). */
const PREFIX_US = 300_000_000;
const REMOTE_US = 30_000_000;

export function createHistory(): History {
  return { turns: new Map(), remotes: new Map(), lengths: new Map() };
}

export function recordTurn(
  { turns }: History,
  want: RequestSpec,
  by: Peer,
  answer: Answer,
  monoUs: number,
): void {
  const { conversation = null } = want;
  if (conversation === null || want.pods.length > 0) return;
  const prefix = answer.contextTokens + answer.generatedTokens;
  const savedPpm = Math.floor(
    (1_000_000 * prefix) / (prefix + (1 + answer.generatedTokens) * WORK_PER_OUTPUT_TOKEN),
  );
  turns.set(conversation % MAX_CONVERSATIONS, {
    conversation,
    peer: by,
    savedPpm,
    untilUs: monoUs + PREFIX_US,
  });
}

export function findLastTurn({ turns }: History, want: RequestSpec, monoUs: number): LastTurn | null {
  const { conversation = null } = want;
  if (conversation === null || want.pods.length > 0) return null;
  const turn = turns.get(conversation % MAX_CONVERSATIONS);
  return turn?.conversation === conversation && monoUs < turn.untilUs ? turn : null;
}

/** The limit keeps a faulty node's counts from overflowing the means. */
function workOf({ contextTokens, generatedTokens }: Answer): number {
  return Math.min(contextTokens + (1 + generatedTokens) * WORK_PER_OUTPUT_TOKEN, 1e9);
}

export function recordLength({ lengths }: History, model: string, answer: Answer): void {
  if (lengths.size >= MAX_REMOTES) lengths.clear();
  const mean = lengths.get(model) ?? { samples: 0, work: 0 };
  mean.samples = Math.min(mean.samples + 1, LENGTH_WINDOW);
  mean.work += Math.round((workOf(answer) - mean.work) / mean.samples);
  lengths.set(model, mean);
}

export function recordRemoteAnswer(
  history: History,
  cluster: string,
  model: string,
  answer: Answer,
  tookUs: number,
  monoUs: number,
): void {
  const remote = ensureRemote(history, cluster, model);
  const window = monoUs < remote.untilUs ? 4 : 1;
  remote.answerUs += Math.round((tookUs - remote.answerUs) / window);
  remote.work += Math.round((workOf(answer) - remote.work) / window);
  remote.untilUs = monoUs + REMOTE_US;
}

export function recordRemoteOverload(
  history: History,
  cluster: string,
  model: string,
  forUs: number,
  monoUs: number,
): void {
  ensureRemote(history, cluster, model).busyUntilUs = monoUs + Math.min(forUs, REMOTE_US);
}

/** Returns the cluster's time for an answer of mean length, or 0 if unknown. A few short answers do not make it look fast. */
export function remoteAnswerUs(
  { remotes, lengths }: History,
  cluster: string,
  model: string,
  monoUs: number,
): number {
  const remote = remotes.get(`${cluster} ${model}`);
  if (remote === undefined || monoUs >= remote.untilUs) return 0;
  return (remote.answerUs * (lengths.get(model)?.work ?? remote.work)) / remote.work;
}

export function isRemoteBusy({ remotes }: History, cluster: string, model: string, monoUs: number): boolean {
  return monoUs < (remotes.get(`${cluster} ${model}`)?.busyUntilUs ?? 0);
}

function ensureRemote({ remotes }: History, cluster: string, model: string): Of<typeof remoteShape> {
  const key = `${cluster} ${model}`;
  if (!remotes.has(key)) {
    if (remotes.size >= MAX_REMOTES) remotes.clear();
    remotes.set(key, { answerUs: 0, work: 0, untilUs: 0, busyUntilUs: 0 });
  }
  return remotes.get(key)!;
}
