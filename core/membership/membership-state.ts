import { NOBODY } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { flag, integer, list, optional, own, peer, record, shared, type Of } from '../kernel/shape.ts';
import { GossipQueue } from './gossip.ts';
import { outagesShape } from './health.ts';
import { MemberTable } from './member-table.ts';
import { suspicionShape } from './suspicion.ts';
import { certificateShape } from '../schema/admission-documents.ts';
import { beatBody } from '../schema/kinds.ts';
import { announcementShape } from '../schema/registry-bodies.ts';
import { replyAddressShape } from '../base/reply-address.ts';
import { claimsShape } from './affiliation-bodies.ts';

const probeShape = record({
  /** The target, or NOBODY. */
  peer,
  n: integer,
  sentUs: integer,
  /** The time to start indirect probes; NEVER_US once they have started or the target has answered. */
  timeoutUs: integer,
  isAcked: flag,
  nacksExpected: integer,
  nacks: integer,
  /** The position in the current probe round. */
  turn: integer,
});

/** An indirect probe that this node performs for another member. */
const relayShape = record({
  origin: peer,
  originBoot: integer,
  n: integer,
  target: peer,
  /** The time to send a NACK to the requester; NEVER_US once it has been sent. */
  nackUs: integer,
  untilUs: integer,
});
/** The limit on concurrent indirect probes. Further requests are dropped without a NACK. */
export const MAX_RELAYS = 256;

/** A dead or departed member, and the time at which it entered that state. */
const departedShape = record({ peer, atUs: integer });

/** A conformance tester, with its latest announcement and heartbeat. */
const testerShape = record({
  certificate: shared(certificateShape),
  announced: optional(shared(announcementShape)),
  beat: optional(shared(beatBody)),
});
export type Tester = Of<typeof testerShape>;
export const MAX_TESTERS = 4;

/** A reply to a leaving member, which waits for the disk request `asking`; see `core/joining/handover.ts`. */
const readBackShape = record({ asking: integer, address: replyAddressShape, claims: claimsShape });
export const MAX_READ_BACKS = 64;

/** The bound on member lists. The `maxMembers` parameter never exceeds it. */
const MEMBER_LIST_LIMIT = 1_000_000;

/** One member's view of the cluster (R5.2-2). */
export const membershipShape = record({
  table: own(() => new MemberTable()),
  queue: own(() => new GossipQueue()),
  /** The live index nodes, sorted by rank. */
  indexNodes: list(peer, MEMBER_LIST_LIMIT),
  startedUs: integer,
  isLeaving: flag,
  /** True once another member has sent this node its member table. */
  isReported: flag,
  /** The Lifeguard local health score. Higher means less healthy. */
  score: integer,
  /** The sequence number of the pending STORE, or 0 if there is none. */
  storing: integer,
  probe: probeShape,
  nextProbeUs: integer,
  relays: list(relayShape, MAX_RELAYS),
  suspicions: list(suspicionShape, MEMBER_LIST_LIMIT),
  /** Oldest first. */
  departed: list(departedShape, MEMBER_LIST_LIMIT),
  outages: outagesShape,
  nextGossipUs: integer,
  nextSyncUs: integer,
  /** The earliest time at which this node may next query an unknown sender. */
  nextStrangerUs: integer,
  /** The number of failed attempts to reach any other member. */
  joinTries: integer,
  /** Oldest first. Null if there is none. */
  testers: optional(list(testerShape, MAX_TESTERS)),
  readBacks: optional(list(readBackShape, MAX_READ_BACKS)),
});
export type Membership = Of<typeof membershipShape>;

export function createMembership(table: MemberTable, nowUs: number): Membership {
  return {
    table,
    queue: new GossipQueue(),
    indexNodes: [],
    startedUs: nowUs,
    isLeaving: false,
    isReported: false,
    score: 0,
    storing: 0,
    probe: {
      peer: NOBODY,
      n: 0,
      sentUs: 0,
      timeoutUs: NEVER_US,
      isAcked: false,
      nacksExpected: 0,
      nacks: 0,
      turn: 0,
    },
    nextProbeUs: NEVER_US,
    relays: [],
    suspicions: [],
    departed: [],
    outages: [],
    nextGossipUs: NEVER_US,
    nextSyncUs: NEVER_US,
    nextStrangerUs: 0,
    joinTries: 0,
    testers: null,
    readBacks: null,
  };
}
