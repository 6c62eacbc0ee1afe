import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { POD_FOUND, POD_READ, type Refused } from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { flag, integer, list, record, ref, type Of } from '../kernel/shape.ts';
import { AGENT_USE, COMPUTE_USE } from '../schema/consent-documents.ts';
import { MAX_PODS_OF_REQUEST, type RequestSpec } from '../schema/request-spec.ts';
import { isStep } from '../schema/agent-plan.ts';
import type { PodFound, PodRead } from '../schema/pod-records.ts';
import { MAX_SIBLINGS, onePerWrite } from '../schema/pod-version.ts';
import { send } from '../base/send.ts';

/**
 * What a model is given of pods besides its prompt (R6.2-4). A compute node asks for it when it is about to run, pod by pod, and has to
 * begin while what it was told of consent still holds: each step of an agent, and each run, is a use with a receipt of its own. What is
 * sealed comes with its key, wrapped for this boot of this node, and is open in its memory only.
 */

/** A pod that a job is to be given, and what has come of it. */
export const fetchShape = record({
  /** The request to a pod host that is under way, or was the last; 0: none yet. */
  n: integer,
  askedUs: integer,
  isHere: flag,
  /** It is to be used by then, or asked for again. */
  freshUntilUs: integer,
  contents: list(ref, MAX_SIBLINGS),
});
export type Fetch = Of<typeof fetchShape>;
export const fetchesShape = list(fetchShape, MAX_PODS_OF_REQUEST);

/** A pod host has so long to answer; the job itself may have less. */
const PATIENCE_US = 10_000_000;

export function createFetches({ pods }: RequestSpec): Fetch[] {
  return pods.map(() => ({ n: 0, askedUs: 0, isHere: false, freshUntilUs: 0, contents: [] }));
}

interface Job {
  readonly asker: Peer;
  readonly attempt: number;
  readonly want: RequestSpec;
  readonly deadlineUs: number;
  readonly fetches: Fetch[];
  readonly resultKey: string | null;
}

/** Whether a job has all that it is given of pods, and may begin with it now; what it has not, or no longer, is asked for. */
export function hasPods(node: Node, now: Now, out: Outbox, job: Job): boolean {
  let hasAll = true;
  for (const [i, fetch] of job.fetches.entries()) {
    if (fetch.isHere && now.monoUs < fetch.freshUntilUs) continue;
    hasAll = false;
    if (fetch.n === 0 || fetch.isHere) askForPod(node, now, out, job, i);
  }
  return hasAll;
}

function askForPod(
  node: Node,
  now: Now,
  out: Outbox,
  { asker, attempt, want, deadlineUs, fetches, resultKey }: Job,
  i: number,
): void {
  const { owner, number, plan, permission } = want.pods[i];
  const timeLeftUs = Math.max(1, Math.min(PATIENCE_US, deadlineUs - now.monoUs));
  const body: PodRead = {
    owner,
    number,
    permission,
    use: isStep(node, asker, attempt) ? AGENT_USE : COMPUTE_USE,
    plan,
    // What is sealed its own client opens, on the consent to this use and nothing else (R6.1-4).
    opening: null,
    agreement: '',
    region: node.config.manifest.region,
    timeLeftUs,
    notAfterWallUs: now.wallUs + timeLeftUs,
    isResultEncrypted: resultKey === null ? null : true,
  };
  // To its own client, which finds out who holds it.
  const n = send(node, out, POD_READ, node.self, body);
  fetches[i] = { n, askedUs: now.monoUs, isHere: false, freshUntilUs: 0, contents: [] };
}

/** What its own client says of a pod that a job waits for: the job, with why it cannot have it, if so; null: none waits for it. */
export function takePod<J extends Job>(
  node: Node,
  jobs: readonly J[],
  { kind, from, n, originBoot, attempt, body }: Envelope,
): { readonly job: J; readonly refused: Refused | null } | null {
  // A client answers under the number that it was asked by; if this node is a pod host, too, what that says late has a higher one.
  if (from !== node.self || originBoot !== node.bootCount || attempt !== 0) return null;
  const job = jobs.find(({ fetches }) => fetches.some((fetch) => fetch.n === n && !fetch.isHere));
  if (job === undefined) return null;
  if (kind !== POD_FOUND) return { job, refused: body as Refused };
  const { copy, leftUs } = body as PodFound;
  const fetch = job.fetches.find((one) => one.n === n)!;
  fetch.isHere = true;
  fetch.freshUntilUs = fetch.askedUs + leftUs;
  fetch.contents = onePerWrite(copy.versions).map(({ content }) => content);
  return { job, refused: null };
}
