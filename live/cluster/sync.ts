/** Outgoing board traffic: members exchange boards, bridges exchange reports, and applicants poll for admission. */
import { randomInt } from 'node:crypto';
import { certificateShape } from '../../core/schema/admission-documents.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { fromJson, JsonError } from '../base/json-shape.ts';
import type { Contact } from '../net/peer-tls.ts';
import { callPeer, KeyRefused } from './peer-calls.ts';
import { currentRecordOf } from '../../core/board/relations.ts';
import type { BoardReplica } from './board-replica.ts';
import { boardShape, ClusterError } from '../../core/board/shapes.ts';
import { hasAddress, memberCardsOf } from '../../core/board/supply.ts';

/** The number of members that a node contacts after a change. Each of them passes the change on. */
const FANOUT = 3;
const PERIOD_MS = 30_000;
/** A node without an address cannot be told of changes, so it polls more often. */
const OUTBOUND_PERIOD_MS = 10_000;
const FIRST_RETRY_MS = 1_000;
const MAX_POLL_MS = 15_000;
/** A member that has just started refuses the nodes that it does not know yet, but not for this long. */
const REFUSED_FOR_MS = 10_000;

/** Runs a task periodically and whenever its inputs change, never twice at once. Failures are retried with a growing delay. */
class Schedule {
  private inputs = '';
  private dueMs = 0;
  private failures = 0;
  private isBusy = false;

  run(inputs: string, periodMs: number, task: (isChanged: boolean) => Promise<boolean>): void {
    const isChanged = inputs !== this.inputs;
    if (this.isBusy || (!isChanged && performance.now() < this.dueMs)) return;
    this.inputs = inputs;
    this.isBusy = true;
    if (isChanged) this.failures = 0;
    void task(isChanged).then((isDone) => {
      const retryMs = Math.min(periodMs, FIRST_RETRY_MS * 1.5 ** this.failures);
      this.failures = isDone ? 0 : this.failures + 1;
      this.dueMs = performance.now() + (isDone ? periodMs : retryMs);
      this.isBusy = false;
    });
  }
}

export class Sync {
  /** The latest result of polling for the node's admission, as it was logged. */
  private admissionNote: string | null = null;
  /** The start of the current series of refusals by members, or null. */
  private refusedSinceMs: number | null = null;
  private readonly replica: BoardReplica;
  private readonly members = new Schedule();
  private readonly admission = new Schedule();
  private readonly partners = new Map<string, Schedule>();
  private readonly partnerFaults = new Map<string, string>();

  constructor(replica: BoardReplica) {
    this.replica = replica;
  }

  tick(): void {
    const { board, live, isMember, hasLeft } = this.replica;
    const { node } = live.driver;
    if (!isMember) {
      if (!hasLeft) this.admission.run(`${board.revision}`, MAX_POLL_MS, () => this.pollAdmission());
      return;
    }
    const periodMs = hasAddress(node.given) ? PERIOD_MS : OUTBOUND_PERIOD_MS;
    const inputs = `${board.revision} ${node.membership?.table.liveCount} ${node.config.genesis.operators.join()}`;
    this.members.run(inputs, periodMs, (isChanged) =>
      this.withMembers(sample(this.liveMembers(), isChanged ? FANOUT : 1)),
    );
    if (node.bridge === null) return;
    for (const genesis of board.partners.keys()) {
      if (!this.partners.has(genesis)) this.partners.set(genesis, new Schedule());
      const offered = `${inputs} ${node.bridge.sessions.ownVersion}`;
      this.partners.get(genesis)!.run(offered, PERIOD_MS, () => this.withPartner(genesis));
    }
  }

  async withAllMembers(): Promise<void> {
    await this.withMembers(this.liveMembers());
  }

  private liveMembers(): Contact[] {
    const { board, live } = this.replica;
    const { membership, self } = live.driver.node;
    const isLive = (peer: number): boolean => {
      const row = membership?.table.find(peer) ?? -1;
      return row >= 0 && membership!.table.isLiveAt(row);
    };
    return memberCardsOf(board)
      .filter((card) => card.node !== self && hasAddress(card) && isLive(card.node))
      .map(({ node, address }) => ({ id: live.ids.idOf(node), address }));
  }

