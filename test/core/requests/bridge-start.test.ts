import { expect } from 'chai';
import { ANSWER, type Refused } from '../../../core/schema/kinds.ts';
import { ERROR_CODES, isRetryable } from '../../../core/schema/outcomes.ts';
import { FEDERATION, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';

const BRIDGES = ['bridge-1', 'bridge-2'];
const FRANCE = { cluster: 'france', region: 'eu/fr' };
const TWO_BRIDGES: NodeSpec[] = [
  { name: 'front', ...FRANCE, types: ['gateway', 'index'] },
  ...BRIDGES.map((name) => ({
    name,
    ...FRANCE,
    types: ['bridge'],
    exports: ['*'],
    peered: ['brazil-front'],
  })),
  ...FEDERATION.filter(({ cluster }) => cluster === 'brazil').map((spec) =>
    spec.name === 'brazil-front' ? { ...spec, peered: ['bridge-1'] } : spec,
  ),
];

/** Restarts a node, and asks for Brazil's model every 50 ms for ten seconds. Returns the refusals. */
function refusalsAfterRestart(rig: Rig, name: string): Refused[] {
  rig.crash(name);
  rig.boot(name);
  rig.pump();
  const numbers = Array.from({ length: 200 }, (_, i) => i + 1);
  for (const n of numbers) {
    rig.ask('ann', 'front', n, { model: 'b' });
    rig.pump();
    rig.advance(SECOND_US / 20);
  }
  rig.advance(10 * SECOND_US);
  const outcomes = numbers.map((n) => rig.outcomes('ann', n)[0]);
  expect(outcomes.at(-1)!.kind).to.equal(ANSWER);
  return outcomes.filter(({ kind }) => kind !== ANSWER).map(({ body }) => body as Refused);
}

const namesOf = (refusals: Refused[]): string[] => refusals.map(({ code }) => ERROR_CODES[code]);

describe('a bridge that has just restarted', () => {
  it('fails no request while another bridge has a route', () => {
    expect(namesOf(refusalsAfterRestart(new Rig(TWO_BRIDGES).start(), 'bridge-2'))).to.deep.equal([]);
  });

  it("gives its partner's users only errors that they may retry", () => {
    const refusals = refusalsAfterRestart(new Rig().start(), 'brazil-front');
    expect(namesOf(refusals.filter(({ code }) => !isRetryable(code)))).to.deep.equal([]);
  });
});
