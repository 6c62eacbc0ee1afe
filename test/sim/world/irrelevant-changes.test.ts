import { expect } from 'chai';
import fc from 'fast-check';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { Json } from '../../live/support/pilot.ts';
import { itWithCases } from '../../support/property.ts';
import { testSeed } from '../../support/seeds.ts';

const MODEL = 'lifeos/memory-retriever-v1';
const NEGLIGIBLE = '0.0001%';
/** The mean service time of the Azure conversation demand on a `helper`. */
const SERVICE_SECONDS = 1.17;

const clusters = fc.record({
  seed: fc.integer({ min: 1, max: 1_000_000 }),
  helpers: fc.integer({ min: 2, max: 4 }),
  load: fc.constantFrom(0.5, 1.25, 1.5, 2),
  deadline: fc.constantFrom('2s', '3s', '5s'),
  hasCrash: fc.boolean(),
});

function writeScenario({ seed, helpers, load, deadline, hasCrash }: Json): Json {
  const rate = `${Math.round((load * helpers * 2 * 60) / SERVICE_SECONDS)}/min`;
  return {
    scenario: 'generated',
    about: 'One cluster between half and twice its capacity.',
    seed,
    duration: '80s',
    include: ['regions.yaml', 'models.yaml', 'machines.yaml', 'llm-demand.yaml'],
    clusters: { france: { region: 'eu/fr', nodes: { gateway: 1, index: 1, helper: { count: helpers } } } },
    users: [
      {
        in: 'france',
        people: 50,
        rate,
        deadline,
        demand: 'azure-conversation-2023',
        asks: [{ model: MODEL }],
      },
    ],
    faults: hasCrash ? [{ at: '30s', for: '15s', crash: 'france/helper-1' }] : [],
  };
}

const CHANGES: Record<string, (scenario: Json) => unknown> = {
  'an unused model': (scenario) =>
    (scenario.models = { 'a/unused': { memory: '1GB', reads: 10, writes: 1 } }),
  'an unused template': (scenario) =>
    (scenario.templates = { unused: { types: ['compute'], gpuMemory: '8GB' } }),
  'unused accelerator profiles': (scenario) => scenario.include.push('gpus.yaml'),
  'an idle node with an accelerator profile': (scenario) => {
    scenario.include.push('gpus.yaml');
    scenario.clusters.france.nodes.a100 = 1;
  },
  "users' keys set to their defaults": ({ users: [users] }) =>
    Object.assign(users, {
      from: '10s',
      streamed: '0%',
      cancelled: '0%',
      invalid: '0%',
      demandModel: 'sampled',
    }),
  "nodes' keys set to their defaults": (scenario) =>
    Object.assign(scenario.clusters.france.nodes.helper, { queue: 16, speed: '100%', bandwidth: '1Gb/s' }),
  'parameters set to their defaults': (scenario) =>
    (scenario.parameters = { working: '1s', silence: '3s', retries: 2 }),
  'a negligible share of invalid requests': ({ users: [users] }) => (users.invalid = NEGLIGIBLE),
  'a negligible share of streamed requests': ({ users: [users] }) => (users.streamed = NEGLIGIBLE),
  'a negligible share of cancelled requests': ({ users: [users] }) => (users.cancelled = NEGLIGIBLE),
};

function outcomesOf(written: Json): string[] {
  const scenario = loadScenarioText(JSON.stringify(written), 'generated.yaml');
  return simulate(scenario, { checks: 'guarantees' }).world.users.requests.map(
    ({ code }) => ERROR_CODES[code],
  );
}

describe('the shares of request outcomes', () => {
  Object.entries(CHANGES).forEach(([name, change], i) =>
    itWithCases(`stay within sampling noise after adding ${name}`, 16, (cases) => {
      const property = fc.property(clusters, (cluster) => {
        const written = writeScenario(cluster);
        const plain = outcomesOf(written);
        change(written);
        const changed = outcomesOf(written);
        expect(changed.length).to.equal(plain.length).and.to.be.above(50);
        for (const outcome of new Set([...plain, ...changed])) {
          const [left, right] = [plain, changed].map(
            (all) => all.filter((one) => one === outcome).length / all.length,
          );
          const pooled = (left + right) / 2;
          const standardError = Math.sqrt((2 * pooled * (1 - pooled)) / plain.length);
          expect(right, outcome).to.be.closeTo(left, 3 * standardError);
        }
      });
      fc.assert(property, { seed: testSeed(i + 1), numRuns: cases, endOnFailure: true });
    }),
  );
});
