import { expect } from 'chai';
import { parse, stringify } from 'yaml';
import { writeUnderSchedule } from '../../../sim/fuzz/shrinking/write-schedule.ts';
import { underSchedule } from '../../../sim/generators/fault-schedule.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { ask, scenarioOf } from '../support/profile-scenario.ts';

const HEAD = `
scenario: input
duration: 60s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml, gpus-8b.yaml, gpus-70b.yaml]
`;

function load(text: string): ResolvedScenario {
  return loadScenarioText(HEAD + text, 'input.yaml');
}

describe('another model on a profile', () => {
  const loadOn =
    (template: string, memory: string, more = '') =>
    () =>
      load(`
models: { mine: { memory: ${memory}, reads: 2000, writes: 20 } }
clusters: { site: { region: eu/fr, nodes: { gateway: 1, index: 1, ${template}: { models: [mine], ${more} } } } }`);
  const PAIRING = 'modelProfiles: { mine: llama3-8b-rtxpro6000 }';

  it('is refused with the command that writes its own, whether the profile is measured or estimated', () => {
    for (const template of ['rtxpro6000', 'h100x4'])
      expect(loadOn(template, '70GB')).to.throw(/not of mine[^]*watershed profile .* --model mine/);
  });

  it('may be paired with the profile only if it has the same size', () => {
    expect(loadOn('rtxpro6000', '16GB')).to.throw(PAIRING);
    expect(loadOn('rtxpro6000', '16GB', PAIRING)().notes!.join()).to.include('mine is assumed to be as fast');
    expect(loadOn('rtxpro6000', '70GB', PAIRING)).to.throw('not of mine');
  });
});

describe('a proposal that takes effect through boards', () => {
  const textOf = (change: string, fields = '', top = ''): string => `${top}
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, bridge: 1 } }
  germany:
    region: eu/de
    ${fields}
    operators: { count: 3 }
    nodes: { gateway: 1, index: 1, bridge: 2, helper: 2 }
    governance: { ballot: 5s, proposals: [{ at: 10s, by: 1, name: out, ${change}, for: [1, 2, 3] }] }
peerings: full-mesh`;
  const BRIDGE = 'nodes: { germany/bridge-1: false }';

  it('turns them on', () => {
    for (const change of [BRIDGE, 'nodes: { germany/helper-1: false }', 'remove: 3', 'threshold: 2'])
      expect(load(textOf(change)).hasBoards, change).to.equal(true);
    expect(load(textOf('parameters: { retries: 1 }')).hasBoards).to.equal(undefined);
  });

  it('lets the partner learn of the change of operators', () => {
    const termAtPartner = (untilUs: number): number => {
      const { replicas } = simulate(load(textOf('remove: 3')), { untilUs }).world.boards!;
      const { board } = replicas.find(({ machine }) => machine.spec.name === 'france/bridge-1')!;
      return [...board.partners.values()][0].sinceWallUs;
    };
    expect(termAtPartner(50e6)).to.be.above(termAtPartner(9e6));
  });

  it('gets a note with boards: false, which is refused for a bridge', () => {
    const without = load(textOf('remove: 3', '', 'boards: false'));
    expect(without.hasBoards).to.equal(undefined);
    expect(without.notes!.join()).to.include('without boards, the proposal out');
    expect(() => load(textOf(BRIDGE, '', 'boards: false'))).to.throw('expected "boards: true"');
  });

  it('is refused in a cluster that cannot have them', () => {
    const heartbeat = 'detector: heartbeat';
    expect(() => load(textOf('remove: 3', heartbeat))).to.throw('expected swim, or "boards: false"');
    expect(() => load(textOf(BRIDGE, heartbeat))).to.throw(/needs boards; expected swim$/m);
  });

  it('stays without them in the written form of a fault schedule that had none', () => {
    const text = textOf('remove: 3', '', 'boards: false');
    const plain = parse(HEAD + text.replace('boards: false', '')) as Record<string, unknown>;
    const scenario = load(text);
    const schedule = { faults: [], malice: [] };
    expect(underSchedule(scenario, schedule).hasBoards).to.equal(undefined);
    const written = stringify(writeUnderSchedule(plain, scenario, schedule), {
      aliasDuplicateObjects: false,
    });
    expect(loadScenarioText(written, 'written.yaml').hasBoards).to.equal(undefined);
  });
});

describe('a trace that does not fit into the run', () => {
  const replay =
    (lastS: number, duration: string, trace = {}, gpu = {}) =>
    () => {
      const text = `time,context_tokens,generated_tokens,session\n0,100,10,a\n${lastS},100,10,a\n`;
      return scenarioOf([], { duration, gpu, traces: [{ model: 'llm', text, ...trace }] });
    };

  it('is refused if only the default pauses drop rows, with two lines that fix it', () => {
    expect(replay(100, '100s')).to.throw(/set "duration: 151s" .* add "until: 60s"/);
    expect(replay(100, '151s')().notes!.join()).not.to.include('not replayed');
    expect(replay(100, '100s', { until: '60s' })().notes!.join()).to.include('1 of 2 rows is not replayed');
  });

  it('is an excerpt if the run is shorter than the trace', () => {
    expect(replay(1_000, '100s')().notes!.join()).to.include('1 of 2 rows is not replayed');
  });

  it('cannot be resampled with its sessions if a server caches prefixes', () => {
    const resampled = { resample: '5s', columns: { session: 'session' } };
    expect(replay(100, '151s', resampled)).not.to.throw();
    expect(replay(100, '151s', resampled, { prefixCache: 1_000 })).to.throw('would add hits');
  });
});

describe('an objective for the time per token', () => {
  it('is refused if it could never be missed', () => {
    const objective = { perToken: '1ms' };
    expect(() => scenarioOf([ask(10_000)], { objective })).to.throw('"streamed: 100%"');
    expect(() => scenarioOf([ask(10_000), ask(20_000, { streamed: '100%' })], { objective })).not.to.throw();
  });
});
