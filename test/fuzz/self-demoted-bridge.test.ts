import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { DEMOTED_BRIDGES } from '../../core/rulings/bridge-reports.ts';
import { REJECTED_TRUST } from '../../core/schema/outcomes.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { Simulation } from '../../sim/run/simulate.ts';
import { NOISE_BOOT } from '../../sim/adversaries/behaviour.ts';

// Seed 288 of pilot-three-clusters in 0.2.0. The forger's random message is scripted, because it changes with the protocol.
describe('crossings-tried', () => {
  it('allows a bridge to skip a Byzantine bridge that has reported itself as demoted', () => {
    const pilot = loadScenario(
      fileURLToPath(new URL('../../scenarios/pilot-three-clusters.yaml', import.meta.url)),
    );
    const simulation = new Simulation(
      {
        ...pilot,
        nodes: pilot.nodes.map((node) =>
          node.name === 'france/coordinator-1' ? { ...node, attestedTrust: 1 } : node,
        ),
        faults: [],
        malice: [
          {
            node: 'japan/coordinator-1',
            as: 'document-forger',
            fromUs: 0,
            untilUs: null,
            sharePpm: 1,
            region: '',
          },
        ],
        workloads: pilot.workloads.map((group) => ({
          ...group,
          asks: [
            {
              ...group.asks[0],
              model: 'watershed/hashed-ngrams-v1',
              minTrust: 3,
              allowedRegions: ['eu', 'asia-pac'],
            },
          ],
        })),
      },
      { untilUs: 30_000_000 },
    );
    const { world, checker } = simulation;
    while (world.nowUs < 10_000_000) simulation.advance();
    const [forger] = world.adversaries;
    const { self } = forger;
    const to = world.machines.findIndex(({ spec }) => spec.name === 'us-east/coordinator-1');
    const id = { origin: self, originBoot: NOISE_BOOT, n: 1, attempt: 1 };
    forger.send({ ...id, kind: DEMOTED_BRIDGES, from: self, to, body: { wallUs: 1, demoted: [self] } });
    while (!simulation.isDone) simulation.advance();

    const distrusted = world.users.requests.map(({ refused }) =>
      refused?.struck.filter(({ reason }) => reason === REJECTED_TRUST).map(({ cluster }) => cluster),
    );
    expect(distrusted).to.deep.include(['japan', 'france']);
    expect(checker.breaches()).to.deep.equal([]);
  });
});
