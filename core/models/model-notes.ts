import type { Peer } from '../kernel/peers.ts';
import type { Outbox } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { noteWhy } from '../base/send.ts';
import { entryOf, type Current, type ModelHost, type ModelTally, type Pull } from './model-state.ts';

/** Explanatory notes about models for the observer. Nothing here affects the node's behaviour. */

/** Returns a label for a version, using the publisher's version number if it is known. */
export function nameVersion(host: ModelHost, id: string): string {
  if (id === '') return 'none';
  const entry = entryOf(host, id);
  return entry === null ? `version ${id.slice(0, 8)}` : `version ${entry.version}`;
}

/** Reports a switch to another version. Call it before changing `current`. */
export function noteRuns(
  node: Node,
  host: ModelHost,
  out: Outbox,
  name: string,
  id: string,
  isTrial: boolean,
): void {
  const before = host.currents.get(name)?.id ?? '';
  const verdict = host.registry.verdicts.get(id);
  const pointer = host.registry.channels.get(name);
  let reason = 'first deployment of the current release';
  if (isTrial) reason = `this node is the canary among the nodes that run ${nameVersion(host, before)}`;
  else if (pointer?.id !== id)
    reason = 'the previous release is used, because the current one cannot run here';
  else if (verdict?.isGood === true) reason = 'it passed its canary trial';
  const judge = verdict?.isGood === true ? verdict.judge : node.self;
  const after = before === '' ? '' : ` after ${nameVersion(host, before)}`;
  noteWhy(node, out, kinds.NOTE_MODEL_RUNS, name, judge, `${nameVersion(host, id)}${after}: ${reason}`);
}

/** Reports the version that was restored from disk at startup. */
export function noteStarted(node: Node, host: ModelHost, out: Outbox, name: string): void {
  const { id, isTrial } = host.currents.get(name)!;
  if (id === '') return;
  const trial = isTrial ? ', with its canary trial unfinished' : '';
  const why = `${nameVersion(host, id)}: it was on disk when the node started${trial}`;
  noteWhy(node, out, kinds.NOTE_MODEL_RUNS, name, node.self, why);
}

/** Reports a rollback. Call it before changing `current`. */
export function noteRollback(
  node: Node,
  host: ModelHost,
  out: Outbox,
  name: string,
  { id, previous }: Current,
  to: string,
  why: string,
): void {
  const { judge } = host.registry.verdicts.get(id) ?? { judge: node.self };
  const landing =
    to === '' ? 'to none: no earlier version is available' : `to ${nameVersion(host, previous)}`;
  noteWhy(node, out, kinds.NOTE_MODEL_BACK, name, judge, `from ${nameVersion(host, id)} ${landing}: ${why}`);
}

export function noteProven(
  node: Node,
  host: ModelHost,
  out: Outbox,
  name: string,
  id: string,
  figures: string,
): void {
  noteWhy(node, out, kinds.NOTE_MODEL_PROVEN, name, node.self, `${nameVersion(host, id)}: ${figures}`);
}

export function compareTallies(tried: ModelTally, before: ModelTally): string {
  const speak = ({ jobs, failures, us, readTokens, writtenTokens }: ModelTally): string => {
    const work = `${readTokens} tokens read and ${writtenTokens} written`;
    const pace = us === 0 ? '' : `, ${work} in ${Math.round(us / 1_000)} ms`;
    return `${failures} of ${jobs} jobs failed${pace}`;
  };
  return before.jobs === 0 ? speak(tried) : `${speak(tried)}; previous version: ${speak(before)}`;
}

export function notePulled(node: Node, host: ModelHost, out: Outbox, { id, holders }: Pull): void {
  const { liars } = host;
  const from = holders.filter(({ given }) => given > 0).map(({ peer }) => ({ peer, cluster: '', reason: 0 }));
  const why = liars.length === 0 ? '' : `; sources skipped for sending bad data: ${liars.length}`;
  const { name } = entryOf(host, id)!;
  noteWhy(node, out, kinds.NOTE_MODEL_PULLED, name, node.self, `${nameVersion(host, id)}${why}`, from);
}

export function noteGone(
  node: Node,
  host: ModelHost,
  out: Outbox,
  name: string,
  id: string,
  why: string,
): void {
  if (host.held.has(id))
    noteWhy(node, out, kinds.NOTE_MODEL_GONE, name, node.self, `${nameVersion(host, id)}: ${why}`);
}

export function noteRefused(node: Node, out: Outbox, name: string, by: Peer, why: string): void {
  noteWhy(node, out, kinds.NOTE_MODEL_REFUSED, name, by, why);
}
