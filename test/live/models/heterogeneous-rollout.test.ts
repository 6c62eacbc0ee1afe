import { expect } from 'chai';
import { EXPERIMENTAL } from '../../../core/trust/attestation.ts';
import type { ResolvedNode } from '../../../sim/scenario/resolved.ts';
import {
  versionDescription,
  MODEL,
  ModelCluster,
  modelClusterNode,
  writeModel,
  writeWrongModel,
} from '../support/model-cluster.ts';
import { ask, pilotNode, sleep, until } from '../support/pilot.ts';
import { describeLong } from '../../support/long.ts';

const QUESTION = { model: MODEL, text: 'Where does the water go?', minTrust: 'experimental' };

function runner(name: string, changes: Partial<ResolvedNode> = {}, region = 'eu/fr'): ResolvedNode {
  return { ...modelClusterNode(name, region), wantedModels: [MODEL], ...changes };
}

/** As in scenarios/unlike-machines.yaml. Only the first version fits into `tiny`. */
const NODES = [
  pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
  modelClusterNode('france/mirror'),
  runner('france/tiny', { compute: { gpuMemoryBytes: 2e9, supportedModels: [] } }),
  runner('france/neighbour', { claimedTrust: EXPERIMENTAL, attestedTrust: EXPERIMENTAL }),
  runner('france/compute'),
  runner('germany/all', { types: ['gateway', 'index', 'bridge', 'compute'] }, 'eu/de'),
];
const RUNNERS = ['tiny', 'neighbour', 'compute', 'all'];

describeLong('a rollout among live nodes that differ in memory, trust and roles', function () {
  this.timeout(180_000);
  let town: ModelCluster;
  let pointer: { sequence: number; id: string } | null = null;
  let isAsking = true;
  let asking: Promise<unknown> = Promise.resolve();

  const nodeOf = (name: string) => town.node(name).live.driver.node;
  const currentAt = (name: string) => nodeOf(name).models!.currents.get(MODEL);
  const rankOf = (name: string): number => nodeOf(name).pure.rank(nodeOf(name).self);
  /** Returns the French node that runs the trial. Ranks depend on the keys, which are random in each run. */
  const first = (): string => (rankOf('neighbour') < rankOf('compute') ? 'neighbour' : 'compute');

  async function publish(version: number, write: (path: string) => void): Promise<string> {
    const path = town.path(`${version}.onnx`);
    write(path);
    const description = versionDescription(version, { requiredMemoryBytes: version === 1 ? 1e9 : 2e9 });
    const { id } = await town.publish('mirror', path, description, pointer);
    pointer = { sequence: version, id };
    return id;
  }

  /** Returns the nodes that try the version before `isOver` returns true. */
  async function trialsOf(id: string, isOver: () => boolean): Promise<string[]> {
    const tried = new Set<string>();
    const look = (): boolean => {
      for (const name of RUNNERS) if (currentAt(name)?.id === id && currentAt(name)!.isTrial) tried.add(name);
      return isOver();
    };
    expect(await until(look, 60_000), `tried by ${[...tried].join()}`).to.equal(true);
    return [...tried];
  }

  const runs = (name: string, id: string): boolean =>
    currentAt(name)?.id === id && !currentAt(name)!.isTrial && town.isWhole(name);

  before(async () => {
    town = await ModelCluster.open(NODES, [['france', 'germany']]);
    const id = await publish(1, (path) => writeModel(path, 3e6, 1));
    expect(await until(() => RUNNERS.every((name) => runs(name, id)), 60_000)).to.equal(true);
    asking = Promise.all(
      ['front', 'all'].map(async (name) => {
        while (isAsking) {
          await ask(town.node(name).url, QUESTION);
          await sleep(20);
        }
      }),
    );
  });

  after(async () => {
    isAsking = false;
    await asking;
    await town.close();
  });

  it('R7.2-1: one node per cluster tries a good version, and nodes with enough memory then adopt it', async () => {
    const id = await publish(2, (path) => writeModel(path, 3e6, 2));
    const isOver = (): boolean => ['neighbour', 'compute', 'all'].every((name) => runs(name, id));
    expect(await trialsOf(id, isOver)).to.have.members([first(), 'all']);
    expect([await town.versionAt('tiny'), await town.versionAt('mirror')]).to.deep.equal([1, 0]);
  });

  it('R7.2-1: a version with invalid output reaches only the trial nodes', async () => {
    const good = pointer!.id;
    const id = await publish(3, writeWrongModel);
    const isOver = (): boolean =>
      ['neighbour', 'compute', 'all'].every(
        (name) => nodeOf(name).models!.registry.verdicts.get(id)?.isGood === false && runs(name, good),
      );
    expect(await trialsOf(id, isOver)).to.have.members([first(), 'all']);
  });
});
