import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import type { Contents } from './contents.ts';
import type { Device, Respond } from './device.ts';
import { isFull } from '../base/durable-file.ts';
import { hashBytes, signHash, type Identity } from '../base/identity.ts';
import { KeyFiles, KEYS_FOLDER } from './key-files.ts';
import {
  createAgreement,
  createKey,
  idOfKey,
  decryptContent,
  encryptContent,
  NONCE_BYTES,
  unwrapKey,
  wrapKey,
} from './encryption.ts';

/**
 * NIST SP 800-38D (8.3) allows 2^32 encryptions per key with random 96-bit nonces, for a collision probability of
 * 2^−33. Nodes cannot see each other's counts, so each allows itself 1/256 of that per boot.
 */
const MAX_ENCRYPTIONS_PER_KEY = 2 ** 24;
/** Other writes wait for at most this many reads of key files. */
const REPAIR_BATCH = 64;

/** The KEYS device. It uses the node's root key and the pod keys that the node holds, and never reveals them. */
export class Keys implements Device {
  private readonly folder: string;
  private readonly identity: Identity;
  private readonly contents: Contents;
  private readonly fail: (error: Error) => void;
  /** New for each boot, so keys that were wrapped for an earlier boot cannot be unwrapped. */
  private readonly agreement = createAgreement();
  private readonly nonceKey = createKey();
  private readonly sealed = new Map<number, number>();
  /** The latest unfinished call that uses each pod's keys. */
  private readonly busy = new Map<string, Promise<void>>();
  private opened: KeyFiles | null = null;

  /** @param fail called on any I/O error other than a full disk. It stops the node. */
  constructor(folder: string, identity: Identity, contents: Contents, fail: (error: Error) => void) {
    this.folder = join(folder, KEYS_FOLDER);
    this.identity = identity;
    this.contents = contents;
    this.fail = fail;
  }

  handle(asked: Envelope, respond: Respond): void {
    this.answer(asked, respond).catch(this.fail);
  }

  /** Rewrites the damaged key files from memory. */
  async repairAll(): Promise<void> {
    const keyIds = [...(this.opened?.held.keys() ?? [])];
    while (keyIds.length > 0)
      await Promise.all(keyIds.splice(0, REPAIR_BATCH).map((keyId) => this.verify(keyId)));
  }

  /** Resolves once the calls in progress have ended. */
  async settle(): Promise<void> {
    await Promise.allSettled(this.busy.values());
  }

  private async answer({ kind, body }: Envelope, respond: Respond): Promise<void> {
    switch (kind) {
      case kinds.SIGN:
        return respond(kinds.SIGNED, {
          signature: signHash(this.identity, body.hash),
        });
      case kinds.AGREE:
        return respond(kinds.AGREED, { agreement: this.agreement.publicKey });
      case kinds.NEW_KEY:
        return this.inTurn(body.pod, async () =>
          respond(kinds.KEYED, await this.keep(body.pod, createKey())),
        );
      case kinds.TAKE_KEY: {
        const { pod, keyId, wrapped } = body;
        const key = this.unwrap(wrapped, pod, keyId);
        return this.inTurn(pod, async () => respond(kinds.KEYED, await this.keep(pod, key)));
      }
      case kinds.LIST_KEYS:
        return respond(kinds.KEYS_LISTED, this.pageOf(body.after));
      case kinds.DESTROY_KEYS: {
        const { pod } = body;
        await this.inTurn(pod, () => this.files.destroy(pod));
        return respond(kinds.KEYS_DESTROYED, { pod, isDone: true });
      }
      case kinds.VERIFY_KEYS: {
        const { pod, keys } = body;
        return this.inTurn(pod, async () => {
          const areHeld = await Promise.all(keys.map((keyId) => this.verify(keyId)));
          respond(kinds.KEYS_VERIFIED, { pod, keys: keys.filter((_, i) => !areHeld[i]) });
        });
      }
      case kinds.WRAP:
        return this.inTurn(body.pod, async () => respond(kinds.WRAPPED, { wrapped: this.wrap(body) }));
      case kinds.SEAL:
        return respond(kinds.SEALED, { content: this.seal(body) });
      case kinds.OPEN:
        return respond(kinds.OPENED, { content: this.open(body) });
    }
  }

