import { expect } from 'chai';
import { World } from '../../../sim/world/world.ts';
import { faultyScenario } from '../../determinism/faulty-scenario.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

/** Globals that a step must not use. This catches uses that the linter misses. */
const POISONED: readonly (readonly [object, string])[] = [
  [Math, 'random'],
  [Math, 'log'],
  [Math, 'exp'],
  [Math, 'pow'],
  [Math, 'sqrt'],
  [globalThis, 'Date'],
  [globalThis, 'setTimeout'],
  [globalThis, 'setInterval'],
  [globalThis, 'setImmediate'],
  [globalThis, 'queueMicrotask'],
  [globalThis, 'Promise'],
  [globalThis, 'Intl'],
  [globalThis, 'performance'],
  [String.prototype, 'localeCompare'],
  [Number.prototype, 'toLocaleString'],
];

/** Calls `act` with those globals replaced by functions that throw, and always restores them. */
function whilePoisoned(act: () => void): void {
  const originals = POISONED.map(([owner, key]) => Object.getOwnPropertyDescriptor(owner, key)!);
  for (const [owner, key] of POISONED) {
    const value = function poison(): never {
      throw new Error(`poisoned: ${key}`);
    };
    Object.defineProperty(owner, key, { value, configurable: true, writable: true });
  }
  try {
    act();
  } finally {
    POISONED.forEach(([owner, key], i) => Object.defineProperty(owner, key, originals[i]));
  }
}

describe('step purity', () => {
  for (const scenario of [tinyScenario(), faultyScenario()]) {
    it(`keeps the digest without clocks, randomness, timers, promises, locale or inexact maths: ${scenario.name}`, () => {
      const healthy = new World(scenario);
      healthy.start();
      healthy.run(scenario.durationUs);
      const world = new World(scenario);
      whilePoisoned(() => {
        world.start();
        world.run(scenario.durationUs);
      });
      expect(world.digest()).to.equal(healthy.digest());
    });
  }

  it('poisoned globals throw, and are restored afterwards', () => {
    for (const act of [
      () => Math.random(),
      () => new Date(),
      () => 'a'.localeCompare('b'),
      () => setTimeout(String),
    ]) {
      expect(() => whilePoisoned(act)).to.throw('poisoned');
    }
    expect(Math.random()).to.be.within(0, 1);
  });
});
