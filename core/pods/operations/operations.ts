import type { Now } from '../../kernel/time.ts';
import type { BodyFor, Kind } from '../../kernel/payload.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { REFUSED } from '../../schema/kinds.ts';
import type { Step } from '../node.ts';
import { replyTo, type ReplyAddress } from '../../base/reply-address.ts';
import { displacedError } from '../base/capacity.ts';
import { RETRY_US, type PodError } from '../base/errors.ts';
import { POLLING, READING, UPLOADING, WRITING, type Operation } from '../base/request-state.ts';
import { noteMajorityReached, type PodHost } from '../base/state.ts';

export function createOperation(
  pods: PodHost,
  now: Now,
  envelope: Envelope,
  what: number,
  pod: string,
  time: { readonly timeLeftUs: number; readonly notAfterWallUs: number },
): Operation {
  const { origin, originBoot, n, attempt, from: asker } = envelope;
  const operation: Operation = {
    key: pods.works.takeKey(),
    origin,
    originBoot,
    n,
    attempt,
    asker,
    what,
    pod,
    version: null,
    revision: 0,
    logHash: '',
    read: null,
    silent: [],
    reported: [],
    mayBeStale: false,
    strayWrites: [],
    uploaded: 0,
    heard: [],
    metadataVersion: 0,
    majorityUs: 0,
    inUseUntilUs: 0,
    dueUs: now.monoUs + time.timeLeftUs,
    byWallUs: time.notAfterWallUs,
    signing: 0,
    atWallUs: 0,
    excepted: null,
  };
  pods.works.add(operation, operation.dueUs);
  return operation;
}

export function end<K extends Kind>(
  step: Step,
  pods: PodHost,
  operation: Operation,
  kind: K,
  body: BodyFor<K>,
): void {
  pods.works.delete(operation);
  replyTo(step, addressOf(operation), kind, body);
}

export function addressOf({ asker, origin, originBoot, n, attempt }: Operation): ReplyAddress {
  return { to: asker, origin, originBoot, n, attempt };
}

export function refuseOperation(
  step: Step,
  pods: PodHost,
  operation: Operation,
  { code, detail, retryAfterUs = operation.what === POLLING ? RETRY_US : 0 }: PodError,
): void {
  end(step, pods, operation, REFUSED, { code, retryAfterUs, detail, rejected: [] });
}

/** Ends an operation to free its slot. Its changes are kept, and a retry resumes its wait for other hosts' leases. */
export function displaceOperation(step: Step, pods: PodHost, operation: Operation): void {
  const entry = pods.entries.get(operation.pod);
  if (entry !== undefined) noteMajorityReached(entry, operation);
  refuseOperation(step, pods, operation, displacedError(changesPod(operation)));
}

/** Returns false for an operation whose outcome is never unknown, because readers of the pod see no effect of it. */
export function changesPod({ what }: Operation): boolean {
  return what !== READING && what !== POLLING && what !== UPLOADING;
}

export function awaitsMetadata(operation: Operation): boolean {
  return changesPod(operation) && operation.what !== WRITING;
}

/** Returns true if the operation waits for a second replica. */
export function awaitsCopy({ what }: Operation): boolean {
  return what === WRITING || what === READING;
}
