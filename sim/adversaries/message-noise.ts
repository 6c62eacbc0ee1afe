import { HOST_TYPES } from '../../core/economy/api-keys/state.ts';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import type { Kind } from '../../core/kernel/payload.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { ROLLBACK_REPORT } from '../../core/rollback/messages.ts';
import { AGENT, ASK, CROSS, EXPORTS, MANIFEST, RUN } from '../../core/schema/kinds.ts';
import { MEMBERSHIP } from '../../core/schema/message-classes.ts';
import { alterSigned, inventValue, pick, type RandomChoices } from './alterations.ts';
import { NOISE_BOOT, type AdversaryContext } from './behaviour.ts';

/** All kinds between nodes except liveness messages, on which receivers rightly act whatever their contents. */
const NOISY_KINDS: readonly Kind[] = KINDS.flatMap((entry) =>
  entry === undefined || entry.type === 'DEVICE' || entry.class === MEMBERSHIP || entry.kind === EXPORTS
    ? []
    : [entry.kind],
);
const WORK_REQUESTS: readonly Kind[] = [ASK, AGENT, RUN, CROSS];
/** The number of messages of each kind that are remembered. */
const KEPT = 8;

/**
 * Produces messages that no receiver may act on: recorded messages with one field of a signed document altered,
 * and messages of any kind with invented contents, sent to any node.
 *
 * They carry `NOISE_BOOT` in their request id, so the checker skips them and their replies. The invariants still
 * check the state of the receivers and all other traffic.
 */
export class MessageNoise {
  /** The latest messages of each kind. They include those that the node received. */
  private readonly recorded = new Map<number, Envelope[]>();
  private sent = 0;

  record(envelope: Envelope, scene: AdversaryContext): void {
    const { kind, from, to } = envelope;
    // An announcement stays valid if only its attestations are altered.
    if (!NOISY_KINDS.includes(kind) || kind === MANIFEST || from < 0 || !scene.isNode(to)) return;
    const copy = copyEnvelope(envelope, new Envelope());
    this.recorded.set(kind, [...(this.recorded.get(kind) ?? []).slice(1 - KEPT), copy]);
  }

  send(scene: AdversaryContext, choices: RandomChoices): void {
    // Pod hosts trust the members of their cluster, so noise can make them store replicas and receipts.
    const hasPods = [scene.self, ...scene.neighbours].some((peer) =>
      scene.typesOf(peer).includes('pod-host'),
    );
    if (hasPods || scene.neighbours.length === 0) return;
    const message = this.alter(scene, choices) ?? invent(scene, choices);
    // Anyone may request work, and even a refused request counts against a gateway's quota for strangers.
    const isToGateway = scene.typesOf(message.to).includes('gateway');
    if (WORK_REQUESTS.includes(message.kind) && (isToGateway || message.origin === scene.self)) return;
    // Members rightly act on a key host's report of a rollback until that host is revoked (R6.1-14).
    const isKeyHost = HOST_TYPES.some((type) => scene.typesOf(scene.self).includes(type));
    if (message.kind === ROLLBACK_REPORT && isKeyHost) return;
    const id = { originBoot: NOISE_BOOT, n: ++this.sent, attempt: 1 };
    scene.send({ ...message, ...id, from: scene.self });
    scene.touch();
  }

  private alter(scene: AdversaryContext, choices: RandomChoices): Message | null {
    if (this.recorded.size === 0 || choices.draw(3) === 0) return null;
    const kinds = [...this.recorded.keys()].sort((left, right) => left - right);
    // Many kinds carry no signed document, so try a few.
    for (let tries = 0; tries < 4; tries++) {
      const recorded = pick(choices, this.recorded.get(pick(choices, kinds))!);
      const { kind } = recorded;
      const body = alterSigned(KINDS[kind]!.body, recorded.body, choices);
      const ownTypes = scene.typesOf(scene.self);
      const alike = scene.neighbours.filter((peer) =>
        scene.typesOf(peer).some((type) => ownTypes.includes(type)),
      );
      const receivers = recorded.to === scene.self ? alike : [recorded.to];
      if (body === null || receivers.length === 0) continue;
      return { kind, origin: recorded.origin, to: pick(choices, receivers), body };
    }
    return null;
  }
}

type Message = Pick<Envelope, 'kind' | 'to' | 'origin' | 'body'>;

function invent(scene: AdversaryContext, choices: RandomChoices): Message {
  const kind = pick(choices, NOISY_KINDS);
  const others = scene.strangers.length > 0 && choices.draw(7) === 0 ? scene.strangers : scene.neighbours;
  const words = [scene.genesis.cluster, scene.ownRegion, ...scene.models];
  const body = inventValue(KINDS[kind]!.body, words, choices) as Message['body'];
  return { kind, to: pick(choices, others), origin: scene.self, body };
}
