import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { LEDGER_TOLD, type Told as LedgerTold } from '../../core/economy/ledger/gossip.ts';
import { LEDGER_BROUGHT, LEDGER_TAKEN } from '../../core/economy/ledger/ledger.ts';
import { GOVERNANCE_BROUGHT, GOVERNANCE_TAKEN } from '../../core/governance/governance.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_TOLD, type Told } from '../../core/governance/documents/gossip.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { MS_US } from '../../core/kernel/time.ts';
import { pick } from './alterations.ts';
import { makeInvalidDecision, type OverheardChain } from './invalid-decisions.ts';
import { makeInvalidEntry } from './invalid-ledger-entries.ts';
import { choicesOf, type Malice, type Scene } from './malice.ts';

/**
 * A node that has stolen the keys of operators, and signs proposals and ledger entries that break the rules.
 * The signatures are genuine, so these documents reach the checks that come after the signature check.
 */
export class KeyThief implements Malice {
  readonly tickUs = 200 * MS_US;
  private readonly chains: OverheardChain[] = [];
  private tariff: LedgerDocument | null = null;
  private ticks = 0;

  onOutgoing(envelope: Envelope, scene: Scene): boolean {
    this.overhear(envelope, scene);
    return true;
  }

  onIncoming(envelope: Envelope, scene: Scene): boolean {
    this.overhear(envelope, scene);
    // These are replies to the thief's submissions, which the node's core does not expect.
    return envelope.kind !== GOVERNANCE_TAKEN && envelope.kind !== LEDGER_TAKEN;
  }

  onTick(scene: Scene): void {
    if (scene.neighbours.length === 0 || !scene.isInShare(++this.ticks, 0)) return;
    const choices = choicesOf(scene, this.ticks);
    const { self: from } = scene;
    const submit = (kind: number, document: unknown): void => {
      const [to, body] = [pick(choices, scene.neighbours), { documents: [document] }];
      scene.send({ kind, from, to, origin: from, originBoot: 1, n: this.ticks, attempt: 0, body });
      scene.touch();
    };
    if (this.chains.length > 0)
      submit(GOVERNANCE_BROUGHT, makeInvalidDecision(pick(choices, this.chains), scene, choices));
    if (this.tariff !== null) submit(LEDGER_BROUGHT, makeInvalidEntry(this.tariff, scene, choices));
  }

  private overhear({ kind, body }: Envelope, { pure }: Scene): void {
    if (kind === LEDGER_TOLD)
      this.tariff = (body as LedgerTold).documents.findLast(({ tariff }) => tariff !== null) ?? this.tariff;
    if (kind !== GOVERNANCE_TOLD) return;
    for (const { charter, proposal } of (body as Told).documents) {
      const id = charter === null ? proposal?.chain : nameOf(pure, 'charter', charter);
      const known = this.chains.find((chain) => chain.id === id);
      if (charter !== null && known === undefined) this.chains.push({ id: id!, charter, proposal: '' });
      if (proposal !== null && known !== undefined) known.proposal = nameOf(pure, 'proposal', proposal);
    }
  }
}
