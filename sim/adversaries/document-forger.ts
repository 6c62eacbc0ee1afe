import { LEDGER_GOSSIP } from '../../core/economy/ledger/gossip.ts';
import { ENTRIES } from '../../core/economy/settlement/copies.ts';
import { SETTLEMENT_STATUS } from '../../core/economy/settlement/messages.ts';
import { REMITTANCE_COPIES } from '../../core/economy/settlement/remittances.ts';
import { USES_PUSH } from '../../core/economy/usage/replication.ts';
import { documentOf } from '../../core/governance/log/archive.ts';
import { entryShape, type Offer } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { GOVERNANCE_GOSSIP } from '../../core/governance/gossip.ts';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import type { Kind } from '../../core/kernel/payload.ts';
import { MS_US } from '../../core/kernel/time.ts';
import { RULINGS_GOSSIP } from '../../core/rulings/replication.ts';
import { CLUSTER_NEWS, EVIDENCE, MODEL_NEWS } from '../../core/schema/kinds.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { alterSigned, type RandomChoices } from './alterations.ts';
import { randomChoicesOf, type MaliciousBehaviour, type AdversaryContext } from './behaviour.ts';
import { MessageNoise } from './message-noise.ts';

/** The kinds that the forger records. Add a kind only if its invariants can tell forged documents from genuine ones. */
const FORGED_KINDS: readonly Kind[] = [
  GOVERNANCE_GOSSIP,
  LEDGER_GOSSIP,
  USES_PUSH,
  RULINGS_GOSSIP,
  SETTLEMENT_STATUS,
  ENTRIES,
  REMITTANCE_COPIES,
  MODEL_NEWS,
  CLUSTER_NEWS,
  EVIDENCE,
];

/** The number of messages of each kind that the forger remembers. */
const KEPT = 64;
const NOISE_PER_TICK = 4;

/**
 * A node that records the signed documents that it sends and receives, and resends them later: either unchanged, so
 * that they are stale and out of order, or with one field altered. If the node is a validator, it also proposes altered
 * log entries under its own signature. It sends `MessageNoise` too. Receivers must ignore all of this.
 */
export class DocumentForger implements MaliciousBehaviour {
  readonly tickUs = 100 * MS_US;
  /** Recorded messages by kind, oldest first. Each is addressed to the node that sent or received the original. */
  private readonly recorded = new Map<number, Envelope[]>();
  private readonly noise = new MessageNoise();
  private events = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    if (FORGED_KINDS.includes(envelope.kind)) this.record(copyEnvelope(envelope, new Envelope()), scene);
    else this.noise.record(envelope, scene);
    if (envelope.kind === GOVERNANCE_GOSSIP) this.forgeOffers(envelope, scene);
    return true;
  }

  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean {
    if (!FORGED_KINDS.includes(envelope.kind)) {
      this.noise.record(envelope, scene);
      return true;
    }
    const returned = { from: scene.self, origin: scene.self, to: envelope.from };
    this.record(Object.assign(copyEnvelope(envelope, new Envelope()), returned), scene);
    return true;
  }

  onTick(scene: AdversaryContext): void {
    if (!scene.isInShare(++this.events, 0)) return;
    const choices = randomChoicesOf(scene, this.events);
    for (let i = 0; i < NOISE_PER_TICK; i++) this.noise.send(scene, choices);
    if (this.recorded.size === 0) return;
    const { draw } = choices;
    const kinds = [...this.recorded.keys()].sort((left, right) => left - right);
    const messages = this.recorded.get(kinds[draw(kinds.length - 1)])!;
    // Prefer the latest documents. They are still undecided, so receivers check them most thoroughly.
    const envelope = draw(1) === 0 ? messages.at(-1)! : messages[draw(messages.length - 1)];
    const altered = draw(2) === 0 ? null : alterSigned(KINDS[envelope.kind]!.body, envelope.body, choices);
    scene.send({ ...envelope, body: altered ?? envelope.body });
    scene.touch();
  }

  private record(envelope: Envelope, scene: AdversaryContext): void {
    const messages = this.recorded.get(envelope.kind) ?? [];
    if (messages.length === KEPT) messages.splice(scene.draw(++this.events, 0) % KEPT, 1);
    this.recorded.set(envelope.kind, [...messages, envelope]);
  }

  private forgeOffers(envelope: Envelope<typeof GOVERNANCE_GOSSIP>, scene: AdversaryContext): void {
    const { documents } = envelope.body;
    const forged = documents.map((document) => {
      const { offer } = document;
      if (offer === null || offer.signature !== scene.sign(nameOf(scene.pure, 'offer', offer)))
        return document;
      if (!scene.isInShare(offer.height, offer.round)) return document;
      scene.touch();
      return documentOf({ offer: forgeOffer(offer, scene, randomChoicesOf(scene, ++this.events)) });
    });
    envelope.body = { documents: forged };
  }
}

/** Returns a correctly signed offer of an entry that contains a forged document. */
function forgeOffer(offer: Offer, scene: AdversaryContext, choices: RandomChoices): Offer {
  const content = alterSigned(entryShape, offer.content, choices) ?? offer.content;
  const terms = { ...offer, content, entry: nameOf(scene.pure, 'entry', content) };
  return { ...terms, signature: scene.sign(nameOf(scene.pure, 'offer', terms)) };
}
