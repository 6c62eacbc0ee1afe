import { expect } from 'chai';
import { archiveOf } from '../../../../sim/devices/archive.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Machine } from '../../../../sim/world/machine.ts';
import type { World } from '../../../../sim/world/world.ts';
import { load } from '../../support/scenario-text.ts';

const SCENARIO = `
scenario: agents-paid
duration: 60s
include: [regions.yaml, models.yaml, machines.yaml]
clusters: { france: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 1 } } }
economy: { people: { late: 0% } }
agents:
  - { in: france, people: 1, rate: 30/min, steps: [lifeos/memory-retriever-v1], minTrust: community, time: 20s, until: 20s }
`;

describe('steps-counted', () => {
  it('accepts correct metering, and detects missing or extra charges for agent steps', () => {
    const violationsWith = (inject: (uses: Map<string, unknown>) => void): string[] => {
      const onStep = ({ nowUs }: World, { node }: Machine): void => {
        if (nowUs >= 40_000_000) for (const uses of archiveOf(node)?.uses.values() ?? []) inject(uses);
      };
      const { checker } = simulate(load(SCENARIO), { watchers: [{ onStep }] });
      const { checked, breaches } = checker.invariants.find(({ name }) => name === 'steps-counted')!;
      expect(checked).to.be.greaterThan(0);
      return breaches.map(({ what }) => what);
    };
    expect(violationsWith(() => {})).to.deep.equal([]);
    expect(violationsWith((uses) => uses.clear())[0]).to.match(
      /is charged for 0 steps, but their agents have run [1-9]/,
    );
    const double = (uses: Map<string, unknown>): void => {
      for (const use of [...uses.values()]) uses.set('once more', use && { ...use, id: 'once more' });
    };
    const [paid, done] = violationsWith(double)[0]!
      .match(/\d+(?= steps|$)/g)!
      .map(Number);
    expect(paid).to.equal(done! + 1);
  });
});
