import type { Catalogue } from '../../generators/models/catalogues.ts';
import { groupOf } from '../../generators/membership/variants.ts';
import { withGroupFields } from '../../scenario/places/write-computers.ts';
import type { ResolvedModel, ResolvedNode } from '../../scenario/resolved.ts';
import { writeDuration, writeShare, writeSize } from '../../../formats/write-quantities.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';

/** Returns the scenario sections that a catalogue changes. `nodes` must already have the catalogue applied. */
export function writeCatalogue(
  written: RawScenario,
  catalogue: Catalogue,
  nodes: readonly ResolvedNode[],
): RawScenario {
  const { model, twin, disks } = catalogue;
  const all = twin === undefined ? [model] : [model, twin];
  const clusters = withGroupFields(written['clusters'], nodes, (node) => ({
    ...(twin === undefined ? {} : writeHeld(node)),
    ...(groupOf(node) in disks ? { modelDisk: writeSize(disks[groupOf(node)]) } : {}),
  }));
  const users = (written['users'] as RawScenario[] | undefined)?.map((group) => ({
    ...group,
    asks: (group['asks'] as RawScenario[]).flatMap((ask) =>
      ask['model'] === model.name ? all.map(({ name }) => ({ ...ask, model: name })) : [ask],
    ),
  }));
  return {
    models: {
      ...(written['models'] as RawScenario),
      ...Object.fromEntries(all.map((one) => [one.name, writeModel(one)])),
    },
    clusters,
    ...(users === undefined ? {} : { users }),
  };
}

function writeHeld({ stockedModels = [], wantedModels, publishedModels }: ResolvedNode): RawScenario {
  const follows = wantedModels?.filter((name) => !stockedModels.includes(name));
  return {
    ...(follows === undefined ? {} : { models: stockedModels, follows }),
    ...(publishedModels === undefined ? {} : { publishes: publishedModels }),
  };
}

export function writeModel(model: ResolvedModel): RawScenario {
  const { requiredMemoryBytes, readTokensPerSecond, writeTokensPerSecond, requestUs, moves, source, file } =
    model;
  const { chunkBytes, licence, purpose, regions, keptIn, versions } = moves!;
  return {
    ...(purpose === '' ? {} : { about: purpose }),
    ...(licence === '' ? {} : { licence }),
    ...(source === undefined ? {} : { source }),
    ...(file === undefined ? {} : { file }),
    memory: writeSize(requiredMemoryBytes),
    reads: readTokensPerSecond,
    writes: writeTokensPerSecond,
    ...(requestUs === undefined ? {} : { perRequest: writeDuration(requestUs) }),
    size: writeSize(versions[0].sizeBytes),
    chunk: writeSize(chunkBytes),
    regions,
    keptIn,
    versions: versions.map(({ sizeBytes, slowPpm, failsPpm }) => ({
      size: writeSize(sizeBytes),
      slow: writeShare(slowPpm),
      fails: writeShare(failsPpm),
    })),
  };
}
