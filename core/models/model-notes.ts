import type { Peer } from '../kernel/peers.ts';
import * as kinds from '../schema/kinds.ts';
import type { Step } from './node.ts';
import { noteDecision } from '../base/send.ts';
import {
  entryOf,
  type ActiveVersion,
  type ModelHost,
  type ModelTally,
  type Pull,
  type WaitCause,
} from './model-state.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Explanatory notes about models for the observer. Nothing here affects the node's behaviour. */

/** Returns a label for a version, using the publisher's version number if it is known. */
export function nameVersion(host: ModelHost, id: string): Reason {
  if (id === '') return because('no-version');
  const entry = entryOf(host, id);
  return entry === null ? because('version', id.slice(0, 8)) : because('version', entry.version);
}

/** Reports a switch to another version. Call it before changing `current`. */
export function noteVersionSwitch(
  step: Step,
  host: ModelHost,
  name: string,
  id: string,
  isTrial: boolean,
): void {
  const before = host.currents.get(name)?.id ?? '';
  const verdict = host.registry.verdicts.get(id);
  const pointer = host.registry.channels.get(name);
  let reason = because('first-deployment');
  if (isTrial) reason = because('canary', nameVersion(host, before));
  else if (pointer?.id !== id) reason = because('previous-release');
  else if (verdict?.isGood === true) reason = because('canary-passed');
  const judge = verdict?.isGood === true ? verdict.judge : step.node.self;
  const version = nameVersion(host, id);
  const why =
    before === ''
      ? because('about-version', version, reason)
      : because('version-switched', version, nameVersion(host, before), reason);
  noteDecision(step, kinds.NOTE_MODEL_RUNS, name, judge, why);
}

/** Reports the version that was restored from disk at startup. */
export function noteStarted(step: Step, host: ModelHost, name: string): void {
  const { id, isTrial } = host.currents.get(name)!;
  if (id === '') return;
  const why = because(
    'about-version',
    nameVersion(host, id),
    because(isTrial ? 'found-on-disk-in-trial' : 'found-on-disk'),
  );
  noteDecision(step, kinds.NOTE_MODEL_RUNS, name, step.node.self, why);
}

/** Reports a rollback. Call it before changing `current`. */
export function noteRollback(
  step: Step,
  host: ModelHost,
  name: string,
  { id, previous }: ActiveVersion,
  to: string,
  why: Reason,
): void {
  const { judge } = host.registry.verdicts.get(id) ?? { judge: step.node.self };
  const fallback = to === '' ? because('no-earlier-version') : nameVersion(host, previous);
  const rollback = because('rolled-back', nameVersion(host, id), fallback, why);
  noteDecision(step, kinds.NOTE_MODEL_BACK, name, judge, rollback);
}

export function noteEvidenceNeeded(
  step: Step,
  host: ModelHost,
  name: string,
  id: string,
  jobs: number,
): void {
  const why = because('about-version', nameVersion(host, id), because('trial-needs-evidence', jobs));
  noteDecision(step, kinds.NOTE_MODEL_RUNS, name, step.node.self, why);
}

export function noteTrialPassed(
  step: Step,
  host: ModelHost,
  name: string,
  id: string,
  figures: Reason,
): void {
  noteDecision(
    step,
    kinds.NOTE_MODEL_PROVEN,
    name,
    step.node.self,
    because('about-version', nameVersion(host, id), figures),
  );
}

export function compareTallies(tried: ModelTally, before: ModelTally): Reason {
  const describeTally = ({ jobs, failures, us, readTokens, writtenTokens }: ModelTally): Reason => {
    const failed = because('trial-failures', failures, jobs);
    return us === 0
      ? failed
      : because('trial-figures', failed, readTokens, writtenTokens, Math.round(us / 1_000));
  };
  return before.jobs === 0
    ? describeTally(tried)
    : because('trial-comparison', describeTally(tried), describeTally(before));
}

export function notePulled(step: Step, host: ModelHost, { id, holders }: Pull): void {
  const { liars: byzantinePeers } = host;
  const from = holders.filter(({ given }) => given > 0).map(({ peer }) => ({ peer, cluster: '', reason: 0 }));
  const version = nameVersion(host, id);
  const why =
    byzantinePeers.length === 0 ? version : because('sources-skipped', version, byzantinePeers.length);
  const { name } = entryOf(host, id)!;
  noteDecision(step, kinds.NOTE_MODEL_PULLED, name, step.node.self, why, from);
}

export function noteCopyDeleted(step: Step, host: ModelHost, name: string, id: string, why: Reason): void {
  if (host.held.has(id))
    noteDecision(
      step,
      kinds.NOTE_MODEL_GONE,
      name,
      step.node.self,
      because('about-version', nameVersion(host, id), why),
    );
}

export function noteRefused(step: Step, name: string, by: Peer, why: Reason): void {
  noteDecision(step, kinds.NOTE_MODEL_REFUSED, name, by, why);
}

export function noteWait(step: Step, host: ModelHost, name: string, id: string, cause: WaitCause): void {
  const why = because('about-version', nameVersion(host, id), because(cause));
  noteDecision(step, kinds.NOTE_MODEL_WAITS, name, step.node.self, why);
}
