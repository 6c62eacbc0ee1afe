import { readdirSync } from 'node:fs';
import { expect } from 'chai';
import { createInvariants, INVARIANTS } from '../../../sim/invariants/all.ts';
import { ASSERTED_NAMES } from '../../../sim/invariants/asserted.ts';
import { Invariant } from '../../../sim/invariants/support/invariant.ts';
import { Lineage } from '../../../sim/checks/lineage.ts';

/** Names of the invariants that have reported a violation in a test. */
const sighted = new Set<string>();

interface Saying {
  violateAlways(...sent: unknown[]): void;
}
const saying = Invariant.prototype as unknown as Saying;
const { violateAlways } = saying;
// Other test files share this process, so the wrapper preserves the original behaviour.
saying.violateAlways = function (this: Invariant & Saying, ...sent) {
  sighted.add(this.name);
  violateAlways.apply(this, sent);
};

// Import the other invariant tests so that they run before the ones below, whichever files were selected. The
// query string bypasses the module cache. Their stage runs them only through this import.
for (const file of readdirSync(new URL('.', import.meta.url), { recursive: true, encoding: 'utf8' }).sort())
  if (file.endsWith('.test.ts') && file !== 'all.test.ts')
    await import(new URL(`${file}?sighted`, import.meta.url).href);

/** The mutation suite tests the assertions, because only a bug in the core can make them fail. */
const CLASS_NAMES = INVARIANTS.filter((name) => !ASSERTED_NAMES.some((one) => one === name));

describe('every invariant', () => {
  it('is registered in createInvariants', async () => {
    const folder = new URL('../../../sim/invariants/', import.meta.url);
    const judging = new Set<unknown>(createInvariants(new Lineage(), true).map((each) => each.constructor));
    let classes = 0;
    for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      // Skip the classes that have no name of their own.
      if (!file.endsWith('.ts') || /(support.invariant|asserted)\.ts$/.test(file)) continue;
      const exported = (await import(new URL(file, folder).href)) as Readonly<Record<string, unknown>>;
      for (const [name, value] of Object.entries(exported)) {
        if (typeof value !== 'function' || !(value.prototype instanceof Invariant)) continue;
        expect(judging.has(value), name).to.equal(true);
        classes++;
      }
    }
    expect(classes).to.equal(CLASS_NAMES.length);
  });

  for (const name of CLASS_NAMES) {
    it(`${name} reports a violation in at least one test`, () => {
      expect(sighted.has(name)).to.equal(true);
    });
  }
});
