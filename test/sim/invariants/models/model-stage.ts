import { World } from '../../../../sim/world/world.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';

/** Builds a world in which two French nodes hold version 1 of model `m`, which must be kept in France. */
export function createModelWorld(): World {
  const moves = {
    chunkBytes: 1_000,
    licence: '',
    purpose: '',
    regions: ['eu'],
    keptIn: ['eu/fr'],
    versions: [
      { sizeBytes: 5_000, slowPpm: 1_000_000, failsPpm: 0 },
      { sizeBytes: 5_000, slowPpm: 1_000_000, failsPpm: 0 },
      { sizeBytes: 5_000, slowPpm: 1_000_000, failsPpm: 0 },
    ],
  };
  const rates = { requiredMemoryBytes: 14e9, readTokensPerSecond: 8_000, writeTokensPerSecond: 60 };
  const scenario = tinyScenario();
  const holder = (name: string) => ({
    ...tinyNode(name, 'france', 'eu/fr', ['compute']),
    stockedModels: ['m'],
    wantedModels: ['m'],
  });
  const world = new World({
    ...scenario,
    models: [...scenario.models, { name: 'm', ...rates, moves }],
    nodes: [...scenario.nodes, holder('france/first'), holder('france/second')],
  });
  world.start();
  world.run(5e6);
  return world;
}

export const FIRST = 4;
export const SECOND = 5;
export const sent = (fields: Partial<TestEnvelope>): TestEnvelope => testEnvelope(fields);
