import { unlistedValidatorsOf } from '../../../core/governance/known-seats.ts';
import {
  deliveryShape,
  isConfirmed,
  receiptShape,
  signReceipt,
  type Delivery,
  type Receipt,
} from '../../../core/board/revocation-intake.ts';
import { revocationListIn } from '../../../core/board/revocation-lists.ts';
import {
  boardShape,
  ClusterError,
  EMPTY_BOARD,
  reportShape,
  type BoardContents,
  type Report,
} from '../../../core/board/shapes.ts';
import { knowsCluster } from '../../../core/board/relations.ts';
import { isListedBridge, validCertificateOf } from '../../../core/board/supply.ts';
import { CALL_TIMEOUT_US, type Round } from '../../../core/board/sync-plan.ts';
import { DOCUMENTS } from '../../../core/documents/documents.ts';
import { sizeOfValue } from '../../../core/kernel/document-codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { peer } from '../../../core/kernel/shape.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { LEFT } from '../../../core/membership/member.ts';
import { isStarted, memberStateOf } from '../../../core/membership/members.ts';
import { certificateShape, type Certificate } from '../../../core/schema/admission-documents.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';
import { findLongerLog, findLostLog } from '../../../core/board/lost-decisions.ts';
import type { Replica } from './replica.ts';

/** The requests and replies of the routes under /v1/cluster, in the world's peer numbers. */
type Message =
  | { readonly kind: 'digest'; readonly digest: string }
  | { readonly kind: 'pull'; readonly digest: string; readonly board: BoardContents }
  | { readonly kind: 'push' | 'apply'; readonly board: BoardContents }
  | { readonly kind: 'admit'; readonly certificate: Certificate; readonly board: BoardContents }
  | { readonly kind: 'report' | 'reply'; readonly report: Report; readonly lostLog?: string | undefined }
  | { readonly kind: 'lost-log'; readonly decisions: string }
  | { readonly kind: 'revocations'; readonly delivery: Delivery }
  | { readonly kind: 'receipt'; readonly receipt: Receipt };

interface OpenRound {
  readonly caller: Replica;
  readonly startCount: number;
  readonly round: Round;
  /** The number of calls that have ended, and of those that have failed. */
  ended: number;
  failed: number;
}

interface Flight {
  readonly open: OpenRound;
  readonly from: Replica;
  readonly to: Replica;
  readonly message: Message;
  readonly untilUs: number;
}

/** Carries calls between boards over the simulated network. As with TCP, a lost message is resent until the call times out. */
export class Calls implements Actor {
  private readonly world: World;
  private readonly flights = new Map<number, Flight & { readonly isLost: boolean }>();
  private count = 0;

  constructor(world: World) {
    this.world = world;
  }

  begin(caller: Replica, round: Round): void {
    const open = { caller, startCount: caller.machine.startCount, round, ended: 0, failed: 0 };
    if (round.contacts.length === 0) caller.plan.finish(round, true, this.world.nowUs);
    else if (isSync(round) || round.route === 'revocations')
      round.contacts.forEach((_, place) => this.call(open, place));
    else this.call(open, 0);
  }

  act(slot: number): void {
    const flight = this.flights.get(slot)!;
    const { open, from, to } = flight;
    this.flights.delete(slot);
    if (!open.caller.machine.isUp || open.caller.machine.startCount !== open.startCount) return;
    if (this.world.nowUs > flight.untilUs) this.end(open, false);
    else if (flight.isLost) this.send(flight);
    else if (!to.isRunning) this.end(open, false);
    else {
      const next = receive(flight, this.world.nowUs);
      to.apply();
      if (typeof next === 'boolean') this.end(open, next);
      else this.send({ ...flight, from: to, to: from, message: next });
    }
  }

  private call(open: OpenRound, place: number): void {
    const { caller: from, round } = open;
    const to = this.world.boards!.replicas[from.translate(peer, round.contacts[place].peer)];
    this.send({
      open,
      from,
      to,
      message: requestOf(from, round),
      untilUs: this.world.nowUs + CALL_TIMEOUT_US,
    });
  }

  private end(open: OpenRound, hasSucceeded: boolean): void {
    const { caller, round } = open;
    const isLast = ++open.ended === round.contacts.length;
    if (!hasSucceeded) open.failed++;
    if (isSync(round)) {
      if (isLast) caller.plan.finish(round, open.failed === 0, this.world.nowUs);
    } else if (round.route === 'revocations') {
      const isFirstReceipt = hasSucceeded && open.ended - open.failed === 1;
      if (isFirstReceipt || open.failed === round.contacts.length)
        caller.plan.finish(round, hasSucceeded, this.world.nowUs);
    } else if (isLast || hasSucceeded) caller.plan.finish(round, hasSucceeded, this.world.nowUs);
    else this.call(open, open.ended);
  }

