import type { Open, Seal, Wrap } from '../../core/schema/key-bodies.ts';
import type { Ref } from '../../core/kernel/shape.ts';

/** Encryption overhead: a 96-bit nonce and a 128-bit tag. */
const SEALING_BYTES = 28;
/** Size of a wrapped key: the encrypted 32-byte key plus a 32-byte public key. */
const WRAPPED_BYTES = 32 + 32 + SEALING_BYTES;

interface SealedContent {
  readonly plain: Ref;
  readonly pod: string;
  readonly keyId: number;
  readonly bound: string;
}

export interface WrappedKey {
  readonly pod: string;
  readonly keyId: number;
  readonly agreement: string;
}

/** Simulated encryption: records what every KEYS device has encrypted or wrapped. Callers must pass unique blob names. */
export class SimulatedEncryption {
  readonly sealed = new Map<string, SealedContent>();
  readonly wrapped = new Map<string, WrappedKey>();
  private readonly ofPlain = new Map<string, string[]>();

  wrap({ pod, keyId, agreement }: Wrap, name: string): Ref {
    const hash = `wrapped-${name}`;
    this.wrapped.set(hash, { pod, keyId, agreement });
    return { hash, sizeBytes: WRAPPED_BYTES, keyId: 0 };
  }

  /** Returns true if `wrapped` holds the pod's key `keyId`, encrypted for the public key `agreement`. */
  fits(wrapped: Ref, pod: string, keyId: number, agreement: string): boolean {
    const made = this.wrapped.get(wrapped.hash);
    return made?.pod === pod && made.keyId === keyId && made.agreement === agreement;
  }

  /** Encrypts a blob. Returns null if the pod key was not wrapped for the public key `agreement`. */
  seal({ pod, keyId, wrapped, content, bound }: Seal, agreement: string, name: string): Ref | null {
    if (!this.fits(wrapped, pod, keyId, agreement)) return null;
    const hash = `sealed-${name}`;
    this.sealed.set(hash, { plain: content, pod, keyId, bound });
    this.ofPlain.set(content.hash, [...this.sealsOf(content.hash), hash]);
    return { hash, sizeBytes: content.sizeBytes + SEALING_BYTES, keyId };
  }

  /** Decrypts a blob. Returns null if the key or the associated data (`bound`) do not match. */
  open({ pod, keyId, wrapped, content, bound }: Open, agreement: string): Ref | null {
    const made = this.sealed.get(content.hash);
    if (made === undefined || !this.fits(wrapped, pod, keyId, agreement)) return null;
    return made.keyId === keyId && made.pod === pod && made.bound === bound ? made.plain : null;
  }

  /** Returns the hashes of all ciphertexts of a plaintext. */
  sealsOf(plain: string): readonly string[] {
    return this.ofPlain.get(plain) ?? [];
  }
}
