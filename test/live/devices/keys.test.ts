import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import fc from 'fast-check';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { KeyFiles } from '../../../live/devices/key-files.ts';
import { Keys } from '../../../live/devices/keys.ts';
import {
  createAgreement,
  createKey,
  idOfKey,
  decryptContent,
  encryptContent,
  unwrapKey,
  wrapKey,
} from '../../../live/devices/encryption.ts';
import { itProperty } from '../../support/property.ts';
import { testEnvelope } from '../../support/test-envelope.ts';

const POD = hashBytes('a pod');
const OTHER = hashBytes('another pod');
const BOUND = hashBytes('a write');

/** Calls a node's KEYS device as the core would. */
class Asked {
  readonly contents = new Contents();
  readonly keys: Keys;

  constructor(folder: string) {
    this.keys = new Keys(folder, openIdentity(folder), this.contents, (error) => {
      throw error;
    });
  }

  ask<T>(kind: number, body: unknown): Promise<T> {
    return new Promise((resolve) =>
      this.keys.handle(testEnvelope({ kind, body }), (_kind, answer) => resolve(answer as T)),
    );
  }

  async agree(): Promise<string> {
    const { agreement } = await this.ask<kinds.Agreed>(kinds.AGREE, {});
    return agreement;
  }

  async list(): Promise<number[]> {
    const { keys } = await this.ask<kinds.KeysListed>(kinds.LIST_KEYS, { after: 0 });
    return keys.map(({ keyId }) => keyId);
  }

  /** Copies content to another node, as the transport would. */
  give(content: Ref, to: Asked): void {
    to.contents.keep(content, this.contents.get(content)!);
  }
}

