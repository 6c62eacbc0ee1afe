import { expect } from 'chai';
import { DRAWN_KINDS } from '../../../sim/generators/independent.ts';
import { drawFaultSchedule } from '../../../sim/generators/fault-schedule.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { smallScenarioWith, load, problemsOf, SMALL } from '../support/scenario-text.ts';

const PLANNED = 'faults:\n  - at: 1min\n    for: 20s\n    cut: { between: [france, us-east] }\n';

/** Returns SMALL with a swarm section, and with `planned` in place of its faults. */
const withSwarm = (swarm: string, planned = ''): string =>
  smallScenarioWith(PLANNED, `${planned}swarm: ${swarm}\n`);
const reported = (swarm: string): string[] =>
  problemsOf(withSwarm(swarm)).map(({ found, expected, hint }) => `${found}: ${expected} ${hint}`.trim());

describe('a swarm', () => {
  const SEEDS = Array.from({ length: 40 }, (_, i) => i + 1);
  const schedulesOf = (text: string, loadedWith = 1) => {
    const scenario = loadScenarioText(text, 's.yaml', { seed: loadedWith });
    return SEEDS.map((seed) => drawFaultSchedule(scenario, seed));
  };

  it('leaves fuzz schedules unchanged if it is empty, whichever seed loaded it', () => {
    for (const seed of [1, 2])
      expect(schedulesOf(withSwarm('{}', PLANNED), seed)).to.deep.equal(schedulesOf(SMALL));
  });

  it('restricts fuzz schedules only by the bounds that it names', () => {
    const honest = schedulesOf(withSwarm('{ malice: 0 }'));
    expect(honest.flatMap(({ malice: adversaries }) => adversaries)).to.deep.equal([]);
    expect(Math.max(...honest.map(({ faults }) => faults.length))).to.be.above(10);

    const bounded = schedulesOf(
      withSwarm('{ kinds: [cut, pause], most: 3, from: 30s, until: 90s, orders: 2 }'),
    );
    expect(bounded.flatMap(({ malice: adversaries }) => adversaries.map(({ as }) => as))).to.include(
      'document-forger',
    );
    expect(Math.max(...bounded.map(({ faults }) => faults.length))).to.equal(3);
    expect(Math.max(...bounded.map(({ orders }) => orders!.length))).to.equal(2);
    for (const fault of bounded.flatMap(({ faults }) => faults)) {
      expect(fault.kind).to.be.oneOf(['cut', 'pause']);
      expect(fault.atUs).to.be.at.least(30e6);
      expect(fault).to.have.property('untilUs').at.most(90e6);
    }
  });

  it('stays within its bounds', () => {
    const text = withSwarm('{ kinds: [cut, pause], most: 4, from: 30s, until: 90s, malice: 0 }');
    const kinds = new Set<string>();
    for (let seed = 1; seed <= 40; seed++) {
      const { faults, malice: adversaries } = loadScenarioText(text, 's.yaml', { seed });
      expect(adversaries).to.equal(undefined);
      expect(faults.length).to.be.at.most(4);
      for (const fault of faults) {
        kinds.add(fault.kind);
        expect(fault.atUs).to.be.within(30e6, 90e6);
        if ('untilUs' in fault) expect(fault.untilUs).to.be.within(fault.atUs + 1, 90e6);
      }
    }
    expect([...kinds].toSorted((a, b) => (a < b ? -1 : 1))).to.deep.equal(['cut', 'pause']);
  });

  it('adds to the planned faults, and varies by seed', () => {
    const text = withSwarm('{ most: 100 }', PLANNED);
    const hashes = [1, 2, 3].map((seed) => {
      const scenario = loadScenarioText(text, 's.yaml', { seed });
      const [planned] = load(SMALL).faults;
      expect(scenario.faults).to.deep.include(planned);
      const times = scenario.faults.map(({ atUs }) => atUs);
      expect(times).to.deep.equal(times.toSorted((left, right) => left - right));
      return hashScenario(scenario);
    });
    expect(new Set(hashes).size).to.equal(3);
  });

  it('gives the same digest as the equivalent planned faults', () => {
    const drawn = load(withSwarm('{ malice: 0 }'));
    const explicit = { ...load(smallScenarioWith(PLANNED, '')), faults: drawn.faults, orders: drawn.orders! };
    expect(simulate(drawn).world.digest()).to.equal(simulate(explicit).world.digest());
  });

  it('accepts kinds: all, and has default limits and times', () => {
    expect(load(withSwarm('{ kinds: all }')).swarm!.kinds).to.deep.equal(DRAWN_KINDS);
    expect(load(withSwarm('{}')).swarm).to.include({ most: 10, fromUs: 12e6, untilUs: 72e6, malice: 1 });
    expect(load(withSwarm('{ from: 100s }')).swarm).to.include({ fromUs: 100e6, untilUs: 120e6 });
  });

  it('reports invalid settings', () => {
    expect(reported('{ kinds: [cut, crsh] }')[0]).to.match(
      /^kinds has "crsh": one of .*did you mean "crash"\?$/,
    );
    expect(reported('{ kind: all }')[0]).to.match(/^unknown key "kind": .*did you mean "kinds"\?$/);
    expect(reported('{ until: 1h }')).to.deep.equal([
      'this lasts until 1h, and the scenario ends at 2min: a time before the end',
    ]);
    expect(reported('{ from: 90s, until: 30s }')).to.deep.equal([
      'this ends before it begins: "from" before "until"',
    ]);
    expect(reported('{ most: 1000 }')[0]).to.match(/^most is 1000: a whole number from 0 to 100/);
  });
});
