import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import fc from 'fast-check';
import { applyStorm } from '../../../../sim/fuzz/property/apply-schedule.ts';
import { arbitraries } from '../../../../sim/fuzz/property/arbitraries.ts';
import { checkProperty, type CheckOptions } from '../../../../sim/fuzz/property/property.ts';
import type { Property } from '../../../../sim/fuzz/property/trial.ts';
import { drawFaultSchedule, underSchedule } from '../../../../sim/generators/fault-schedule.ts';
import { loadScenario, loadScenarioText } from '../../../../sim/run/load.ts';
import type { ResolvedScenario } from '../../../../sim/scenario/resolved.ts';

const TOWN = `
scenario: town
duration: 50s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  lyon: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 3 } }
users:
  - { in: lyon, people: 2, rate: 30/min, deadline: 10s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }
`;
const LATE_PAUSE = 'faults: [{ at: 40s, for: 2s, pause: lyon/helper-1 }]';

const town = (more = ''): ResolvedScenario => loadScenarioText(TOWN + more, 'town.yaml');
const tokenIn = (message: string): string => /replay: '(.*)'/.exec(message)![1];
const scheduleIn = (message: string): unknown[] =>
  (message.match(/^ {2}\{.*/gm) ?? []).map((line) => JSON.parse(line));
const hasNoFaults: Property = ({ world }) => world.scenario.faults.length === 0;

function messageOf(...args: Parameters<typeof checkProperty>): string {
  try {
    checkProperty(...args);
  } catch (error) {
    return (error as Error).message;
  }
  return expect.fail('the property held');
}

/** Returns the scenarios that `checkProperty` simulates. */
function runsOf(scenario: ResolvedScenario, options: CheckOptions): ResolvedScenario[] {
  const runs: ResolvedScenario[] = [];
  checkProperty(scenario, ({ world }) => void runs.push(world.scenario), { runs: 3, ...options });
  return runs;
}

describe('checkProperty', function () {
  this.timeout(120_000);

  it('stops searching and shrinking at the time limit', async () => {
    const options = { minutes: 1e-9, kinds: ['crash' as const] };
    expect(runsOf(town(), options)).to.have.length(1);
    expect(String(await once(process, 'warning'))).to.include('time limit after 1 of 3 runs');
    expect(messageOf(town(), () => false, options)).to.include(
      'after 0 shrinking steps, stopped at the time limit',
    );
    expect(messageOf(town(), () => true, { minutes: 0 })).to.include('minutes must be a positive number');
  });

  it('adds adversaries to the given kinds of fault only on request', () => {
    const adversariesOf = (more: string, options: CheckOptions = {}) =>
      runsOf(town(more), { kinds: ['duplicate'], ...options }).flatMap(
        ({ malice: adversaries }) => adversaries!,
      );
    expect(adversariesOf('')).to.deep.equal([]);
    expect(adversariesOf('', { adversaries: 1 })).not.to.deep.equal([]);
    expect(adversariesOf('swarm: { malice: 1 }')).not.to.deep.equal([]);
  });

  it("runs the scenario's own faults and adversaries as written, unless scripted is false", () => {
    const scenario = town(
      `${LATE_PAUSE}\nmalice: [{ node: lyon/index-1, as: equivocating-index, exempt: true }]`,
    );
    for (const { faults, malice: adversaries } of runsOf(scenario, {})) {
      expect(faults).to.deep.include(scenario.faults[0]);
      expect(adversaries).to.deep.equal(scenario.malice);
    }
    expect(runsOf(scenario, { runs: 1, kinds: [], scripted: false })[0]).to.deep.include({
      faults: [],
      malice: [],
    });
  });

  it('prints a crash as permanent if the recovery phase made it so', () => {
    const allUp: Property = (_, { nodes }) => nodes.every(({ isUp }) => isUp);
    const scenario = town('calm: { at: 20s, within: 30s }');
    const message = messageOf(scenario, allUp, { kinds: ['crash'] });
    expect(message).to.match(/"crash".*"untilUs":null[^]*is permanent\nrecovery starts at 20/);
    expect(scheduleIn(message)).to.deep.equal(runsOf(scenario, { replay: tokenIn(message) })[0].faults);
  });

  it('adds a recovery phase unless recovery is false', () => {
    const scenario = town(LATE_PAUSE.replace('40s', '5s'));
    expect(runsOf(scenario, { runs: 1 })[0]).to.have.property('calm');
    expect(runsOf(scenario, { runs: 1, recovery: false })[0]).not.to.have.property('calm');
  });

  for (const [name, require] of [
    ['is skipped', (holds: boolean) => fc.pre(holds)],
    ['fails another assertion', (holds: boolean) => expect(holds).to.equal(true)],
  ] as const)
    it(`does not shrink to a run that ${name}`, () => {
      const property: Property = ({ world: { scenario } }) => {
        require(scenario.faults.length > 0);
        expect(scenario.faults, 'restarts').to.have.length(0);
      };
      const message = messageOf(town(), property, { kinds: ['restart'] });
      expect(message).to.match(/restarts: expected .* but got 1\n.* after [1-9]/);
      expect(scheduleIn(message)).to.have.length(1);
    });

  it('fails if the precondition skips every run', () => {
    const global = fc.readConfigureGlobal();
    fc.configureGlobal({ ...global, maxSkipsPerRun: 1 });
    try {
      expect(messageOf(town(), () => fc.pre(false), { runs: 1 })).to.contain('only 0 of 1 runs');
    } finally {
      fc.configureGlobal(global);
    }
  });

  for (const generators of ['faults', 'fuzz'] as const)
    it(`replays the shrunk run from the message alone, with the ${generators} generators`, () => {
      let runs = 0;
      const property: Property = ({ world }) => {
        runs++;
        expect(world.scenario.faults, world.digest()).to.have.length(0);
      };
      const message = messageOf(town(), property, { generators, kinds: ['restart'], seed: 7 });
      const replay = tokenIn(message);
      runs = 0;
      const again = messageOf(town(), property, { replay });
      expect(again.split('\n').toSpliced(1, 1)).to.deep.equal(message.split('\n').toSpliced(1, 1));
      expect(runs).to.equal(1);
      expect(messageOf(town(), property, { replay: replay.slice(0, -4) })).to.contain('token is invalid');
      expect(messageOf({ ...town(), name: 'city' }, property, { replay })).to.contain('town, not city');
      const renamed = loadScenarioText(TOWN.replaceAll('lyon', 'nice'), 'town.yaml');
      expect(messageOf(renamed, property, { replay })).to.contain('no longer has lyon/');
      expect(messageOf(town(), () => fc.pre(false), { replay })).to.contain('nothing was checked');
    });

  it('runs the final audit only with failOn', () => {
    const countAudited = (options: object): number => {
      let audited = 0;
      checkProperty(town(), ({ world }) => void (audited += world.finalAudit.models.length), {
        runs: 4,
        adversaries: 0,
        ...options,
      });
      return audited;
    };
    expect(countAudited({})).to.equal(0);
    expect(countAudited({ failOn: 'guarantees' })).to.be.above(0);
  });

  it('fails on a built-in guarantee only with failOn, which a replay remembers', () => {
    const canary = loadScenario(join(import.meta.dirname, '../../../../scenarios/canary.yaml'));
    const options = { runs: 1, kinds: [] };
    checkProperty(canary, (simulation) => simulation.verdict().verdict === 'violated', options);
    const message = messageOf(canary, undefined, { ...options, failOn: 'guarantees' });
    expect(messageOf(canary, undefined, { replay: tokenIn(message) })).to.contain(message.split('\n')[0]);
    checkProperty(town(), undefined, { runs: 1, failOn: 'all' });
  });

  it('passes the documented view of each request to the property', () => {
    const property: Property = ({ world }, { requests }) => {
      expect(requests).to.have.length(world.users.requests.length);
      expect(requests[0]).to.include({ id: 'r1', cluster: 'lyon', outcome: 'OK' });
    };
    checkProperty(town(), property, { runs: 1, kinds: [] });
  });

  it("saves the scenario's own faults, and says that run ignores the property", () => {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-property-'));
    try {
      const out = join(folder, 'found.yaml');
      expect(messageOf(town(LATE_PAUSE), hasNoFaults, { out })).to.match(
        /ignores your property.*found\.yaml$/,
      );
      expect(loadScenario(out).faults).to.deep.equal(town(LATE_PAUSE).faults);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('reports options that cannot take effect', () => {
    for (const [options, text] of [
      [{ generators: 'all' }, 'generators must be'],
      [{ failOn: true }, 'failOn must be'],
      [{ adversaries: -1 }, 'adversaries must be'],
      [{ generators: 'fuzz', scripted: true }, 'omit scripted'],
      [{ recovery: false }, 'omit recovery'],
      [{ failsOn: 'all' }, 'unknown option failsOn'],
    ] as const)
      expect(
        messageOf(town('calm: { at: 20s, within: 30s }'), undefined, options as CheckOptions),
      ).to.contain(text);
  });
});

describe('arbitraries.fuzzStorms', function () {
  this.timeout(120_000);

  it('yields the runs of watershed fuzz, as plain JSON', () => {
    const scenario = town(LATE_PAUSE);
    for (const schedule of fc.sample(arbitraries.fuzzStorms(scenario), { seed: 1, numRuns: 20 }))
      expect(applyStorm(scenario, JSON.parse(JSON.stringify(schedule)))).to.deep.equal(
        underSchedule({ ...scenario, seed: schedule.seed! }, drawFaultSchedule(scenario, schedule.seed!)),
      );
  });

  it('keeps to the given kinds of fault', () => {
    const schedules = fc.sample(arbitraries.fuzzStorms(town(), ['pause']), { seed: 1, numRuns: 20 });
    const used = schedules.flatMap(({ faults, malice: adversaries }) => [
      ...faults.map(({ kind }) => kind),
      ...adversaries,
    ]);
    expect([...new Set(used)]).to.deep.equal(['pause']);
  });

  it('shrinks under fast-check', () => {
    const property = fc.property(arbitraries.fuzzStorms(town()), ({ orders }) => orders!.length === 0);
    const [{ faults, orders }] = fc.check(property, { seed: 1 }).counterexample!;
    expect([faults.length, orders!.length]).to.deep.equal([0, 1]);
  });
});
