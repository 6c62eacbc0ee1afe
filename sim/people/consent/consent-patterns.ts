import type { Peer } from '../../../core/kernel/peers.ts';
import {
  DELEGATED,
  EMERGENCY,
  EXPLICIT,
  FIRST_LOCK,
  SECOND_LOCK,
  STANDING,
  type ConsentLog,
  type Lock,
  type ConsentRequest,
  type Pattern,
  type Permission,
  type ConsentReply,
} from '../../../core/schema/consent-documents.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { signPattern } from './signed-consent.ts';
import type { ConsentFlow, Fate } from './consent-flow.ts';
import type { World } from '../../world/world.ts';

/** The kinds of advance authorisation (R6.2-4). */

const AUTHORISATIONS: Readonly<Partial<Record<Fate, number>>> = {
  standing: STANDING,
  delegated: DELEGATED,
  emergency: EMERGENCY,
};

export function authorisationOf({ fate }: Pick<ConsentFlow, 'fate'>): number {
  return AUTHORISATIONS[fate] ?? EXPLICIT;
}

/** Signs an advance authorisation (pattern) that matches exactly this flow's request. */
export function authoriseInAdvance(world: World, flow: ConsentFlow): Pattern {
  const { pod, proposer, wanted, delegate } = flow;
  const { use, purpose, uses } = wanted;
  const wallUs = world.podOwners.deviceWallUs(pod, flow.index);
  return signPattern(world.identities, {
    owner: pod.owner,
    number: pod.revokedTo || flow.index + 1,
    authorisation: authorisationOf(flow),
    proposer,
    delegate,
    use,
    purpose,
    pods: [pod.id],
    untilWallUs: endOf(flow, wallUs),
    uses,
    wallUs,
  });
}

export function endOf({ wanted, lastsUs }: Pick<ConsentFlow, 'wanted' | 'lastsUs'>, wallUs: number): number {
  return Math.min(wanted.untilWallUs, wallUs + lastsUs);
}

/** Returns the consent steps (locks) that still need an explicit response despite the advance authorisation. */
export function remainingLocks({ fate }: ConsentFlow): readonly Lock[] {
  if (fate === 'standing') return [];
  return fate === 'delegated' ? [SECOND_LOCK] : [FIRST_LOCK, SECOND_LOCK];
}

/** Returns the terms of a delegate's response. Except in an emergency, it may outlast the advance authorisation. */
export function delegateReplyTerms(
  world: World,
  flow: ConsentFlow,
): Partial<ConsentReply> & { readonly by: Peer } {
  const wallUs = WALL_EPOCH_US + world.nowUs;
  const { emergencyUs } = world.scenario.parameters;
  const { untilWallUs } = flow.wanted;
  return {
    by: flow.delegate,
    authorisation: authorisationOf(flow),
    wallUs,
    untilWallUs: flow.fate === 'emergency' ? Math.min(untilWallUs, wallUs + emergencyUs) : untilWallUs,
  };
}

/** Assembles a permission from the log, or returns null if the pattern or a response is missing. */
export function permissionUnder(
  flow: ConsentFlow,
  { patterns }: ConsentLog,
  { proposal, understood, decided }: ConsentRequest,
): Permission | null {
  const pattern = patterns.find(({ authorised }) => authorised === flow.pattern?.authorised);
  if (pattern === undefined) return null;
  const isSent = remainingLocks(flow).every((lock) => (lock === FIRST_LOCK ? understood : decided) !== null);
  return isSent ? ({ proposal, pattern, understood, decided } as Permission) : null;
}
