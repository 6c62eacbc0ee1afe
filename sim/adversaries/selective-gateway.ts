import type { Envelope } from '../../core/kernel/envelope.ts';
import { ASK, REFUSED, type Refused } from '../../core/schema/kinds.ts';
import { NO_CAPABLE_NODE } from '../../core/schema/outcomes.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** Random key that selects between refusing a request and ignoring it. */
const HOW = 1;

/** A gateway that censors a share of the requests. It refuses half of those and ignores the other half. */
export class SelectiveGateway implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(): boolean {
    return true;
  }

  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean {
    const { kind, from, origin, originBoot, n, attempt } = envelope;
    const asker = scene.keyOf(origin);
    // The choice depends on the request id, so a retry is censored too.
    if (kind !== ASK || !scene.isInShare(asker, n)) return true;
    scene.touch();
    if (scene.draw(asker, n, HOW) < 0x80000000) {
      const body: Refused = { code: NO_CAPABLE_NODE, retryAfterUs: 0, detail: '', rejected: [] };
      scene.send({ kind: REFUSED, from: scene.self, to: from, origin, originBoot, n, attempt, body });
    }
    return false;
  }

  onTick(): void {}
}