  /** Runs `act` after the pod's earlier calls. Calls for other pods do not wait for this pod's disk writes. */
  private inTurn(pod: string, act: () => Promise<void>): Promise<void> {
    const done = (this.busy.get(pod)?.then(act) ?? act()).finally(() => {
      if (this.busy.get(pod) === done) this.busy.delete(pod);
    });
    this.busy.set(pod, done);
    return done;
  }

  private get files(): KeyFiles {
    return (this.opened ??= new KeyFiles(this.folder));
  }

  private async keep(pod: string, key: Buffer | null): Promise<kinds.Keyed> {
    if (key === null) return { pod, keyId: 0 };
    try {
      return { pod, keyId: await this.files.add(pod, key) };
    } catch (error) {
      if (isFull(error)) return { pod, keyId: 0 };
      throw error;
    } finally {
      key.fill(0);
    }
  }

  private async verify(keyId: number): Promise<boolean> {
    try {
      return await this.files.verify(keyId);
    } catch (error) {
      if (isFull(error)) return false;
      throw error;
    }
  }

  private pageOf(after: number): kinds.KeysListed {
    const names = this.files.list(after, kinds.MAX_KEYS_PAGE + 1);
    const page = names.slice(0, kinds.MAX_KEYS_PAGE);
    const keys = page.map((keyId) => ({ pod: this.files.held.get(keyId)!.pod, keyId }));
    return { keys, next: names.length > page.length ? page[page.length - 1] : 0 };
  }

  private wrap({ pod, keyId, agreement }: kinds.Wrap): Ref | null {
    const held = this.files.held.get(keyId);
    const wrapped = held?.pod === pod ? wrapKey(held.key, pod, agreement) : null;
    return wrapped === null ? null : this.give(refOf(wrapped, 0), wrapped);
  }

  /** A result never fails for lack of memory, which the core would take for a wrong key. Its input was within the budget. */
  private give(content: Ref, bytes: Uint8Array): Ref {
    this.contents.pods.add('relayed', content, bytes);
    return content;
  }

  /** Returns the key, or null unless it was wrapped for this boot and matches `keyId`. */
  private unwrap(wrapped: Ref, pod: string, keyId: number): Buffer | null {
    const bytes = this.contents.get(wrapped);
    const key = bytes === undefined ? null : unwrapKey(this.agreement, bytes, pod);
    if (key === null || idOfKey(key) === keyId) return key;
    key.fill(0);
    return null;
  }

  /** Runs `act` with a blob and its unwrapped key, and then zeroes the key. */
  private withKey(
    { pod, keyId, wrapped, content }: kinds.Seal | kinds.Open,
    act: (key: Buffer, bytes: Uint8Array) => Ref | null,
  ): Ref | null {
    const bytes = this.contents.get(content);
    const key = bytes === undefined ? null : this.unwrap(wrapped, pod, keyId);
    if (bytes === undefined || key === null) return null;
    try {
      return act(key, bytes);
    } finally {
      key.fill(0);
    }
  }

  private seal(asked: kinds.Seal): Ref | null {
    const { pod, keyId, bound } = asked;
    return this.withKey(asked, (key, bytes) => {
      const sealed = this.sealed.get(keyId) ?? 0;
      if (sealed >= MAX_ENCRYPTIONS_PER_KEY) return null;
      this.sealed.set(keyId, sealed + 1);
      const made = encryptContent(key, bytes, pod, bound, this.nonceFor(asked));
      return this.give(refOf(made, keyId), made);
    });
  }

  /**
   * Derives a nonce from everything that is encrypted or authenticated, like the synthetic IV of RFC 5297. A repeated write
   * thus has the same ciphertext, and its transfer can continue. Any other input gets an independent nonce.
   */
  private nonceFor({ pod, keyId, bound, content }: kinds.Seal): Buffer {
    const input = JSON.stringify([pod, keyId, bound, content.hash]);
    return createHmac('sha256', this.nonceKey).update(input).digest().subarray(0, NONCE_BYTES);
  }

  private open(asked: kinds.Open): Ref | null {
    const { pod, bound } = asked;
    return this.withKey(asked, (key, bytes) => {
      const opened = decryptContent(key, bytes, pod, bound);
      return opened === null ? null : this.give(this.contents.privateRefOf(opened), opened);
    });
  }
}

function refOf(bytes: Uint8Array, keyId: number): Ref {
  return { hash: hashBytes(bytes), sizeBytes: bytes.length, keyId };
}
