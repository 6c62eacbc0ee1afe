/** Decides when a node exchanges its board, and with which nodes. The driver makes the calls. */
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import { SECOND_US } from '../kernel/time.ts';
import { hasVoidCertificate } from '../membership/affiliation.ts';
import { isStarted } from '../membership/members.ts';
import type { Seed } from '../schema/admission-documents.ts';
import { presentSinceWallUs } from '../trust/genesis.ts';
import type { Board } from './board.ts';
import { seatsKnownTo } from '../governance/known-seats.ts';
import { RevocationWriter } from './revocation-writer.ts';
import type { RevocationList } from './shapes.ts';
import { contactsOf, knownBridgesOf } from './standing.ts';
import { hasAddress, isListedBridge, memberCardsOf } from './supply.ts';

/** The interval at which a driver calls `SyncPlan.start`. */
export const TICK_US = SECOND_US / 2;
export const CALL_TIMEOUT_US = 15 * SECOND_US;
export const JOIN_RETRY_US = 5 * SECOND_US;
const PERIOD_US = 30 * SECOND_US;
/** A node without an address cannot be told of changes, so it polls more often. */
const OUTBOUND_PERIOD_US = 10 * SECOND_US;
const MAX_POLL_US = 15 * SECOND_US;
/** The number of members that a node contacts after a change. Each of them passes the change on. */
const FANOUT = 3;

interface Contact {
  readonly peer: Peer;
  readonly address: string;
}

/**
 * A set of calls. `report` tries its contacts in turn until one answers. The other routes call all contacts at once:
 * `sync` succeeds if all answer, and `revocations` if one confirms. `witness` is a `sync` with one node, which may refuse
 * the caller as a member.
 */
export interface Round {
  readonly route: 'sync' | 'witness' | 'admission' | 'report' | 'revocations';
  /** The partner's genesis hash, the id of the contact of a `witness` round, or ''. */
  readonly partner: string;
  readonly contacts: readonly Contact[];
  readonly periodUs: number;
  /** The list that a `revocations` round delivers. */
  readonly list?: RevocationList;
}

/** The driver's copy of a board. */
interface Replica {
  readonly board: Board;
  readonly hasLeft: boolean;
  readonly sponsors: readonly Seed[];
  /** Returns a random integer below `count`. */
  pick(count: number): number;
}

/** Starts each round periodically and whenever its inputs change, but never twice at once. */
export class SyncPlan {
  /** By route and partner. `dueUs` is null while the round runs. */
  private readonly timers = new Map<string, { inputs: string; dueUs: number | null; retryUs: number }>();
  private readonly revocations = new RevocationWriter();

  /** Returns the rounds that are due. The driver must `finish` each of them. */
  start(replica: Replica, node: Node, monoUs: number): Round[] {
    const { board } = replica;
    const { config, bridge, self } = node;
    const rounds: Round[] = [];
    const plan = (
      round: Omit<Round, 'contacts'>,
      inputs: string,
      choose: (isChanged: boolean) => Contact[],
    ): void => {
      const timer = this.timers.get(round.route + round.partner) ?? { inputs: '', dueUs: 0, retryUs: 0 };
      const isChanged = inputs !== timer.inputs;
      if (timer.dueUs === null || (!isChanged && monoUs < timer.dueUs)) return;
      this.timers.set(round.route + round.partner, {
        inputs,
        dueUs: null,
        retryUs: isChanged ? SECOND_US : timer.retryUs,
      });
      rounds.push({ ...round, contacts: choose(isChanged) });
    };

    // A removed node polls too, because it gets no further decisions, and operators may readmit it.
    if (!replica.hasLeft && (!isStarted(node) || hasVoidCertificate(node))) {
      const seeds = [...replica.sponsors, ...config.seeds].filter((one): one is Contact => one.peer !== null);
      plan({ route: 'admission', partner: '', periodUs: MAX_POLL_US }, `${board.revision}`, () =>
        sample(replica, seeds, 1),
      );
    }
    if (!isStarted(node)) return rounds;
    const periodUs = hasAddress(board.cards.get(self) ?? config) ? PERIOD_US : OUTBOUND_PERIOD_US;
    const inputs = `${board.revision} ${node.membership?.table.liveCount} ${config.genesis.operators.join()}`;
    plan({ route: 'sync', partner: '', periodUs }, inputs, (isChanged) =>
      isChanged ? chooseInformed(replica, node) : sample(replica, liveContactsOf(board, node), 1),
    );

    for (const contact of listWitnessContacts(board, node))
      plan(
        { route: 'witness', partner: board.ids.idOf(contact.peer), periodUs: PERIOD_US },
        `${lastBootOf(node, contact.peer)}`,
        () => [contact],
      );

    // Every member delivers revocations, because no bridge can be relied on to report its own removal (R5.2-7).
    // The members share the repetitions, which serve a partner that has lost its board.
    const repeatUs = PERIOD_US * Math.max(1, node.membership?.table.liveCount ?? 1);
    for (const { list, key } of this.revocations.listsOf(board, node))
      plan({ route: 'revocations', partner: list.to, periodUs: repeatUs, list }, key, () =>
        knownBridgesOf(board.partners.get(list.to)!),
      );

    if (bridge === null) return rounds;
    for (const [partner, held] of board.partners)
      plan({ route: 'report', partner, periodUs: PERIOD_US }, `${inputs} ${bridge.sessions.ownVersion}`, () =>
        isListedBridge(board, self) ? sample(replica, contactsOf(held), FANOUT) : [],
      );
    return rounds;
  }

