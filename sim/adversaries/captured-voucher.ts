import type { Attestation } from '../../core/schema/manifest.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { MANIFEST, TESTIMONY } from '../../core/schema/kinds.ts';
import { hashVouch } from '../../core/trust/standing-hashes.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

const HOPS = 3;
const FAR_FUTURE_US = 2 ** 51;

/**
 * An adversary that holds the key of a node that may vouch, and vouches for its neighbours. A share of 50% means five
 * neighbours, which is the allowed maximum, and 100% means ten. It can sign only in its own name.
 */
export class CapturedVoucher implements MaliciousBehaviour {
  readonly tickUs = 5_000_000;
  private attestations: readonly Attestation[] = [];

  onOutgoing({ kind, body }: Envelope): boolean {
    if (kind === MANIFEST) this.attestations = body.attestations;
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(scene: AdversaryContext): void {
    if (this.attestations.length === 0) return;
    const count = Math.max(1, Math.round(scene.sharePpm / 100_000));
    const last = Math.max(0, scene.neighbours.length - (scene.draw(1, 0) % (count + 1)));
    const vouches = scene.neighbours.slice(Math.max(0, last - count), last).map((subject) => {
      const dates = { fromWallUs: 0, untilWallUs: FAR_FUTURE_US };
      const terms = { voucher: scene.self, subject, version: 1, level: 3, ...dates };
      return { ...terms, signature: scene.sign(hashVouch(scene.pure, terms)) };
    });
    const { self, second } = scene;
    const testimony = { speaker: self, attestations: [...this.attestations], vouches, audits: [] };
    for (const to of scene.indexNodes) {
      if (to === self) continue;
      scene.touch();
      const id = { origin: self, originBoot: 0, n: second, attempt: 0 };
      scene.send({ kind: TESTIMONY, from: self, to, ...id, body: { testimony, hopsLeft: HOPS } });
    }
  }
}
