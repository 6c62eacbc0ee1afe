import type { z } from 'zod';
import { MAX_CHUNK_BYTES } from '../../../core/schema/model-documents.ts';
import { MODEL_ORDERS } from '../../../core/schema/model-bodies.ts';
import type { MovingModel, ResolvedRollout } from '../resolved.ts';
import type { WorkloadContext } from '../places/workload-context.ts';
import type { rolloutSchema } from './rollout-schema.ts';
import type { Model } from '../schema.ts';
import type { Item } from '../sections.ts';
import { formatDuration } from '../../../formats/units.ts';

type Written = z.output<typeof rolloutSchema>;

/** Returns the distribution settings of a model, or null if it has no size and stays where it is installed. */
export function distributionOf(model: Model, everywhere: readonly string[]): MovingModel | null {
  const { size, chunk, licence, about, regions, keptIn, versions } = model;
  if (size === undefined) return null;
  return {
    chunkBytes: chunk ?? MAX_CHUNK_BYTES,
    licence: licence ?? '',
    purpose: about ?? '',
    regions: regions ?? everywhere,
    keptIn: keptIn ?? [],
    versions: (versions ?? [{}]).map((version) => ({
      sizeBytes: version.size ?? size,
      slowPpm: version.slow ?? 1_000_000,
      failsPpm: version.fails ?? 0,
    })),
  };
}

export function resolveRollouts(items: readonly Item<Written>[], town: WorkloadContext): ResolvedRollout[] {
  const found = items.flatMap((item) => resolveRollout(item, town));
  return found.sort((left, right) => left.atUs - right.atUs);
}

function resolveRollout({ place, value }: Item<Written>, town: WorkloadContext): ResolvedRollout[] {
  if (value === null) return [];
  const { problems, models, durationUs, nodes } = town;
  const { at, model, version, withdraw, node, order } = value;
  const before = problems.list.length;
  if (at >= durationUs)
    problems.add(
      place.at('at'),
      'this time is not before the end of the run',
      `a time before ${formatDuration(durationUs)}`,
    );
  const known = models.get(model);
  if (known === undefined) problems.addUnknown(place.at('model'), 'model', model, models.keys());
  else if (known.value?.size === undefined)
    problems.add(
      place.at('model'),
      `${model} has no size, so it cannot be distributed`,
      'a model with a size',
    );
  if ((version === undefined) === (order === undefined))
    problems.add(
      place,
      version === undefined ? 'this rollout has no action' : 'this rollout has both a version and an order',
      'version, or order and node',
    );
  if ((order === undefined) !== (node === undefined))
    problems.add(place, 'only one of order and node is given', 'order and node together');
  if (withdraw !== undefined && version === undefined)
    problems.add(place.at('withdraw'), 'withdraw without a version', 'the version that is withdrawn');
  const count = known?.value?.versions?.length ?? 1;
  if (version !== undefined && version > count)
    problems.add(place.at('version'), `${model} has no version ${version}`, `one of its ${count} versions`);
  const all = [...nodes.values()].flatMap((ofCluster) => ofCluster ?? []);
  if (node !== undefined && problems.areNamesKnown && all.every(({ name }) => name !== node))
    problems.addUnknown(
      place.at('node'),
      'node',
      node,
      all.map(({ name }) => name),
    );
  if (problems.list.length > before) return [];
  return [
    {
      atUs: at,
      model,
      version: version ?? 0,
      withdrawUs: withdraw ?? null,
      node: node ?? '',
      order: order === undefined ? null : MODEL_ORDERS.indexOf(order),
    },
  ];
}
