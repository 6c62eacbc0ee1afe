import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ExtensionError, loadExtensions, loadScenarioText, simulate } from '../../../sim/index.ts';
import { measure } from '../../../sim/study/measures.ts';
import { storedRunOf } from '../../../sim/study/stored-run.ts';
import { RunRecord } from '../../../sim/tables/record.ts';
import { PartitionedWorld } from '../../../sim/world/partition.ts';
import { World } from '../../../sim/world/world.ts';
import { useFolders } from './support.ts';

const GUIDE = readFileSync(new URL('../../../docs/guides/policies.md', import.meta.url), 'utf8');
const block = (language: string) => new RegExp(`\`\`\`${language}\\n([^]*?)\`\`\``).exec(GUIDE)![1];
const BASE = block('yaml').replace('3min', '130s');
const AT_HOME = BASE.replace('regions: [eu]', 'regions: home');
const S = 1_000_000;

describe('routing, retry and scaling policies', function () {
  this.timeout(120_000);
  const { write, define } = useFolders();
  /** Without a body, it loads the guide's extension. */
  const load = async (text: string, body?: string) =>
    loadScenarioText(text, 't.yaml', {
      extensions: await (body === undefined ? loadExtensions(write({ 'p.ts': block('ts') })) : define(body)),
    });
  const run = async (text: string, body?: string) => {
    const simulation = simulate(await load(text, body));
    const summary = simulation.summary();
    expect(summary.reasons).to.deep.equal([]);
    return { summary, world: simulation.world, requests: simulation.world.users.requests };
  };

  it("the guide's commands compare a policy with the baseline", () => {
    const away = BASE.replace('baseline', 'away').replace('least-work', 'away-at-peak');
    const cwd = dirname(write({ 'policies.ts': block('ts'), 'baseline.yaml': BASE, 'away.yaml': away }));
    const cli = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
    for (const line of block('sh').replaceAll('\\\n', '').trim().split('\n')) {
      const words = line.replace('1..10', '1..2 --jobs 1').split(/\s+/).slice(2);
      const report = execFileSync(process.execPath, [cli, ...words], {
        cwd,
        encoding: 'utf8',
        stdio: 'pipe',
      });
      expect(report, line).to.contain('±');
    }
  });

  it('a cluster policy sends work away from an idle home while a series is high', async () => {
    const { requests } = await run(BASE.replace('least-work', 'away-at-peak').replace('1/s', '20/min'));
    const servers = (from: number, until: number) => [
      ...new Set(
        requests
          .filter(({ askedUs }) => askedUs > from * S && askedUs < until * S)
          .map(({ answer }) => answer?.cluster),
      ),
    ];
    expect([servers(0, 59), servers(60, 130)]).to.deep.equal([['paris'], ['berlin']]);
  });

  it('a run warns if a routing policy reads a maxTokens that no scenario key sets', async () => {
    const warningsOf = async (hook: string, users = '') => {
      const text = BASE.replace('least-work', 'mine')
        .replace('130s', '60s')
        .replace('rate:', `${users}rate:`);
      const record = new RunRecord(
        await load(text, `routingPolicies: { mine: { ${hook} } }`),
        '0'.repeat(64),
      );
      expect(record.summary.requests.ok).to.be.above(0);
      expect(storedRunOf(record).warnings).to.include.deep.members([...(record.summary.typedWarnings ?? [])]);
      return record.summary.warnings?.join();
    };
    const reads = 'choose: ({ candidates, maxTokens }) => candidates[maxTokens % candidates.length]';
    expect(await warningsOf(reads)).to.match(/"mine".*users\.maxTokens/);
    expect(await warningsOf('chooseCluster: (view) => view.clusters[view.maxTokens]')).to.contain('"mine"');
    expect(await warningsOf(reads, 'maxTokens: 0\n    ')).to.equal(undefined);
    expect(await warningsOf('choose: ({ candidates }) => candidates[0]')).to.equal(undefined);
  });

  it('a request returns home if the chosen cluster has no trusted node', async () => {
    const text = BASE.replace('least-work', '{ name: away-at-peak, above: 0 }')
      .replace('gpu: 2', 'gpu: { trust: peer }')
      .replace('[eu]', '[eu], minTrust: verified');
    const { requests } = await run(text);
    expect([...new Set(requests.map(({ answer }) => answer?.cluster))]).to.deep.equal(['paris']);
  });

  it('a node policy sees the session and the prefix hashes of a trace', async () => {
    const rows = [3, 1, 2, 2].map((hash, i) =>
      JSON.stringify({
        timestamp: 5_000 * i,
        input_length: 1_000,
        output_length: 9,
        session: 'a',
        hash_ids: [0, hash],
      }),
    );
    const text = JSON.stringify(rows.join('\n'));
    const { world, requests } = await run(
      BASE.replace('least-work', 'x')
        .replace('initial: 2', 'initial: 3')
        .replace(
          /users:[^]*/,
          `traces: [{ text: ${text}, unit: ms, columns: { session: session, prefix: hash_ids }, in: paris, model: chat, retry: never }]`,
        ),
      `routingPolicies: { x: { choose({ candidates, prefix, session }, { state }) {
        if (session === null || session !== (state.session ??= session)) throw new Error('wrong session');
        state.seen = [...new Set([...(state.seen ?? []), prefix[1]])];
        return candidates.find(({ node }) => node.endsWith(state.seen.indexOf(prefix[1]) + 1));
      } } }`,
    );
    expect(requests.map(({ answer }) => world.identities.names[answer!.servedBy].at(-1)).join()).to.equal(
      '1,2,3,3',
    );
    expect(world.retries.isUsed).to.equal(true);
  });

  it('a client retries after the chosen delay, and the metrics count its request once', async () => {
    const text = `${AT_HOME}faults: [{ at: 30s, for: 12s, crash: paris/gpu }]`;
    const before = (await run(text)).summary;
    const { summary, requests } = await run(
      text.replace('never', 'x'),
      'retryPolicies: { x: { retry: ({ attempt }) => 4 * attempt } }',
    );
    const seconds = requests.filter(({ retries }) => retries === 1);
    expect(seconds).to.have.length.above(3);
    for (const { askedUs, first, outputTokens } of seconds)
      expect([askedUs, outputTokens]).to.deep.equal([first!.endedUs + 4 * S, first!.outputTokens]);
    expect(before.retries!.failed).to.equal(before.requests.total - before.requests.ok);
    expect(measure(summary)).to.include({
      'user requests': before.requests.total,
      'attempts per request': requests.length / before.requests.total,
      'eventually answered, %': 100,
    });
    expect(summary.retries!.latencyMs.p99).to.be.above(12_000);
  });

  it('a node serves only after its start-up delay, and finishes its jobs before it stops', async () => {
    const { world, requests, summary } = await run(
      AT_HOME.replace('fixed, initial: 2', 'x, initial: 1')
        .replace('slots: 2', 'slots: 30')
        .replace('writes: 250', 'writes: 50'),
      'scalingPolicies: { x: { scale: ({ nodes }, { time }) => (time < 60 ? 2 : [nodes[0]]) } }',
    );
    const second = requests.filter(
      ({ answer }) => world.identities.names[answer!.servedBy] === 'paris/gpu-2',
    );
    const lastUs = Math.max(...second.map(({ endedUs }) => endedUs));
    expect(second[0].askedUs).to.be.within(30 * S, 40 * S);
    expect(second.at(-1)!.askedUs).to.be.below(60 * S);
    expect(lastUs).to.be.above(61 * S);
    // Three nodes run throughout, and one from the first decision until it has drained.
    expect(measure(summary)['GPU hours']! * 3_600).to.be.closeTo(3 * 130 + lastUs / S - 10, 1.5);
  });

  it('a spare replaces a crashed node, and a restart fault leaves a stopped node off', async () => {
    const { world } = await run(
      `${BASE.replace('initial: 2', 'initial: 1')}faults: [{ at: 15s, crash: paris/gpu-1 }, { at: 125s, restart: paris/gpu-3 }]`,
    );
    const gpus = world.machines.filter(({ spec }) => spec.name.startsWith('paris/gpu'));
    expect(gpus.map(({ isUp }) => isUp)).to.deep.equal([false, true, false]);
  });

  it('state is fresh in each run, copied by checkpoints and independent of partitioning', async () => {
    const scenario = await load(
      BASE.replace(/least-work|fixed|never/g, 'x').replace(
        '1/s',
        '2/s\n    deadline: 1s\n    demandModel: x',
      ),
      `routingPolicies: { x: {
        choose: (v, { state, time }) => v.candidates[(state.n = (state.n ?? 0) + Math.floor(time)) % v.candidates.length],
        chooseCluster: (v, { state }) => v.clusters[(state.seen ??= new Set()).add(v.contextTokens).size % v.clusters.length] } },
      demandModels: { x: { gap: (v, { state }) => (state.gap = (state.gap ?? 0) + 0.02) } },
      retryPolicies: { x: { retry: (v, { state }) => (v.attempt > 2 ? null : (state.n = (state.n ?? 0) + 0.1)) } },
      scalingPolicies: { x: { scale: (v, { state, random }) => (state.n = (state.n ?? 0) + random.below(3)) % 4 } }`,
    );
    const finish = (world: World | PartitionedWorld) => {
      world.run(scenario.durationUs);
      return world.digest();
    };
    const worlds = [new World(scenario), new World(scenario, null, true)];
    const parts = new PartitionedWorld(scenario, [0, 1]);
    for (const world of [...worlds, parts]) world.start();
    for (const world of worlds) world.run(45 * S);
    const checkpoints = worlds.map((world) => world.checkpoint());
    const digests = [...worlds, parts].map(finish);
    for (const checkpoint of [...checkpoints, checkpoints[0]])
      digests.push(finish(World.restore(checkpoint)));
    expect(digests).to.deep.equal(digests.map(() => digests[0]));
    expect(worlds[0].retries.sent).to.be.above(10);
  });

  for (const [usual, body, reason] of [
    [
      'least-work',
      'routingPolicies: { x: { chooseCluster: (v) => ({ ...v.clusters[0] }) } }',
      /objects in "clusters"/,
    ],
    ['never', 'retryPolicies: { x: { retry: () => -1 } }', /or null to give up/],
    ['fixed', 'scalingPolicies: { x: { scale: () => 1.5 } }', /a whole number of nodes/],
    [
      'fixed',
      'scalingPolicies: { x: { scale: (v, c) => c.series("cost") } }',
      /no series "cost".* has price/,
    ],
  ] as const)
    it(`a mistake stops the run with its cause: ${body}`, async () => {
      const scenario = await load(`${BASE.replace(usual, 'x')}    deadline: 1s`, body);
      expect(() => simulate(scenario)).to.throw(ExtensionError, reason);
    });

  it('a scenario is refused if it has too few nodes to scale', () => {
    expect(() => loadScenarioText(BASE.replace('initial: 2', 'initial: 4'), 't.yaml')).to.throw(/at most 3/);
    expect(() => loadScenarioText(BASE.replace('[compute]', '[compute, index]'), 't.yaml')).to.throw(
      /no node to scale/,
    );
  });
});
