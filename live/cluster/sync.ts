/** Outgoing board traffic: members exchange boards and deliver revocations, bridges exchange reports, and applicants poll for admission. */
import { certificateShape } from '../../core/schema/admission-documents.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { fromJson, JsonError } from '../base/json-shape.ts';
import type { Contact } from '../net/peer-tls.ts';
import { callPeer, KeyRefused } from './peer-calls.ts';
import type { BoardReplica } from './board-replica.ts';
import { deliverRevocations } from './revocation-delivery.ts';
import { boardShape, cardShape, ClusterError, jsonOf, type RevocationList } from '../../core/board/shapes.ts';
import { liveContactsOf, SyncPlan, type Round } from '../../core/board/sync-plan.ts';

/** A member that has just started refuses the nodes that it does not know yet, but not for this long. */
const REFUSED_FOR_MS = 10_000;

export class Sync {
  /** The latest result of polling for the node's admission, as it was logged. */
  private admissionNote: string | null = null;
  /** The start of the current series of refusals by members, or null. */
  private refusedSinceMs: number | null = null;
  private readonly replica: BoardReplica;
  private readonly plan = new SyncPlan();
  private readonly partnerErrors = new Map<string, string>();
  private readonly deliveryErrors = new Map<string, string>();

  constructor(replica: BoardReplica) {
    this.replica = replica;
  }

  tick(): void {
    const { replica, plan } = this;
    for (const round of plan.start(replica, replica.live.driver.node, performance.now() * 1_000))
      void this.run(round).then((hasSucceeded) =>
        plan.finish(round, hasSucceeded, performance.now() * 1_000),
      );
  }

  /** Returns true if at least one member now has this node's board. */
  async withAllMembers(): Promise<boolean> {
    const { board, live } = this.replica;
    const calls = liveContactsOf(board, live.driver.node).map((contact) =>
      this.run({ route: 'sync', partner: '', contacts: [contact] }),
    );
    return (await Promise.all(calls)).includes(true);
  }

  private run({ route, partner, contacts, list }: Omit<Round, 'periodUs'>): Promise<boolean> {
    if (list !== undefined) return this.deliver(list);
    const named = contacts.map(({ peer, address }) => ({ id: this.replica.live.ids.idOf(peer), address }));
    if (route === 'admission') return this.pollAdmission(named[0]);
    if (route === 'report') return this.withPartner(partner, named);
    return this.withEach(named, (one) => (route === 'sync' ? this.withMember(one) : this.exchange(one)));
  }

  private async withEach(
    contacts: readonly Contact[],
    call: (one: Contact) => Promise<void>,
  ): Promise<boolean> {
    const errors = await Promise.all(contacts.map((one) => this.attempt(() => call(one))));
    return errors.every((error) => error === null);
  }

  private async withMember(contact: Contact): Promise<void> {
    await this.exchange(contact).catch((error) => {
      this.noteRefusal(error instanceof KeyRefused);
      throw error;
    });
    this.noteRefusal(false);
  }

  private async exchange(contact: Contact): Promise<void> {
    const { board, live } = this.replica;
    const answer = await callPeer(live.identity, contact, 'sync', { digest: board.digest });
    if (answer['digest'] === board.digest || answer['board'] === undefined) return;
    board.merge(fromJson(boardShape, answer['board'], live.ids, 'board'), live.ids.peerOf(contact.id));
    if (answer['digest'] !== board.digest)
      await callPeer(live.identity, contact, 'sync', { board: board.toJson() });
  }

  /** Members send a removed node no further decisions, so their refusals may be its only sign of the removal. */
  private noteRefusal(isRefused: boolean): void {
    const nowMs = performance.now();
    this.refusedSinceMs = isRefused ? (this.refusedSinceMs ?? nowMs) : null;
    this.replica.live.isRefused = nowMs - (this.refusedSinceMs ?? nowMs) >= REFUSED_FOR_MS;
  }

  private async withPartner(genesis: string, bridges: readonly Contact[]): Promise<boolean> {
    const { board, log, partners } = this.replica;
    const other = board.partners.get(genesis)!.report.record.genesis;
    let error: string | null = null;
    for (const bridge of bridges) {
      error = await this.attempt(() => partners.exchange(genesis, bridge));
      if (error === null) break;
    }
    if (error !== null && error !== this.partnerErrors.get(genesis))
      log.warn({ cluster: other.cluster, reason: error }, 'cannot exchange documents with another cluster');
    this.partnerErrors.set(genesis, error ?? '');
    return error === null;
  }

  private async deliver(list: RevocationList): Promise<boolean> {
    const { board, live, log } = this.replica;
    const error = await this.attempt(async () => void (await deliverRevocations(live.identity, board, list)));
    const { cluster } = board.partners.get(list.to)!.report.record.genesis;
    if (error !== null && error !== this.deliveryErrors.get(list.to))
      log.warn({ cluster, reason: error }, 'cannot deliver revocations to another cluster; retrying');
    this.deliveryErrors.set(list.to, error ?? '');
    return error === null;
  }

  private async pollAdmission(contact: Contact | undefined): Promise<boolean> {
    const { board, live, log } = this.replica;
    const { config, self } = live.driver.node;
    let note = 'the admission waits for the signatures of the operators: watershed cluster sign';
    if (contact !== undefined) note = (await this.attempt(() => this.fetchAdmission(contact))) ?? note;
    if (isRemoved(config.genesis, self)) note = 'the operators have removed this node from the cluster';
    const isAdmitted = (board.grants.get(self)?.certificate.untilWallUs ?? 0) > Date.now() * 1_000;
    if (!isAdmitted && note !== this.admissionNote) log.warn(note);
    this.admissionNote = isAdmitted ? null : note;
    return isAdmitted;
  }

  private async fetchAdmission(contact: Contact): Promise<void> {
    const { replica } = this;
    const { board, live } = replica;
    const own = board.cards.get(live.driver.node.self);
    const card = own === undefined ? undefined : jsonOf(cardShape, own, live.ids);
    const answer = await callPeer(live.identity, contact, 'admission', { bootNumber: live.bootNumber, card });
    if (answer['certificate'] === undefined || !replica.isRunning) return;
    const contents = fromJson(boardShape, answer['board'], live.ids, 'board');
    if (board.mergeFromSponsor(contents, live.ids.peerOf(contact.id)) && !replica.isMember)
      replica.join(fromJson(certificateShape, answer['certificate'], live.ids, 'certificate'));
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
