import { POD_ERASE } from '../../../core/economy/erasure/erasure.ts';
import { LEDGER_SUBMIT, LEDGER_SUBMITTED } from '../../../core/economy/ledger.ts';
import type { LedgerDocument, EntryTerms } from '../../../core/economy/ledger/documents.ts';
import type { Action } from '../../../core/economy/ledger/measures.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import { reversalOf } from '../../../core/economy/ledger/records.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { HOUR_US, NEVER_US } from '../../../core/kernel/time.ts';
import { POD_DELETED, REFUSED } from '../../../core/schema/kinds.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { holdersOf, podCluster, PodOwner, signPolicy } from '../../support/pods.ts';
import { envelopeOf, Rig, SECOND_US, type RigNode } from '../../support/rig.ts';

export const DAY_US = 24 * HOUR_US;
export const HOSTS = ['host-1', 'host-2', 'host-3'];
export const OPERATORS = ['operator 1 of europe', 'operator 2 of europe'];

/** Returns a refusal's reason code, or `ok`. */
export function outcomeOf(reply: Envelope | null): unknown {
  if (reply === null) return 'no reply';
  if (reply.kind === LEDGER_SUBMITTED) return codeOf(reply.body.faults[0]) ?? 'ok';
  if (reply.kind === POD_DELETED) return reply.body.isCertified ? 'certified' : 'pending';
  return reply.kind === REFUSED ? codeOf(reply.body.detail) : 'ok';
}

/** A gateway, three pod hosts and two operators, who take measures against Ann's account and her pod. */
export class MeasuredCluster extends Rig {
  readonly ann = new PodOwner(this);
  /** The errors of single nodes' wall clocks. */
  readonly errorsUs = new Map<string, number>();
  /** Forward jumps of single nodes' wall clocks, which their monotonic clocks have followed. */
  readonly jumpsUs = new Map<string, number>();
  private n = 0;

  constructor() {
    super(podCluster(['eu/fr', 'eu/fr', 'eu/fr']).map((spec) => ({ ...spec, operators: 2 })));
    this.start();
    this.subscribe();
    this.ann.write(signPolicy(this.cast, this.ann.peer, 1, 1), 'film', [], 3 * SECOND_US);
  }

  override nowOf(station: RigNode) {
    const { monoUs, wallUs } = super.nowOf(station);
    const jumpedUs = this.jumpsUs.get(station.name) ?? 0;
    const errorUs = this.errorsUs.get(station.name) ?? 0;
    return { monoUs: monoUs + jumpedUs, wallUs: wallUs + jumpedUs + errorUs, jumpedUs };
  }

  get wallUs(): number {
    return this.nowUs + this.wallOffsetUs;
  }

  get holders(): string[] {
    return holdersOf(this, this.ann.podId());
  }

  /** Moves all wall clocks together, and lets the hosts confirm each other's. */
  pass(days: number): void {
    this.wallOffsetUs += days * DAY_US;
    this.advance(6 * SECOND_US);
  }

  tell(at: string, kind: number, body: unknown, from = OPERATORS[0], waitUs = SECOND_US): unknown {
    const n = ++this.n;
    this.deliver(envelopeOf(kind, this.peer(from), this.peer(at), body, { n }));
    this.pump();
    this.advance(waitUs);
    return outcomeOf(this.mail.find((one) => one.to === this.peer(from) && one.n === n) ?? null);
  }

  submit(document: LedgerDocument, at = 'front'): unknown {
    return this.tell(at, LEDGER_SUBMIT, { documents: [document] });
  }

  draft(
    action: Action,
    signers = OPERATORS,
    wallUs = this.wallUs,
    subscriber = this.ann.peer,
  ): LedgerDocument {
    return this.sign({ ...action, subscriber, wallUs, reason: 'why' }, signers);
  }

  enter(document: LedgerDocument): LedgerDocument {
    this.submit(document);
    return document;
  }

  take(action: Action): LedgerDocument {
    return this.enter(this.draft(action));
  }

  lift(document: LedgerDocument): void {
    this.enter(this.sign(reversalOf(this.cast, document, this.wallUs, ''), OPERATORS));
  }

  subscribe(untilWallUs = NEVER_US): LedgerDocument {
    const terms = { subscriber: this.ann.peer, fromWallUs: this.wallUs, untilWallUs, prepaidTokens: 0 };
    return this.enter(this.sign({ kind: 'subscription', ...terms }, OPERATORS));
  }

  close(): LedgerDocument {
    return this.subscribe(this.wallUs + 1);
  }

  /** Gives a notice that is backdated by 60 days, and returns the terms of its order. */
  giveNotice(ground: LedgerDocument): Extract<Action, { kind: 'order' }> {
    const pod = ground.kind === 'subscription' ? null : 1;
    const notice = this.enter(
      this.draft({ kind: 'notice', ground: this.nameOf(ground), pod }, OPERATORS, this.wallUs - 60 * DAY_US),
    );
    return { kind: 'order', notice: this.nameOf(notice), pod, overridesHold: false, overridesLock: false };
  }

  /** Asks twice, because the first request only starts the poll. */
  erase(order: LedgerDocument, at = HOSTS[0], from = OPERATORS[0], number = 1): unknown {
    const target = { order: this.nameOf(order), owner: this.ann.peer, number };
    this.tell(at, POD_ERASE, target, from, 0);
    return this.tell(at, POD_ERASE, target, from, 6 * SECOND_US);
  }

  nameOf(document: LedgerDocument): string {
    return nameOfDocument(this.cast, document);
  }

  sign(fields: EntryTerms, signers: readonly string[]): LedgerDocument {
    const terms = { genesis: genesisHash(this.cast, this.node('front').config.genesis), ...fields };
    const hash = this.nameOf({ ...terms, signatures: [] });
    const signatures = signers.map((name) => ({
      operator: this.peer(name),
      signature: this.cast.sign(this.peer(name), hash),
    }));
    return { ...terms, signatures };
  }
}