describe('the KEYS device of a live node', () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-keys-'));
  });

  afterEach(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  /** Creates two key holders, and a gateway that receives the wrapped key. */
  async function stage() {
    const [first, second, gateway] = ['first', 'second', 'gateway'].map(
      (name) => new Asked(join(folder, name)),
    );
    const { keyId } = await first.ask<kinds.Keyed>(kinds.NEW_KEY, { pod: POD });
    const wrapFor = async (from: Asked, to: Asked): Promise<Ref> => {
      const agreement = await to.agree();
      const { wrapped } = await from.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement });
      from.give(wrapped!, to);
      return wrapped!;
    };
    return { first, second, gateway, keyId, wrapFor };
  }

  it('R6.1-4: lets one gateway decrypt what another encrypted, although neither stores the key', async () => {
    const { first, second, gateway, keyId, wrapFor } = await stage();
    const taken = await wrapFor(first, second);
    expect(await second.ask(kinds.TAKE_KEY, { pod: POD, keyId, wrapped: taken })).to.deep.equal({
      pod: POD,
      keyId,
    });
    const plain = gateway.contents.put(Buffer.from('Dear diary'))!;
    const wrapped = await wrapFor(first, gateway);
    const asked = { pod: POD, keyId, wrapped, content: plain, bound: BOUND };
    const sealed = (await gateway.ask<kinds.Sealed>(kinds.SEAL, asked)).content!;
    expect(sealed).to.deep.include({ keyId, sizeBytes: 10 + 28 });
    expect(Buffer.from(gateway.contents.get(sealed)!).includes('diary')).to.equal(false);
    const again = (await gateway.ask<kinds.Sealed>(kinds.SEAL, asked)).content!;
    expect(again.hash, 'a repeated write can continue its transfer').to.equal(sealed.hash);
    const others = [
      { bound: hashBytes('another write') },
      { content: gateway.contents.put(Buffer.from('Dear Diary')) },
    ];
    const nonces = await Promise.all(
      [{}, ...others].map(async (changes) => {
        const { content } = await gateway.ask<kinds.Sealed>(kinds.SEAL, { ...asked, ...changes });
        return gateway.contents.get(content!)!.subarray(0, 12).join();
      }),
    );
    expect(new Set(nonces).size, 'any other input gets another nonce').to.equal(3);
    const elsewhere = new Asked(join(folder, 'elsewhere'));
    gateway.give(sealed, elsewhere);
    const opening = { ...asked, content: sealed, wrapped: await wrapFor(second, elsewhere) };
    const open = async (changes: object) =>
      (await elsewhere.ask<kinds.Opened>(kinds.OPEN, { ...opening, ...changes })).content;
    const opened = (await open({}))!;
    expect(opened.hash, 'the journal does not get the plain hash').not.to.contain(plain.hash);
    expect(elsewhere.contents.reveal(opened)).to.deep.equal(plain);
    expect(Buffer.from(elsewhere.contents.get(opened)!).toString()).to.equal('Dear diary');
    expect(await open({ bound: hashBytes('another write') })).to.equal(null);
    expect(await open({ pod: OTHER })).to.equal(null);
    expect(await open({ keyId: keyId + 1 })).to.equal(null);
    expect(await open({ wrapped })).to.equal(null);
    expect(await gateway.list()).to.deep.equal([]);
    expect(
      existsSync(join(folder, 'gateway', 'keys')) && readdirSync(join(folder, 'gateway', 'keys')),
    ).not.to.include(POD);
  });

  it('R6.1-4: keeps a key in a private file across a restart, which invalidates wrapped keys', async () => {
    const { first, gateway, keyId, wrapFor } = await stage();
    const [file] = readdirSync(join(folder, 'first', 'keys'));
    expect(statSync(join(folder, 'first', 'keys', file)).mode & 0o777).to.equal(0o600);
    expect(statSync(join(folder, 'first', 'keys')).mode & 0o777).to.equal(0o700);
    const restarted = new Asked(join(folder, 'first'));
    expect(await restarted.list()).to.deep.equal([keyId]);
    expect(await restarted.agree()).not.to.equal(await first.agree());
    const plain = gateway.contents.put(Buffer.from('x'))!;
    const wrapped = await wrapFor(first, gateway);
    const later = new Asked(join(folder, 'gateway'));
    gateway.give(plain, later);
    gateway.give(wrapped, later);
    const asked = { pod: POD, keyId, wrapped, content: plain, bound: BOUND };
    expect((await later.ask<kinds.Sealed>(kinds.SEAL, asked)).content).to.equal(null);
  });

  it('R6.2-2: cannot recover a destroyed key from its folder or from a backup without keys', async () => {
    const { first, gateway, keyId, wrapFor } = await stage();
    const home = join(folder, 'first');
    const { keyId: kept } = await first.ask<kinds.Keyed>(kinds.NEW_KEY, { pod: OTHER });
    const plain = gateway.contents.put(Buffer.from('Dear diary'))!;
    const asked = { pod: POD, keyId, wrapped: await wrapFor(first, gateway), content: plain, bound: BOUND };
    const sealed = (await gateway.ask<kinds.Sealed>(kinds.SEAL, asked)).content!;
    writeFileSync(join(home, 'sealed'), gateway.contents.get(sealed)!);
    const file = readdirSync(join(home, 'keys')).find((name) => name.startsWith(POD))!;
    const key = readFileSync(join(home, 'keys', file));
    const backup = join(folder, 'backup');
    cpSync(home, backup, { recursive: true, filter: (source) => !source.endsWith('/keys') });
    expect(await first.ask(kinds.DESTROY_KEYS, { pod: POD })).to.deep.equal({ pod: POD, isDone: true });
    const agreement = await gateway.agree();
    expect((await first.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement })).wrapped).to.equal(
      null,
    );
    for (const where of [home, backup]) {
      const later = new Asked(where);
      expect(await later.list()).to.deep.equal(where === home ? [kept] : []);
      expect((await later.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement })).wrapped).to.equal(
        null,
      );
      for (const name of readdirSync(where, { recursive: true }) as string[]) {
        const path = join(where, name);
        if (statSync(path).isFile()) expect(readFileSync(path).includes(key), name).to.equal(false);
      }
    }
    // Destroying keys is idempotent.
    expect(await first.ask(kinds.DESTROY_KEYS, { pod: POD })).to.deep.equal({ pod: POD, isDone: true });
  });

  it('R6.2-2: destroys a key that was still being written', async () => {
    const asked = new Asked(folder);
    await Promise.all([asked.ask(kinds.NEW_KEY, { pod: POD }), asked.ask(kinds.DESTROY_KEYS, { pod: POD })]);
    expect([await asked.list(), readdirSync(join(folder, 'keys'))]).to.deep.equal([[], []]);
  });

  it('R6.1-9: rewrites a damaged or missing key file from memory, and reports a key that it lacks', async () => {
    const { first, keyId } = await stage();
    const path = join(folder, 'first', 'keys', readdirSync(join(folder, 'first', 'keys'))[0]);
    const key = readFileSync(path);
    for (const damage of [() => writeFileSync(path, Buffer.alloc(40)), () => rmSync(path)]) {
      damage();
      const verified = await first.ask(kinds.VERIFY_KEYS, { pod: POD, keys: [keyId, keyId + 1] });
      expect(verified).to.deep.equal({ pod: POD, keys: [keyId + 1] });
      expect(readFileSync(path)).to.deep.equal(key);
    }
  });

  it('encrypts and decrypts while the buffers are full, so that no key is taken for a wrong one', async () => {
    const { first, gateway, keyId } = await stage();
    const content = gateway.contents.putPrivate(Buffer.alloc(1_000))!;
    for (const put of ['put', 'putPod'] as const)
      for (let size = 4 * 2 ** 20, n = 0; size > 128; n++)
        if (gateway.contents[put](Buffer.alloc(size, `${n} `)) === null) size /= 2;
    const agreement = await gateway.agree();
    const { wrapped } = await first.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement });
    expect(gateway.contents.pods.offer('relayed', wrapped!, first.contents.get(wrapped!)!)).to.equal(true);
    const asked = { pod: POD, keyId, wrapped, content, bound: BOUND };
    const sealed = (await gateway.ask<kinds.Sealed>(kinds.SEAL, asked)).content;
    expect(await gateway.ask(kinds.OPEN, { ...asked, content: sealed })).to.deep.equal({ content });
  });

  it('lists its keys in pages, also after a change', async () => {
    const asked = new Asked(folder);
    const create = async (i: number): Promise<number> =>
      (await asked.ask<kinds.Keyed>(kinds.NEW_KEY, { pod: hashBytes(`${i}`) })).keyId;
    const ids = await Promise.all(Array.from({ length: kinds.MAX_KEYS_PAGE + 1 }, (_, i) => create(i)));
    expect(await asked.list()).to.have.length(kinds.MAX_KEYS_PAGE);
    await asked.ask(kinds.DESTROY_KEYS, { pod: hashBytes('0') });
    const held = [...ids.slice(1), await create(-1)].sort((left, right) => left - right);
    const first = await asked.ask<kinds.KeysListed>(kinds.LIST_KEYS, { after: 0 });
    const second = await asked.ask<kinds.KeysListed>(kinds.LIST_KEYS, { after: first.next });
    expect([[...first.keys, ...second.keys].map(({ keyId }) => keyId), second.next]).to.deep.equal([held, 0]);
  });

  it('leaves no partial key if the node is killed while writing or destroying it', async () => {
    const home = join(folder, 'keys');
    const script = fileURLToPath(new URL('./killed-keys.ts', import.meta.url));
    const die = (at: string) =>
      spawnSync(process.execPath, ['--import', 'tsx/esm', script, home, POD, at], { encoding: 'utf8' });
    const before = await new KeyFiles(home).add(OTHER, createKey());
    for (const at of ['renameSync', 'unlinkSync']) {
      const { signal, stderr } = die(at);
      expect(signal, stderr).to.equal('SIGKILL');
      expect(readdirSync(home)).to.have.length(2);
      const files = new KeyFiles(home);
      expect([...files.held.keys()], at).to.deep.equal([before]);
      expect(readdirSync(home)).to.have.length(1);
    }
  });

  it('keeps a damaged key file unused until its pod is deleted', async () => {
    const home = join(folder, 'keys');
    await new KeyFiles(home).add(POD, createKey());
    const path = join(home, readdirSync(home)[0]);
    const damaged = readFileSync(path);
    damaged[0] ^= 1;
    writeFileSync(path, damaged);
    const files = new KeyFiles(home);
    expect(files.held.size).to.equal(0);
    expect(readFileSync(path)).to.deep.equal(damaged);
    await files.destroy(POD);
    expect(readdirSync(home)).to.deep.equal([]);
  });
});

