/**
 * The conformance testers that have joined this node (R9-2). They are kept in memory, outside the member table. Every
 * majority, placement and gossip round is computed from that table, so none includes a tester, and no other node learns
 * of one. Each message's `tester` rule limits what a tester may send.
 */
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Certificate } from '../schema/admission-documents.ts';
import { isTesterCurrent, testUserOf } from '../trust/tester-certificate.ts';
import { MAX_TESTERS, type Tester } from './membership-state.ts';
import type { Node } from './node.ts';
import type { Run } from '../schema/request-spec.ts';

/** The only model that a node downloads from a tester. */
export const TEST_MODEL = 'conform/probe-v1';
/** A region without nodes. Any request restricted to it must be rejected. */
export const EMPTY_REGION = 'conform/elsewhere';

const NO_PEERS: readonly Peer[] = [];

export function testNodesOf({ membership }: Node): readonly Peer[] {
  return membership?.testers?.map(({ certificate }) => certificate.subject) ?? NO_PEERS;
}

/** Returns the tester whose test node or test user has this key. */
export function findTester({ membership }: Node, peer: Peer): Tester | undefined {
  return membership?.testers?.find(
    ({ certificate }) => certificate.subject === peer || testUserOf(certificate) === peer,
  );
}

/** Adds a tester with a verified certificate. If the list is full, the oldest tester is dropped. */
export function addTester({ membership }: Node, certificate: Certificate): void {
  if (membership === null) return;
  const others = membership.testers?.filter((one) => one.certificate.subject !== certificate.subject) ?? [];
  membership.testers = [...others, { certificate, announced: null, beat: null }].slice(-MAX_TESTERS);
}

export function dropTesters({ membership }: Node, isDropped: (tester: Tester) => boolean): void {
  if (!membership?.testers) return;
  const kept = membership.testers.filter((tester) => !isDropped(tester));
  membership.testers = kept.length === 0 ? null : kept;
}

export function expireTesters(node: Node, now: Now): void {
  dropTesters(node, ({ certificate }) => !isTesterCurrent(node.config.genesis, certificate, now));
}

/** Returns true for an inference request that a tester may send: it reads no pod and claims no priority. */
export function isTestRequest({ pods, priority }: Run): boolean {
  return pods.length === 0 && (priority ?? null) === null;
}
