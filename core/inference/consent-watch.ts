import type { Envelope } from '../kernel/envelope.ts';
import type { Now } from '../kernel/time.ts';
import { hasMemberType, liveMembersOf } from '../membership/members.ts';
import { isStep } from '../schema/agent-plan.ts';
import { AGENT_USE, COMPUTE_USE } from '../schema/consent-documents.ts';
import { POD_CHECK, type POD_CHECKED } from '../schema/kinds.ts';
import { isRetryable, NOT_READY, type ErrorCode } from '../schema/outcomes.ts';
import type { PodCheck } from '../schema/pod-records.ts';
import { pauseLimitUs } from '../schema/request-spec.ts';
import type { Compute } from './compute.ts';
import { MIN_JOB_RETRY_US, sendRefusal, STOP_AND_DISCARD, type Job } from './jobs.ts';
import type { Node, Step } from './node.ts';
import { discardJob } from './stopping.ts';
import { because, type Reason } from '../wording/reason.ts';

/**
 * While a job runs on pod data, the compute node asks pod hosts twice a second whether the consent still holds
 * (R6.2-4). The job stops when a host reports the consent invalid, or when no host has confirmed it for one policy
 * lease, so a network partition cannot hide a withdrawal. A check reads no data and leaves no receipt.
 *
 * A stream that has begun cannot move to another node, so it may outlast its lease by a pause (R5.3-5). It withholds its
 * output until a host confirms the consent again.
 */

const CHECK_EVERY_US = 500_000;
/** The number of pod hosts that receive each check, chosen round-robin. */
const HOSTS_ASKED = 3;

export function watchConsent(node: Node, now: Now, job: Job): void {
  if (job.fetches.length === 0) return;
  for (const fetch of job.fetches) fetch.freshUntilUs = confirmedUntilUs(node, now.monoUs);
  node.compute!.nextCheckUs ??= now.monoUs + CHECK_EVERY_US;
}

function confirmedUntilUs({ config: { parameters } }: Node, askedUs: number): number {
  return askedUs + Math.max(parameters.podLeaseUs, parameters.silenceUs);
}

export function onConsentAlarm(step: Step, compute: Compute): void {
  const { node, now } = step;
  const watched = compute.jobs.filter(isWatched);
  compute.nextCheckUs = watched.length === 0 ? null : now.monoUs + CHECK_EVERY_US;
  for (const job of watched) {
    const hasBegun = job.pieces !== null && job.withheldFrom !== 0;
    const graceUs = hasBegun ? pauseLimitUs(node.config.parameters) : 0;
    if (job.fetches.every(({ freshUntilUs }) => now.monoUs < freshUntilUs + graceUs)) askHosts(step, job);
    else endJob(step, job, NOT_READY, because('consent-unconfirmed'));
  }
}

function isWatched({ isStarted, fetches, stop }: Job): boolean {
  return isStarted && fetches.length > 0 && stop !== STOP_AND_DISCARD;
}

function askHosts({ node, now, out }: Step, job: Job): void {
  const hosts = liveMembersOf(node, 'pod-host');
  const first = Math.floor(now.monoUs / CHECK_EVERY_US) * HOSTS_ASKED;
  const use = isStep(node, job.asker, job.attempt) ? AGENT_USE : COMPUTE_USE;
  const { region } = node.config.manifest;
  // The envelope's `n` identifies the job, and its `attempt` identifies the pod.
  job.want.pods.forEach(({ owner, number, plan, permission }, pod) => {
    const body: PodCheck = { owner, number, permission, use, plan, region, askedUs: now.monoUs };
    for (let i = 0; i < Math.min(HOSTS_ASKED, hosts.length); i++) {
      const host = hosts[(first + i) % hosts.length];
      out.send(POD_CHECK, node.self, host, node.self, node.bootCount, job.number, pod, body);
    }
  });
}

/** Handles a pod host's reply to a consent check. Returns false if the sender is not a pod host. */
export function onConsentChecked(step: Step, envelope: Envelope<typeof POD_CHECKED>): boolean {
  const { node, now } = step;
  const { from, origin, originBoot, n, attempt, body } = envelope;
  if (node.compute === null || !hasMemberType(node, from, 'pod-host')) return false;
  const job = node.compute.jobs.find((one) => one.number === n && isWatched(one));
  const fetch = job?.fetches.at(attempt);
  if (job === undefined || fetch === undefined || origin !== node.self || originBoot !== node.bootCount)
    return true;
  const { refusal } = body;
  const untilUs = confirmedUntilUs(node, Math.min(body.askedUs, now.monoUs));
  if (refusal === null) fetch.freshUntilUs = Math.max(fetch.freshUntilUs, untilUs);
  else endJob(step, job, refusal.code, refusal.detail);
  return true;
}

function endJob(step: Step, job: Job, code: ErrorCode, detail: Reason): void {
  discardJob(step, step.node.compute!.jobs, job);
  sendRefusal(step, job, code, isRetryable(code) ? MIN_JOB_RETRY_US : 0, detail);
}