describe('properties of pod encryption', () => {
  const bytes = fc.uint8Array({ maxLength: 300 });
  const key = fc.uint8Array({ minLength: 32, maxLength: 32 });

  itProperty(
    'ciphertext decrypts only if it is unchanged and the key, pod and write match',
    fc.record({
      bytes,
      key,
      pod: fc.string(),
      bound: fc.string(),
      at: fc.nat(),
      mask: fc.integer({ min: 1, max: 255 }),
    }),
    ({ bytes: plain, key: own, pod, bound, at, mask }) => {
      const sealed = encryptContent(own, plain, pod, bound);
      expect(sealed.length).to.equal(plain.length + 28);
      expect(decryptContent(own, sealed, pod, bound)).to.deep.equal(Buffer.from(plain));
      expect(decryptContent(createKey(), sealed, pod, bound)).to.equal(null);
      expect(decryptContent(own, sealed, `${pod}.`, bound)).to.equal(null);
      expect(decryptContent(own, sealed, pod, `${bound}.`)).to.equal(null);
      const changed = Buffer.from(sealed);
      changed[at % changed.length] ^= mask;
      expect(decryptContent(own, changed, pod, bound)).to.equal(null);
      expect(decryptContent(own, sealed.subarray(0, at % sealed.length), pod, bound)).to.equal(null);
      return true;
    },
    { seed: 71, runs: 200 },
  );

  itProperty(
    'a wrapped key unwraps only if it is unchanged and the recipient and pod match',
    fc.record({ key, pod: fc.string(), at: fc.nat(), mask: fc.integer({ min: 1, max: 255 }) }),
    ({ key: own, pod, at, mask }) => {
      const to = createAgreement();
      const wrapped = wrapKey(own, pod, to.publicKey)!;
      const found = unwrapKey(to, wrapped, pod)!;
      expect(found).to.deep.equal(Buffer.from(own));
      expect(idOfKey(found)).to.equal(idOfKey(own));
      expect(unwrapKey(createAgreement(), wrapped, pod)).to.equal(null);
      expect(unwrapKey(to, wrapped, `${pod}.`)).to.equal(null);
      const changed = Buffer.from(wrapped);
      changed[at % changed.length] ^= mask;
      expect(unwrapKey(to, changed, pod)).to.equal(null);
      expect(unwrapKey(to, wrapped.subarray(0, at % wrapped.length), pod)).to.equal(null);
      return true;
    },
    { seed: 72, runs: 60 },
  );

  it('wrapKey returns null for an invalid public key', () => {
    for (const to of ['', 'x', 'A'.repeat(43), '!'.repeat(43)])
      expect(wrapKey(createKey(), POD, to)).to.equal(null);
  });
});
