import { NodeModels } from '../../../live/node/model-sync.ts';
import { MODEL, testModelSync, type ModelStage } from '../../conformance/model-sync.ts';
import {
  versionDescription,
  ModelCluster,
  modelClusterNode,
  writeModel,
  writeWrongModel,
} from '../support/model-cluster.ts';
import { ask, pilotNode, sleep, until } from '../support/pilot.ts';
import { describeLong } from '../../support/long.ts';

const NAMES = ['first', 'second', 'third'] as const;

async function setUp(): Promise<ModelStage> {
  const town = await ModelCluster.open([
    pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
    ...NAMES.map((name) => modelClusterNode(`france/${name}`)),
  ]);
  const keptIn = ['eu/fr'];
  const pathOf = (version: number): string => town.path(`v${version}.onnx`);
  writeModel(pathOf(1), 3e6, 1);
  writeModel(pathOf(2), 3e6, 2);
  writeWrongModel(pathOf(3));
  const ids = new Map<number, string>();
  const release = async (version: number): Promise<void> => {
    const before = version === 1 ? null : { sequence: version - 1, id: ids.get(version - 1)! };
    const { id } = await town.publish(
      'first',
      pathOf(version),
      versionDescription(version, { keptIn }),
      before,
    );
    ids.set(version, id);
  };
  await release(1);
  for (const name of ['first', 'second']) {
    const isKnown = async (): Promise<boolean> =>
      (await town.node(name).models.checkVersion(MODEL)).latestVersion === 1;
    await until(isKnown);
    await town.node(name).models.pullModel(MODEL);
  }
  let isOpen = true;
  // Send requests continuously, because trials of new versions need traffic.
  const asking = (async () => {
    while (isOpen) {
      await ask(town.node('front').url, { model: MODEL, text: 'Where does the water go?' });
      await sleep(50);
    }
  })();
  return {
    modelsOf: (name): NodeModels => town.node(name).models,
    release,
    isWhole: (name) => town.isWhole(name),
    settle: (promise) => promise,
    until,
    close: async () => {
      isOpen = false;
      await asking;
      await town.close();
    },
  };
}

testModelSync('live', setUp, describeLong);
