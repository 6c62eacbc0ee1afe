import { entriesOf, type Tariff } from '../../core/economy/ledger/documents.ts';
import { LEDGER_GOSSIP } from '../../core/economy/ledger/gossip.ts';
import { LEDGER_SUBMIT, LEDGER_SUBMITTED } from '../../core/economy/ledger.ts';
import { GOVERNANCE_SUBMIT, GOVERNANCE_SUBMITTED } from '../../core/governance/governance.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_GOSSIP } from '../../core/governance/gossip.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Kind, BodyFor } from '../../core/kernel/payload.ts';
import { MS_US } from '../../core/kernel/time.ts';
import { pick } from './alterations.ts';
import { makeInvalidCharter, makeInvalidDecision, type OverheardChain } from './invalid-decisions.ts';
import { makeInvalidEntry } from './invalid-ledger-entries.ts';
import { randomChoicesOf, type MaliciousBehaviour, type AdversaryContext } from './behaviour.ts';

/**
 * A node that has stolen the keys of operators, and signs proposals and ledger entries that break the rules.
 * The signatures are genuine, so these documents reach the checks that come after the signature check.
 */
export class KeyThief implements MaliciousBehaviour {
  readonly tickUs = 200 * MS_US;
  private readonly chains: OverheardChain[] = [];
  private tariff: Tariff | null = null;
  private ticks = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    this.overhear(envelope, scene);
    return true;
  }

  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean {
    this.overhear(envelope, scene);
    // These are replies to the thief's submissions, which the node's core does not expect.
    return envelope.kind !== GOVERNANCE_SUBMITTED && envelope.kind !== LEDGER_SUBMITTED;
  }

  onTick(scene: AdversaryContext): void {
    if (scene.neighbours.length === 0 || !scene.isInShare(++this.ticks, 0)) return;
    const choices = randomChoicesOf(scene, this.ticks);
    const { self: from } = scene;
    const submit = <K extends Kind>(kind: K, body: BodyFor<K>): void => {
      const to = pick(choices, scene.neighbours);
      scene.send({ kind, from, to, origin: from, originBoot: 1, n: this.ticks, attempt: 0, body });
      scene.touch();
    };
    if (this.chains.length > 0)
      submit(GOVERNANCE_SUBMIT, {
        documents: [makeInvalidDecision(pick(choices, this.chains), scene, choices)],
      });
    else submit(GOVERNANCE_SUBMIT, { documents: [makeInvalidCharter(scene, choices)] });
    if (this.tariff !== null)
      submit(LEDGER_SUBMIT, { documents: [makeInvalidEntry(this.tariff, scene, choices)] });
  }

  private overhear({ kind, body }: Envelope, { pure }: AdversaryContext): void {
    if (kind === LEDGER_GOSSIP) this.tariff = entriesOf(body.documents, 'tariff').at(-1) ?? this.tariff;
    if (kind !== GOVERNANCE_GOSSIP) return;
    for (const { charter, proposal } of body.documents) {
      // A forger may have emptied one of a charter's lists.
      if (charter?.validators.length === 0 || charter?.tracks.length === 0) continue;
      const id = charter === null ? proposal?.chain : nameOf(pure, 'charter', charter);
      const known = this.chains.find((chain) => chain.id === id);
      if (charter !== null && known === undefined) this.chains.push({ id: id!, charter, proposal: '' });
      if (proposal !== null && known !== undefined) known.proposal = nameOf(pure, 'proposal', proposal);
    }
  }
}
