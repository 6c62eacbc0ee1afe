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

  ask<T>(kind: number, body: unknown): T {
    let answer: unknown;
    this.keys.handle(testEnvelope({ kind, body }), (_kind, sent) => (answer = sent));
    return answer as T;
  }

  get agreement(): string {
    return this.ask<kinds.Agreed>(kinds.AGREE, {}).agreement;
  }

  get listed(): number[] {
    return this.ask<kinds.KeysListed>(kinds.LIST_KEYS, { after: 0 }).keys.map(({ keyId }) => keyId);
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
  function stage() {
    const [first, second, gateway] = ['first', 'second', 'gateway'].map(
      (name) => new Asked(join(folder, name)),
    );
    const { keyId } = first.ask<kinds.Keyed>(kinds.NEW_KEY, { pod: POD });
    const wrapFor = (from: Asked, to: Asked): Ref => {
      const { agreement } = to;
      const { wrapped } = from.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement });
      from.give(wrapped!, to);
      return wrapped!;
    };
    return { first, second, gateway, keyId, wrapFor };
  }

  it('R6.1-4: lets one gateway decrypt what another encrypted, although neither stores the key', () => {
    const { first, second, gateway, keyId, wrapFor } = stage();
    const taken = wrapFor(first, second);
    expect(second.ask(kinds.TAKE_KEY, { pod: POD, keyId, wrapped: taken })).to.deep.equal({
      pod: POD,
      keyId,
    });
    const plain = gateway.contents.put(Buffer.from('Dear diary'))!;
    const wrapped = wrapFor(first, gateway);
    const asked = { pod: POD, keyId, wrapped, content: plain, bound: BOUND };
    const sealed = gateway.ask<kinds.Sealed>(kinds.SEAL, asked).content!;
    expect(sealed).to.deep.include({ keyId, sizeBytes: 10 + 28 });
    expect(Buffer.from(gateway.contents.get(sealed)!).includes('diary')).to.equal(false);
    const again = gateway.ask<kinds.Sealed>(kinds.SEAL, asked).content!;
    expect(again.hash, 'a repeated write can continue its transfer').to.equal(sealed.hash);
    const others = [
      { bound: hashBytes('another write') },
      { content: gateway.contents.put(Buffer.from('Dear Diary')) },
    ];
    const nonces = [{}, ...others].map((changes) => {
      const { content } = gateway.ask<kinds.Sealed>(kinds.SEAL, { ...asked, ...changes });
      return gateway.contents.get(content!)!.subarray(0, 12).join();
    });
    expect(new Set(nonces).size, 'any other input gets another nonce').to.equal(3);
    const elsewhere = new Asked(join(folder, 'elsewhere'));
    gateway.give(sealed, elsewhere);
    const opening = { ...asked, content: sealed, wrapped: wrapFor(second, elsewhere) };
    const open = (changes: object) =>
      elsewhere.ask<kinds.Opened>(kinds.OPEN, { ...opening, ...changes }).content;
    const opened = open({})!;
    expect(opened.hash, 'the journal does not get the plain hash').not.to.contain(plain.hash);
    expect(elsewhere.contents.reveal(opened)).to.deep.equal(plain);
    expect(Buffer.from(elsewhere.contents.get(opened)!).toString()).to.equal('Dear diary');
    expect(open({ bound: hashBytes('another write') })).to.equal(null);
    expect(open({ pod: OTHER })).to.equal(null);
    expect(open({ keyId: keyId + 1 })).to.equal(null);
    expect(open({ wrapped })).to.equal(null);
    expect(gateway.listed).to.deep.equal([]);
    expect(
      existsSync(join(folder, 'gateway', 'keys')) && readdirSync(join(folder, 'gateway', 'keys')),
    ).not.to.include(POD);
  });

  it('R6.1-4: keeps a key in a private file across a restart, which invalidates wrapped keys', () => {
    const { first, gateway, keyId, wrapFor } = stage();
    const [file] = readdirSync(join(folder, 'first', 'keys'));
    expect(statSync(join(folder, 'first', 'keys', file)).mode & 0o777).to.equal(0o600);
    expect(statSync(join(folder, 'first', 'keys')).mode & 0o777).to.equal(0o700);
    const restarted = new Asked(join(folder, 'first'));
    expect(restarted.listed).to.deep.equal([keyId]);
    expect(restarted.agreement).not.to.equal(first.agreement);
    const plain = gateway.contents.put(Buffer.from('x'))!;
    const wrapped = wrapFor(first, gateway);
    const later = new Asked(join(folder, 'gateway'));
    gateway.give(plain, later);
    gateway.give(wrapped, later);
    const asked = { pod: POD, keyId, wrapped, content: plain, bound: BOUND };
    expect(later.ask<kinds.Sealed>(kinds.SEAL, asked).content).to.equal(null);
  });

  it('R6.2-2: cannot recover a destroyed key from its folder or from a backup without keys', () => {
    const { first, gateway, keyId, wrapFor } = stage();
    const home = join(folder, 'first');
    const { keyId: kept } = first.ask<kinds.Keyed>(kinds.NEW_KEY, { pod: OTHER });
    const plain = gateway.contents.put(Buffer.from('Dear diary'))!;
    const asked = { pod: POD, keyId, wrapped: wrapFor(first, gateway), content: plain, bound: BOUND };
    const sealed = gateway.ask<kinds.Sealed>(kinds.SEAL, asked).content!;
    writeFileSync(join(home, 'sealed'), gateway.contents.get(sealed)!);
    const file = readdirSync(join(home, 'keys')).find((name) => name.startsWith(POD))!;
    const key = readFileSync(join(home, 'keys', file));
    const backup = join(folder, 'backup');
    cpSync(home, backup, { recursive: true, filter: (source) => !source.endsWith('/keys') });
    expect(first.ask(kinds.DESTROY_KEYS, { pod: POD })).to.deep.equal({ pod: POD, isDone: true });
    const { agreement } = gateway;
    expect(first.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement }).wrapped).to.equal(null);
    for (const where of [home, backup]) {
      const later = new Asked(where);
      expect(later.listed).to.deep.equal(where === home ? [kept] : []);
      expect(later.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement }).wrapped).to.equal(null);
      for (const name of readdirSync(where, { recursive: true }) as string[]) {
        const path = join(where, name);
        if (statSync(path).isFile()) expect(readFileSync(path).includes(key), name).to.equal(false);
      }
    }
    // Destroying keys is idempotent.
    expect(first.ask(kinds.DESTROY_KEYS, { pod: POD })).to.deep.equal({ pod: POD, isDone: true });
  });

  it('R6.1-9: rewrites a damaged or missing key file from memory, and reports a key that it lacks', () => {
    const { first, keyId } = stage();
    const path = join(folder, 'first', 'keys', readdirSync(join(folder, 'first', 'keys'))[0]);
    const key = readFileSync(path);
    for (const damage of [() => writeFileSync(path, Buffer.alloc(40)), () => rmSync(path)]) {
      damage();
      const verified = first.ask(kinds.VERIFY_KEYS, { pod: POD, keys: [keyId, keyId + 1] });
      expect(verified).to.deep.equal({ pod: POD, keys: [keyId + 1] });
      expect(readFileSync(path)).to.deep.equal(key);
    }
  });

  it('encrypts and decrypts while the buffers are full, so that no key is taken for a wrong one', () => {
    const { first, gateway, keyId } = stage();
    const content = gateway.contents.putPrivate(Buffer.alloc(1_000))!;
    for (const put of ['put', 'putPod'] as const)
      for (let size = 4 * 2 ** 20, n = 0; size > 128; n++)
        if (gateway.contents[put](Buffer.alloc(size, `${n} `)) === null) size /= 2;
    const { agreement } = gateway;
    const { wrapped } = first.ask<kinds.Wrapped>(kinds.WRAP, { pod: POD, keyId, agreement });
    expect(gateway.contents.pods.offer('relayed', wrapped!, first.contents.get(wrapped!)!)).to.equal(true);
    const asked = { pod: POD, keyId, wrapped, content, bound: BOUND };
    const sealed = gateway.ask<kinds.Sealed>(kinds.SEAL, asked).content;
    expect(gateway.ask(kinds.OPEN, { ...asked, content: sealed })).to.deep.equal({ content });
  });

  it('lists its keys in pages, also after a change', () => {
    const asked = new Asked(folder);
    const create = (i: number): number =>
      asked.ask<kinds.Keyed>(kinds.NEW_KEY, { pod: hashBytes(`${i}`) }).keyId;
    const ids = Array.from({ length: kinds.MAX_KEYS_PAGE + 1 }, (_, i) => create(i));
    expect(asked.listed).to.have.length(kinds.MAX_KEYS_PAGE);
    asked.ask(kinds.DESTROY_KEYS, { pod: hashBytes('0') });
    const held = [...ids.slice(1), create(-1)].sort((left, right) => left - right);
    const first = asked.ask<kinds.KeysListed>(kinds.LIST_KEYS, { after: 0 });
    const second = asked.ask<kinds.KeysListed>(kinds.LIST_KEYS, { after: first.next });
    expect([[...first.keys, ...second.keys].map(({ keyId }) => keyId), second.next]).to.deep.equal([held, 0]);
  });

  it('leaves no partial key if the node is killed while writing or destroying it', () => {
    const home = join(folder, 'keys');
    const script = fileURLToPath(new URL('./killed-keys.ts', import.meta.url));
    const die = (at: string) =>
      spawnSync(process.execPath, ['--import', 'tsx/esm', script, home, POD, at], { encoding: 'utf8' });
    const before = new KeyFiles(home).add(OTHER, createKey());
    for (const at of ['renameSync', 'unlinkSync']) {
      const { signal, stderr } = die(at);
      expect(signal, stderr).to.equal('SIGKILL');
      expect(readdirSync(home)).to.have.length(2);
      const files = new KeyFiles(home);
      expect([...files.held.keys()], at).to.deep.equal([before]);
      expect(readdirSync(home)).to.have.length(1);
    }
  });

  it('keeps a damaged key file unused until its pod is deleted', () => {
    const home = join(folder, 'keys');
    new KeyFiles(home).add(POD, createKey());
    const path = join(home, readdirSync(home)[0]);
    const damaged = readFileSync(path);
    damaged[0] ^= 1;
    writeFileSync(path, damaged);
    const files = new KeyFiles(home);
    expect(files.held.size).to.equal(0);
    expect(readFileSync(path)).to.deep.equal(damaged);
    files.destroy(POD);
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