  private async withMembers(contacts: readonly Contact[]): Promise<boolean> {
    const faults = await Promise.all(contacts.map((one) => this.attempt(() => this.withMember(one))));
    return faults.every((fault) => fault === null);
  }

  private async withMember(contact: Contact): Promise<void> {
    const { board, live } = this.replica;
    const answer = await callPeer(live.identity, contact, 'sync', { digest: board.digest }).catch((error) => {
      this.noteRefusal(error instanceof KeyRefused);
      throw error;
    });
    this.noteRefusal(false);
    if (answer['digest'] === board.digest || answer['board'] === undefined) return;
    board.merge(fromJson(boardShape, answer['board'], live.ids, 'board'));
    if (answer['digest'] !== board.digest)
      await callPeer(live.identity, contact, 'sync', { board: board.toJson() });
  }

  /** Members send a removed node no further decisions, so their refusals may be its only sign of the removal. */
  private noteRefusal(isRefused: boolean): void {
    const nowMs = performance.now();
    this.refusedSinceMs = isRefused ? (this.refusedSinceMs ?? nowMs) : null;
    this.replica.live.isRefused = nowMs - (this.refusedSinceMs ?? nowMs) >= REFUSED_FOR_MS;
  }

  private async withPartner(genesis: string): Promise<boolean> {
    const { board, live, log, partners } = this.replica;
    const { bridges, genesis: other } = currentRecordOf(board.partners.get(genesis)!);
    if (!partners.isBridge) return true;
    let fault: string | null = null;
    for (const { peer, address } of sample(bridges, FANOUT)) {
      fault = await this.attempt(() => partners.exchange(genesis, { id: live.ids.idOf(peer), address }));
      if (fault === null) break;
    }
    if (fault !== null && fault !== this.partnerFaults.get(genesis))
      log.warn({ cluster: other.cluster, reason: fault }, 'cannot exchange documents with another cluster');
    this.partnerFaults.set(genesis, fault ?? '');
    return fault === null;
  }

  /** Returns false, so that polling continues until the node is a member. */
  private async pollAdmission(): Promise<boolean> {
    const { board, live, log } = this.replica;
    const { config, self } = live.driver.node;
    const seeds = [...this.replica.sponsors, ...config.seeds].flatMap(({ peer, address }) =>
      peer === null ? [] : [{ peer, address }],
    );
    const [seed] = sample(seeds, 1);
    let note = 'the admission waits for the signatures of the operators: watershed cluster sign';
    if (isRemoved(config.genesis, self)) note = 'the operators have removed this node from the cluster';
    else if (seed !== undefined) {
      const contact = { id: live.ids.idOf(seed.peer), address: seed.address };
      note = (await this.attempt(() => this.fetchAdmission(contact))) ?? note;
    }
    const isAdmitted = (board.grants.get(self)?.certificate.untilWallUs ?? 0) > Date.now() * 1_000;
    if (!isAdmitted && note !== this.admissionNote) log.warn(note);
    this.admissionNote = isAdmitted ? null : note;
    return false;
  }

  private async fetchAdmission(contact: Contact): Promise<void> {
    const { replica } = this;
    const { board, live } = replica;
    const answer = await callPeer(live.identity, contact, 'admission', {});
    if (answer['certificate'] === undefined || !replica.isRunning) return;
    const contents = fromJson(boardShape, answer['board'], live.ids, 'board');
    // A new node has no decision log yet, so it takes the cluster's history from the sponsor that its invitation pins.
    if (board.complete.length === 0) board.adopt(contents);
    else {
      board.merge(contents);
      replica.join(fromJson(certificateShape, answer['certificate'], live.ids, 'certificate'));
    }
  }

  /** Returns null, or the reason why the call failed. */
  private async attempt(call: () => Promise<void>): Promise<string | null> {
    try {
      await call();
      return null;
    } catch (error) {
      if (!(error instanceof ClusterError || error instanceof JsonError))
        this.replica.log.error({ error: String((error as Error).stack) }, 'an exchange of documents failed');
      return (error as Error).message;
    }
  }
}

function sample<T>(items: readonly T[], count: number): T[] {
  const rest = [...items];
  return Array.from(
    { length: Math.min(count, rest.length) },
    () => rest.splice(randomInt(rest.length), 1)[0]!,
  );
}
