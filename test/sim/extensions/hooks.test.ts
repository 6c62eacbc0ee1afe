import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { compareObservers } from '../../../sim/run/compare-observers.ts';
import {
  checkProperty,
  compareRuns,
  ExtensionError,
  loadExtensions,
  loadScenario,
  loadScenarioText,
  simulate,
} from '../../../sim/index.ts';
import { measureRun } from '../../../sim/study/measures.ts';
import { EXAMPLES, TOWN, useFolders } from './support.ts';

const routed = (use: string) => TOWN.replace('    nodes:', `    routing: ${use}\n    nodes:`);
const demanding = (use: string) => `${TOWN}    demandModel: ${use}\n`;
const VOTE = readFileSync(join(EXAMPLES, 'vote.yaml'), 'utf8').replace(/\{ name: cautious.*?\}/, 'x');

describe('extensions in a run', () => {
  const { write, define } = useFolders();
  const load = async (body: string, text = TOWN) =>
    loadScenarioText(text, 't.yaml', { extensions: await define(body) });
  const run = async (body: string, text = TOWN) => simulate(await load(body, text));
  const busy = (text: string) => text.replace('40/min', '3/s');

  it('keep the digest if they make the built-in choices', async () => {
    const digestOf = (text: string) => simulate(loadScenarioText(busy(text), 't.yaml')).world.digest();
    const usual = digestOf(TOWN);
    expect(digestOf(routed('least-work'))).to.equal(usual);
    const same = await run(
      'demandModels: { x: { gap: (v) => v.usualGap, size: (v) => v } }',
      busy(demanding('x')),
    );
    expect(same.world.digest()).to.equal(usual);
    const honest = await run(`voterBehaviours: { x: { vote: (v) => (v.wants ? 'yes' : 'no') } }`, VOTE);
    const plain = simulate(loadScenarioText(VOTE.replace('behaviour: x', 'are: honest'), 't.yaml'));
    expect(honest.world.digest()).to.equal(plain.world.digest());
  });

  it('route to the chosen node, also with renumbered peers', async () => {
    const scenario = await load(
      `routingPolicies: { x: { parameters: { to: '' }, choose: ({ candidates }, { parameters }) =>
        candidates.find(({ node }) => node === parameters.to) ?? candidates[0] } }`,
      routed('{ name: x, to: town/compute-2 }').replace('slots: 2', 'slots: 20'),
    );
    const simulation = simulate(scenario);
    const { users, identities } = simulation.world;
    expect([
      ...new Set(users.requests.map(({ answer }) => identities.names[answer!.servedBy])),
    ]).to.deep.equal(['town/compute-2']);
    expect(simulation.verdict().verdict).to.equal('pass');
    expect(simulate(scenario, { isChecking: true }).world.digest()).to.equal(simulation.world.digest());
  });

  it('offer a routing policy only eligible nodes', async () => {
    const text = routed('x')
      .replace(
        '      compute:',
        '      shady: { types: [compute], gpuMemory: 16GB, models: [chat], trust: peer }\n      compute:',
      )
      .replace('model: chat }', 'model: chat, minTrust: verified }');
    const simulation = await run(
      `routingPolicies: { x: { choose: (v) => v.candidates.find((c) => c.node.includes('shady')) ?? v.candidates[0] } }`,
      text,
    );
    const { users, identities } = simulation.world;
    expect(users.requests).to.have.length.above(5);
    for (const { answer } of users.requests) expect(identities.names[answer!.servedBy]).to.contain('compute');
  });

  it('set the times and sizes of requests', async () => {
    const { world } = await run(
      `demandModels: { x: { parameters: { gap: 1 }, gap: (v, c) => (v.index < 3 ? c.parameters.gap : Infinity),
        size: (v) => ({ contextTokens: v.time, generatedTokens: v.index + 1 }) } }`,
      demanding('{ name: x, gap: 2 }'),
    );
    expect(
      world.users.requests.map(({ askedUs, want, outputTokens }) => [
        askedUs,
        want.contextTokens,
        outputTokens,
      ]),
    ).to.deep.equal([
      [12e6, 12, 1],
      [14e6, 14, 2],
      [16e6, 16, 3],
    ]);
  });

  it('decide whether and how operators vote', async () => {
    const simulation = await run(
      `voterBehaviours: { x: { takesPart: (v) => v.operator !== 1, vote: (v) => (v.operator === 2 ? 'abstain' : 'no') } }`,
      VOTE.replace('appeal: 0.5', 'for: [1, 2, 3, 4, 5]').replace(
        'ballot: 20s',
        'ballot: 20s\n  quorum: 80%',
      ),
    );
    // The abstention completes the quorum.
    expect(simulation.summary().decisions![0]).to.include({ outcome: 'passed', yes: 2, no: 1 });
  });

  it('report metrics with their denominators', async () => {
    const simulation = await run(
      `metrics: {
      ok: { unit: '%', measure: ({ requests, summary }) => ({ numerator: requests.filter((r) => r.outcome === 'OK').length, denominator: 2 * summary.requests.total }) },
      up: { parameters: { times: 1 }, measure: ({ nodes }, c) => c.parameters.times * nodes.filter((n) => n.isReady).length },
      wait: { unit: 's', measure: () => ({ numerator: 0, denominator: 0 }) } }`,
      `${TOWN}metrics: [{ name: up, times: 10 }]\n`,
    );
    const { length } = simulation.world.users.requests;
    const own = measureRun(simulation.summary()).slice(-3);
    expect(
      own.map(({ metric, value, denominator }) => [metric.name, metric.kind, value, denominator]),
    ).to.deep.equal([
      ['ok, %', 'proportion', 50, 2 * length],
      ['up', 'mean', 40, undefined],
      ['wait, s', 'mean', null, 0],
    ]);
  });

  it('check every request once and every second, with fresh state in each run', async () => {
    const scenario = await load(
      `invariants: {
        third: { onRequest: (r, { state }) => (state.n = (state.n ?? 0) + 1) !== 3 || 'the third' },
        'all-up': { statement: 'all nodes are up', onSecond: ({ nodes }) => nodes.every((n) => n.isUp) } }`,
      `${TOWN}faults: [{ at: 77500ms, crash: town/compute-1 }]\n`,
    );
    for (const simulation of [simulate(scenario), simulate(scenario)]) {
      const { invariants, reasons, verdict, requests } = simulation.summary();
      expect(verdict).to.equal('violated');
      expect(invariants['third']).to.include({ checked: requests.total, violated: 1 });
      expect(invariants['all-up']).to.include({ checked: 80, violated: 3 });
      expect(reasons[0]).to.match(/^third: request r\d+: the third/);
      expect(reasons[1]).to.contain('all-up: it is false that all nodes are up (at 78000000 µs');
    }
  });

  for (const [body, text, reason] of [
    [
      'invariants: { x: { onSecond({ time }) {\n if (time === 3) null.y; } } }',
      TOWN,
      /^extension mine\.ts: invariant "x" threw TypeError: .* at mine\.ts:3 \(seed 1, simulated time 3s\)$/,
    ],
    ['invariants: { x: { onSecond: () => Promise.reject(1) } }', TOWN, /returned a promise/],
    ['invariants: { x: { onSecond: () => 0 } }', TOWN, /returned 0; expected true, false/],
    ['invariants: { x: { onRequest(r) { r.outcome = "OK"; } } }', TOWN, /read only property/],
    ['metrics: { x: { measure: () => 0 / 0 } }', TOWN, /returned NaN; expected a finite number/],
    [
      'metrics: { x: { unit: "%", measure: () => ({ numerator: 3, denominator: 2 }) } }',
      TOWN,
      /numerator: 3, denominator: 2 \}; expected/,
    ],
    ['demandModels: { x: { gap: () => -1 } }', demanding('x'), /returned -1; expected a number of seconds/],
    [
      'demandModels: { x: { size: () => ({ contextTokens: 1 }) } }',
      demanding('x'),
      /expected \{ contextTokens, generatedTokens \}/,
    ],
    [
      'routingPolicies: { x: { choose: (v) => (v.candidates[0] = { node: "town/gateway-1" }) } }',
      routed('x'),
      /expected one of the objects in "candidates" \(seed 1, simulated time 1\d\.\d+s\)/,
    ],
    [
      'voterBehaviours: { x: { vote: () => true } }',
      VOTE,
      /returned true; expected one of "yes", "no", "abstain"/,
    ],
  ] as const)
    it(`are reported if they misbehave: ${body.replace('\n', '')}`, async () => {
      const scenario = await load(body, text);
      expect(() => simulate(scenario).summary()).to.throw(ExtensionError, reason);
    });

  it('are deterministic with `random`, and are caught with Math.random or global state', async () => {
    const gaps = (random: string) =>
      load(`demandModels: { x: { gap: (v, c) => 1 + ${random} } }`, demanding('x'));
    const seeded = await gaps('c.random.next()');
    expect(compareRuns(seeded).isEqual).to.equal(true);
    const firstUs = (seed: number) =>
      simulate({ ...seeded, seed }, { untilUs: 13e6 }).world.users.requests[0].askedUs;
    expect(firstUs(1)).not.to.equal(firstUs(2));
    expect(compareRuns(await gaps('Math.random()')).isEqual).to.equal(false);
    const counting = write({
      'a.ts':
        'export default { metrics: { x: { measure: () => (globalThis.calls = (globalThis.calls ?? 0) + 1) } } };',
    });
    const extensions = await loadExtensions(counting);
    expect(compareObservers(loadScenarioText(TOWN, 't.yaml', { extensions }))).to.match(
      /^metric "x": 1\n.*: 2$/,
    );
    expect(compareObservers(await load('metrics: { x: { measure: (v, c) => c.random.next() } }'))).to.equal(
      null,
    );
  });

  it('make checkProperty fail, and its saved scenario reproduces the violation', async () => {
    const extensions = await define(
      'invariants: { "all-up": { onSecond: ({ nodes }) => nodes.every((n) => n.isUp) } }',
    );
    const out = join(dirname(write({ empty: '' })), 'found/smallest.json');
    const scenario = loadScenarioText(TOWN, 't.yaml', { extensions });
    expect(() => checkProperty(scenario, () => true, { runs: 10, kinds: ['crash'], out })).to.throw(
      /fails under seed \d+: all-up: [^]*smallest\.json --extension \S+\/mine\.ts$/,
    );
    const smallest = loadScenario(out, { extensions });
    expect(smallest.faults).to.have.length(1);
    expect(simulate(smallest).verdict().reasons[0]).to.match(/^all-up: /);
  });
});
