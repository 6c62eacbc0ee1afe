import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { SimulatedEncryption } from '../../sim/base/sealed-contents.ts';

/** A rig node's key store (KEYS), except for signing. It replies immediately, and its keys survive crashes. */
export class Keyring {
  /** Maps each key id to its pod. */
  readonly keys = new Map<number, string>();
  /** If true, storing a new key fails. */
  isFull = false;
  private readonly sealedContents: SimulatedEncryption;
  private readonly name: string;

  constructor(sealedContents: SimulatedEncryption, name: string) {
    this.sealedContents = sealedContents;
    this.name = name;
  }

  /** Returns the kind and body of the reply, or null for an unsupported request. */
  answer({ kind, n, originBoot, body }: Envelope): readonly [number, unknown] | null {
    const agreement = `agreement of ${this.name} ${originBoot}`;
    const made = `${this.name}-${originBoot}-${n}`;
    switch (kind) {
      case kinds.AGREE:
        return [kinds.AGREED, { agreement }];
      case kinds.NEW_KEY:
        return this.keep(body.pod, 1 + (this.sealedContents.wrapped.size + this.keys.size) * 1_000 + n);
      case kinds.TAKE_KEY: {
        const { pod, keyId, wrapped } = body;
        return this.keep(pod, this.sealedContents.fits(wrapped, pod, keyId, agreement) ? keyId : 0);
      }
      case kinds.LIST_KEYS:
        return [kinds.KEYS_LISTED, this.page(body.after)];
      case kinds.DESTROY_KEYS: {
        const { pod } = body;
        for (const [keyId, of] of this.keys) if (of === pod) this.keys.delete(keyId);
        return [kinds.KEYS_DESTROYED, { pod, isDone: true }];
      }
      case kinds.VERIFY_KEYS: {
        const { pod, keys } = body;
        return [kinds.KEYS_VERIFIED, { pod, keys: keys.filter((keyId) => this.keys.get(keyId) !== pod) }];
      }
      case kinds.WRAP: {
        const asked = body;
        const isHeld = this.keys.get(asked.keyId) === asked.pod;
        return [kinds.WRAPPED, { wrapped: isHeld ? this.sealedContents.wrap(asked, made) : null }];
      }
      case kinds.SEAL:
        return [kinds.SEALED, { content: this.sealedContents.seal(body, agreement, made) }];
      case kinds.OPEN:
        return [kinds.OPENED, { content: this.sealedContents.open(body, agreement) }];
      default:
        return null;
    }
  }

  private keep(pod: string, keyId: number): readonly [number, kinds.Keyed] {
    const kept = this.isFull ? 0 : keyId;
    if (kept !== 0) this.keys.set(kept, pod);
    return [kinds.KEYED, { pod, keyId: kept }];
  }

  private page(after: number): kinds.KeysListed {
    const names = [...this.keys.keys()].filter((name) => name > after).sort((left, right) => left - right);
    const page = names.slice(0, 2);
    const keys = page.map((keyId) => ({ pod: this.keys.get(keyId)!, keyId }));
    return { keys, next: names.length > page.length ? page[page.length - 1] : 0 };
  }
}
