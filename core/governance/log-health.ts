/** The states of a cluster's decision log that need its operators, as one node sees them (R8.2-5, R8.2-12). */
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import { isLiveState, LEFT } from '../membership/member.ts';
import { memberStateOf } from '../membership/members.ts';
import { CLUSTER } from './documents/documents.ts';
import { nameOf } from './documents/hashes.ts';
import { waitingContinuationsOf } from './log/continuation.ts';
import { rivalsOf } from './log/decisions.ts';
import type { Governance } from './state.ts';

interface WaitingSeat {
  readonly operator: Peer;
  readonly validator: Peer;
  readonly hasSigned: boolean;
}

export interface LogHealth {
  /** The hashes of the entries between which the operators must choose. None of them is in force here. */
  readonly fork: { readonly height: number; readonly entries: readonly string[] } | null;
  /** The live members that have replaced or suspended an entry which is in force here. */
  readonly conflicts: readonly Peer[];
  /** The continuations that lack signatures, newest first. */
  readonly waiting: readonly { readonly seats: readonly WaitingSeat[] }[];
  /** True if this node is a validator that may have forgotten its votes, and so needs answers from the others. */
  readonly isRecovering: boolean;
}

/** Returns null if the cluster has no charter. */
export function logHealthOf(node: Node): LogHealth | null {
  const state = node.features.governance?.scopes.get(CLUSTER);
  if (state === undefined) return null;
  const { archive } = state;
  const entries = rivalsOf(archive).map(({ entry }) => nameOf(node.pure, 'entry', entry));
  const isLive = (peer: Peer): boolean => isLiveState(memberStateOf(node, peer) ?? LEFT);
  return {
    fork: entries.length > 1 ? { height: archive.chain.height + 1, entries } : null,
    conflicts: [...state.conflicts.keys()].filter(isLive),
    waiting: waitingContinuationsOf(archive).map(({ entry, votes }) => ({
      seats: entry.appointments.map(({ operator, validator }) => ({
        operator,
        validator,
        hasSigned: votes.some((vote) => vote.operator === operator),
      })),
    })),
    isRecovering: isRecovering(node.self, state),
  };
}

function isRecovering(self: Peer, { archive: { chain }, consensus }: Governance): boolean {
  if (consensus === null || chain.electorate.every(({ validator }) => validator !== self)) return false;
  const height = chain.height + 1;
  return consensus.height === height ? !consensus.isWhole : (consensus.wholeFrom ?? Infinity) > height;
}
