import { POD_DELETED } from '../../schema/kinds.ts';
import { NOT_READY, UNKNOWN_OUTCOME } from '../../schema/outcomes.ts';
import type { PodDeleted } from '../../schema/pod-records.ts';
import { because } from '../../wording/reason.ts';
import { podError } from '../base/errors.ts';
import { notePending } from '../base/notes.ts';
import {
  CONSENTING,
  DELETING,
  POLLING,
  SETTING_POLICY,
  WRITING,
  type Operation,
} from '../base/request-state.ts';
import { noteMajorityReached, placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import type { Step } from '../node.ts';
import { pushEntry } from '../replication/replication.ts';
import { missingOf, spreadMetadata } from './confirmations.ts';
import { awaitsCopy, awaitsMetadata, changesPod, end, refuseOperation } from './operations.ts';
import { finishOperation } from './progress.ts';
import { endPoll } from './reading.ts';

/** Fails expired operations, and resends unacknowledged messages for the others. */
export function onOperationsAlarm(step: Step, pods: PodHost): void {
  const { node, now } = step;
  const { works } = pods;
  for (let due = works.firstDue(now.monoUs); due !== undefined; due = works.firstDue(now.monoUs))
    if (due.what === POLLING) endPoll(step, pods, due);
    else expireOperation(step, pods, due);
  if (now.monoUs < pods.nextPushUs) return;
  pods.nextPushUs = now.monoUs + node.config.parameters.podPushUs;
  if (works.size === 0) return;
  const busy = new Set(works.entries().flatMap(({ pod, what }) => (what === POLLING ? [] : [pod])));
  for (const pod of [...busy].sort((left, right) => (left < right ? -1 : 1))) {
    const entry = pods.entries.get(pod);
    if (entry !== undefined) pushEntry(step, pods, entry);
  }
  for (const operation of works.entries()) {
    const entry = pods.entries.get(operation.pod)!;
    if (awaitsCopy(operation)) finishOperation(step, pods, operation, entry);
    else if (awaitsMetadata(operation) && entry.storing === 0) {
      spreadMetadata(step, pods, operation, entry);
      finishOperation(step, pods, operation, entry);
    }
  }
}

/** Returns true if a write needs a second replica in a required region, and a host was unable to store it. */
function wasDeclined({ what, revision }: Operation, entry: PodEntry | undefined): boolean {
  if (what !== WRITING || revision === 0 || entry === undefined) return false;
  const required = placementRuleOf(entry.metadata)?.required ?? null;
  return required !== null && [...entry.others.values()].some(({ declined }) => declined >= revision);
}

function expireOperation(step: Step, pods: PodHost, operation: Operation): void {
  const entry = pods.entries.get(operation.pod);
  if (entry !== undefined) noteMajorityReached(entry, operation);
  if (operation.what !== DELETING || entry === undefined) {
    const detail =
      operation.what === SETTING_POLICY || operation.what === CONSENTING
        ? because('too-few-confirmations')
        : because(wasDeclined(operation, entry) ? 'second-host-unable' : 'write-unconfirmed');
    const code = changesPod(operation) ? UNKNOWN_OUTCOME : NOT_READY;
    refuseOperation(step, pods, operation, podError(code, detail));
    return;
  }
  const missing = missingOf(pods, entry, step.node.self);
  notePending(step, pods, entry, missing);
  const body: PodDeleted = {
    pod: operation.pod,
    isCertified: false,
    missing,
    by: step.node.self,
    atWallUs: 0,
    signature: '',
  };
  end(step, pods, operation, POD_DELETED, body);
}