  /** A failed round is retried with a growing delay. So is a poll for admission, until the node is a member. */
  finish({ route, partner, periodUs }: Round, hasSucceeded: boolean, monoUs: number): void {
    const timer = this.timers.get(route + partner)!;
    const isDone = hasSucceeded && route !== 'admission';
    timer.dueUs = monoUs + (isDone ? periodUs : timer.retryUs);
    timer.retryUs = isDone ? SECOND_US : Math.min(periodUs, PERIOD_US, 1.5 * timer.retryUs);
  }
}

/**
 * Returns the members to tell of a change. Gossip can miss one until its next exchange. A partner's report reaches only one
 * bridge, and the others would refuse that partner's new bridges and prices meanwhile, so a bridge tells all of them.
 */
function chooseInformed(replica: Replica, node: Node): Contact[] {
  const { board } = replica;
  const contacts = liveContactsOf(board, node);
  const bridges = node.bridge === null ? [] : contacts.filter(({ peer }) => isListedBridge(board, peer));
  return [...new Set([...sample(replica, contacts, FANOUT), ...bridges])];
}

/**
 * Returns the other live members that accept connections. That includes a member whose card says that it has left: it may
 * have cancelled its departure, and only an exchange brings its new card.
 */
export function liveContactsOf(board: Board, { membership, self }: Node): Contact[] {
  const cards = [...board.grants.keys()].flatMap((peer) => board.cards.get(peer) ?? []);
  return cards.flatMap(({ node: peer, address }) => {
    const row = membership?.table.find(peer) ?? -1;
    return peer !== self && hasAddress({ address }) && row >= 0 && membership!.table.isLiveAt(row)
      ? [{ peer, address }]
      : [];
  });
}

/**
 * Returns all other admitted nodes, if this node is a validator that earlier operators have admitted. After any restart,
 * such a node may have lost that admission, and then cannot ask for it (missed-batches.ts). Whether it answers probes
 * says nothing about that.
 */
function listWitnessContacts(board: Board, node: Node): Contact[] {
  const { self } = node;
  const admittedWallUs = board.grants.get(self)?.certificate.fromWallUs ?? Infinity;
  if (admittedWallUs >= presentSinceWallUs(board.authority)) return [];
  if (seatsKnownTo(node, board.wallUs).every(({ validator }) => validator !== self)) return [];
  return memberCardsOf(board)
    .map(({ node: peer, address }) => ({ peer, address }))
    .filter((one) => one.peer !== self && hasAddress(one));
}

/** Returns the boot number with which a member was last seen, or 0. */
function lastBootOf({ membership }: Node, peer: Peer): number {
  const row = membership?.table.find(peer) ?? -1;
  return row < 0 ? 0 : membership!.table.bootAt(row);
}

function sample(replica: Replica, contacts: readonly Contact[], count: number): Contact[] {
  const rest = [...contacts];
  return Array.from(
    { length: Math.min(count, rest.length) },
    () => rest.splice(replica.pick(rest.length), 1)[0],
  );
}
