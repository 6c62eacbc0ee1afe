import type { Peer } from '../kernel/peers.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { POD_FOUND, POD_READ, type Refused, REFUSED } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { flag, integer, list, record, ref, type Of } from '../kernel/shape.ts';
import { AGENT_USE, COMPUTE_USE } from '../schema/consent-documents.ts';
import { MAX_PODS_OF_REQUEST, type RequestSpec } from '../schema/request-spec.ts';
import { isStep } from '../schema/agent-plan.ts';
import type { PodRead } from '../schema/pod-records.ts';
import { MAX_SIBLINGS, onePerWrite } from '../schema/pod-version.ts';
import { send } from '../base/send.ts';

/**
 * Fetches the pod data that a model receives with its prompt (R6.2-4).
 *
 * A compute node reads each pod just before the job starts, and must start while the consent check is still fresh.
 * Every run and every agent step is a separate use with its own receipt. Encrypted data arrives with a key wrapped for
 * the current boot of this node, and the plaintext exists only in memory.
 */

const fetchShape = record({
  /** The sequence number of the latest read, or 0 before the first. */
  n: integer,
  askedUs: integer,
  isHere: flag,
  /** The job must start before this time, or read the pod again. */
  freshUntilUs: integer,
  contents: list(ref, MAX_SIBLINGS),
});
export type Fetch = Of<typeof fetchShape>;
export const fetchesShape = list(fetchShape, MAX_PODS_OF_REQUEST);

/** The timeout for a pod read. The job's deadline may shorten it. */
const POD_READ_TIMEOUT_US = 10_000_000;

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

/** Returns true if all of the job's pods are present and fresh. Otherwise it requests the missing or stale ones. */
export function hasPods(step: Step, job: Job): boolean {
  let hasAll = true;
  for (const [i, fetch] of job.fetches.entries()) {
    if (fetch.isHere && step.now.monoUs < fetch.freshUntilUs) continue;
    hasAll = false;
    if (fetch.n === 0 || fetch.isHere) askForPod(step, job, i);
  }
  return hasAll;
}

function askForPod(
  step: Step,
  { asker, attempt, want, deadlineUs, fetches, resultKey }: Job,
  i: number,
): void {
  const { node, now } = step;
  const { owner, number, plan, permission } = want.pods[i];
  const timeLeftUs = Math.max(1, Math.min(POD_READ_TIMEOUT_US, deadlineUs - now.monoUs));
  const body: PodRead = {
    owner,
    number,
    permission,
    use: isStep(node, asker, attempt) ? AGENT_USE : COMPUTE_USE,
    plan,
    // The local pod client decrypts the data, authorised only by the consent to this use (R6.1-4).
    opening: null,
    agreement: '',
    region: node.config.manifest.region,
    timeLeftUs,
    notAfterWallUs: now.wallUs + timeLeftUs,
    isResultEncrypted: resultKey === null ? null : true,
  };
  // The local pod client finds a host that stores the pod.
  const n = send(step, POD_READ, node.self, body);
  fetches[i] = { n, askedUs: now.monoUs, isHere: false, freshUntilUs: 0, contents: [] };
}

/** Applies the pod client's reply. Returns the waiting job and any refusal, or null if no job is waiting. */
export function applyPodReply<J extends Job>(
  node: Node,
  jobs: readonly J[],
  { kind, from, n, originBoot, attempt, body }: Envelope,
): { readonly job: J; readonly refused: Refused | null } | null {
  // The client replies with attempt 0. A higher attempt is a late reply from this node's own pod host role.
  if (from !== node.self || originBoot !== node.bootCount || attempt !== 0) return null;
  const job = jobs.find(({ fetches }) => fetches.some((fetch) => fetch.n === n && !fetch.isHere));
  if (job === undefined) return null;
  if (kind !== POD_FOUND) return kind === REFUSED ? { job, refused: body } : null;
  const { copy, leftUs } = body;
  const fetch = job.fetches.find((one) => one.n === n)!;
  fetch.isHere = true;
  fetch.freshUntilUs = fetch.askedUs + leftUs;
  fetch.contents = onePerWrite(copy.versions).map(({ content }) => content);
  return { job, refused: null };
}
