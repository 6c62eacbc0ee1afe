import type { Now } from '../../kernel/time.ts';
import type { Node } from '../node.ts';
import { hasLease } from '../metadata/lease.ts';
import { isOver } from '../metadata/metadata.ts';
import { mayHold, type Place } from './placement.ts';
import type { PodCopy } from '../../schema/pod-records.ts';
import { ruleOf, type PodEntry, type PodHost } from '../state.ts';

/** Whether nobody can read it without a key. */
export function isSealed(copy: PodCopy | null): boolean {
  return (copy?.versions ?? []).every(({ content }) => content.keyId !== 0);
}

/** A host stores an agent's results, which can reveal their input. So an encrypted pod needs a plan that encrypts them (R4-6, R6.1-4). */
export const SEALED_FROM_AGENTS =
  "the pod is encrypted, and the agent's plan has no resultKey to encrypt its results with";

/** The same refusal as a pod host sends it. Its text is part of the digests of published scenarios, so it must not change. */
export const SEALED_AT_HOST = 'the data are sealed, and what an agent makes of them lies open on a disk';

/** Whether something in it cannot be read without a key. */
export function hasSealed({ versions }: PodCopy): boolean {
  return versions.some(({ content }) => content.keyId !== 0);
}

/** Whether contents are open that are to be sealed now. They go nowhere: rather too few copies (R6.1-3, R6.1-4). */
export function isToSeal({ law, copy }: PodEntry): boolean {
  return law.policy?.terms.policy.encryptionRequired === true && !isSealed(copy);
}

/** R6.1-2, R6.1-3: whether a copy or a key may go there now. Where an owner waits for a write that copy is the owner's own doing. */
export function mayExport(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  place: Place | undefined,
  byWallUs: number,
): boolean {
  return !isToSeal(entry) && mayOffer(node, pods, entry, now, place, byWallUs);
}

/** The same of what nobody can read: prints, numbers, and receipts. */
export function mayOffer(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  place: Place | undefined,
  byWallUs: number,
): boolean {
  const rule = ruleOf(entry.law);
  if (pods.isQuarantined) return false;
  if (rule === null || place === undefined || isOver(entry, now) || !pods.isCircleStored) return false;
  return mayHold(rule, place) && (hasLease(node, pods, now) || now.wallUs < byWallUs);
}

/** Until when an owner waits for something that this pod holds only here. */
export function waitingUntil(pods: PodHost, entry: PodEntry): number {
  let byWallUs = 0;
  for (const operation of pods.works.entries())
    if (operation.pod === entry.pod && operation.version !== null)
      byWallUs = Math.max(byWallUs, operation.byWallUs);
  return byWallUs;
}