  private send(flight: Flight): void {
    const { network, nowUs } = this.world;
    const { message } = flight;
    const from = flight.from.machine;
    const to = flight.to.machine;
    const slot = this.count++;
    const envelope = Object.assign(new Envelope(), {
      kind: DOCUMENTS,
      from: from.peer,
      to: to.peer,
      n: slot,
    });
    const word = network.wordOf(envelope, from.key, to.key, from.key, nowUs);
    const usualUs = network.delayUs(from.region, to.region, word);
    const link = network.link(from.cluster, to.cluster);
    const delayUs = network.isClear(link)
      ? usualUs
      : network.pass(link, envelope, word, nowUs, sizeOf(message), usualUs, usualUs);
    const isLost =
      delayUs < 0 || to.pauses > 0 || (to.spec.isUnreachable === true && flight.from === flight.open.caller);
    this.flights.set(slot, { ...flight, isLost });
    this.world.schedulePlan(
      this,
      nowUs + (isLost ? SECOND_US : Math.min(delayUs, CALL_TIMEOUT_US + 1)),
      from.peer,
      slot,
    );
  }
}

function sizeOf(message: Message): number {
  if (message.kind === 'digest') return message.digest.length;
  if (message.kind === 'lost-log') return message.decisions.length;
  if (message.kind === 'revocations') return sizeOfValue(deliveryShape, message.delivery);
  if (message.kind === 'receipt') return sizeOfValue(receiptShape, message.receipt);
  return 'board' in message
    ? sizeOfValue(boardShape, message.board)
    : sizeOfValue(reportShape, message.report);
}

function isSync({ route }: Round): boolean {
  return route === 'sync' || route === 'witness';
}

function requestOf(from: Replica, round: Round): Message {
  const { route, partner, list } = round;
  if (list !== undefined) {
    const certificate = from.board.grants.get(from.machine.node.self)?.certificate ?? null;
    return { kind: 'revocations', delivery: from.translate(deliveryShape, { list, certificate }) };
  }
  if (isSync(round)) return { kind: 'digest', digest: from.board.digest };
  if (route === 'report')
    return { kind: 'report', report: from.translate(reportShape, from.reportFor(partner)) };
  // Invitations are not simulated, so every poll for admission carries the application.
  const cards = [from.board.cards.get(from.machine.node.self)!];
  return { kind: 'apply', board: from.translate(boardShape, { ...EMPTY_BOARD, cards }) };
}

/** Returns the next message of a call or, at its end, whether the call has succeeded. */
function receive({ open, from, to, message }: Flight, nowUs: number): Message | boolean {
  const { board } = to;
  const { node } = to.machine;
  const sender = to.translate(peer, from.machine.peer);
  const own = (): BoardContents => to.translate(boardShape, board.contents);
  switch (message.kind) {
    case 'digest': {
      const isMember = (memberStateOf(node, sender) ?? LEFT) !== LEFT;
      if (!isMember && !unlistedValidatorsOf(node, board.wallUs).includes(sender)) return false;
      const { digest } = board;
      return digest === message.digest || { kind: 'pull', digest, board: own() };
    }
    case 'pull':
    case 'push':
      board.merge(to.translate(boardShape, message.board), sender);
      return message.kind !== 'pull' || message.digest === board.digest || { kind: 'push', board: own() };
    case 'apply': {
      if (isStarted(node)) board.merge(to.translate(boardShape, message.board));
      const certificate = validCertificateOf(board, sender);
      return (
        certificate === null || {
          kind: 'admit',
          certificate: to.translate(certificateShape, certificate),
          board: own(),
        }
      );
    }
    case 'admit':
      if (board.mergeFromSponsor(to.translate(boardShape, message.board), sender))
        to.join(to.translate(certificateShape, message.certificate));
      return true;
    case 'report':
      if (!isStarted(node) || !isListedBridge(board, node.self) || !knowsCluster(board, from.board.genesis))
        return false;
      if (!board.tryReport(to.translate(reportShape, message.report))) {
        const decisions = findLostLog(board, to.translate(reportShape, message.report));
        return decisions !== null && { kind: 'lost-log', decisions };
      }
      return {
        kind: 'reply',
        report: to.translate(reportShape, to.reportFor(from.board.genesis)),
        lostLog: findLongerLog(board.partners.get(from.board.genesis)!),
      };
    case 'lost-log':
      to.submitLostLog(message.decisions);
      return false;
    case 'reply':
      if (message.lostLog !== undefined) to.submitLostLog(message.lostLog);
      return board.tryReport(to.translate(reportShape, message.report));
    case 'revocations':
      return receiveRevocations(to, to.translate(deliveryShape, message.delivery), sender, nowUs);
    case 'receipt':
      return isConfirmed(board, open.round.list!, to.translate(receiptShape, message.receipt));
  }
}

/** A node with a full disk applies the list, but does not confirm it. */
function receiveRevocations(at: Replica, delivery: Delivery, sender: Peer, nowUs: number): Message | false {
  const { board } = at;
  try {
    const merged = at.intake.verify(board, delivery, sender, nowUs);
    if (merged !== null) board.mergeRevocationList(revocationListIn(merged, board.ids));
  } catch (error) {
    if (error instanceof ClusterError) return false;
    throw error;
  }
  at.apply();
  const receipt = signReceipt(board, delivery.list.from, at.signer);
  return at.isStored && { kind: 'receipt', receipt: at.translate(receiptShape, receipt) };
}
