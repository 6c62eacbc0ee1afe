import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

// Node can deadlock if a garbage collection interrupts the export of a new key. A small heap makes that likely.
describe('key generation during frequent garbage collections', () => {
  for (const [name, file, count] of [
    ['createAgreement', 'devices/encryption', 20_000],
    ['ephemeralIdentity', 'base/identity', 5_000],
  ] as const)
    it(`${name} does not hang its process`, async () => {
      const script = `
        import { ${name} } from '${new URL(`../../../dist/live/${file}.js`, import.meta.url).href}';
        const keys = new Set();
        for (let i = 0; i < ${count}; i++) {
          keys.add(${name}().publicKey);
          globalThis.garbage = new Array(i % 97);
        }
        console.log(String(keys.size));`;
      const flags = ['--max-semi-space-size=1', '--input-type=module', '--eval', script];
      const { stdout } = await promisify(execFile)(process.execPath, flags, {
        timeout: 50_000,
        killSignal: 'SIGKILL',
      });
      expect(Number(stdout)).to.equal(count);
    });
});
