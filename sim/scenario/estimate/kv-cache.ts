/** Turns the caches of a model's layers into the cache rule of a profile. */
import { groupBy } from '../../base/group-by.ts';
import { cacheTokensOf } from '../../devices/cache-rule.ts';
import type { CacheLayers } from '../base/profile-schema.ts';
import type { LayerCache } from './layer.ts';
import type { ModelShape } from './model-shape.ts';

interface SplitModel {
  readonly shape: ModelShape;
  readonly gpus: number;
  readonly kvBits: number;
}

interface Group {
  readonly cache: LayerCache;
  /** The size of one token in these layers, or of their states, on all GPUs. */
  readonly bytes: number;
}

/** If layers differ in shape, one price per pair cannot suit every context. It is exact for this one. */
const TYPICAL_LONG_CONTEXT = 16_384;

/** The cache of one token in all attention layers, on all GPUs. It is the unit of `kvCapacity`. */
export function kvBytesOf(model: SplitModel): number {
  return listGroups(model).reduce((sum, { cache, bytes }) => sum + (cache.kind === 'tokens' ? bytes : 0), 0);
}

/** The cache rule of the server's profile, or undefined if every layer has full attention. */
export function cacheLayersOf(model: SplitModel): readonly CacheLayers[] | undefined {
  const unit = kvBytesOf(model);
  const layers = listGroups(model).map(({ cache, bytes }) => {
    const share = Number((bytes / unit).toPrecision(4));
    const window = cache.kind === 'state' ? 1 : cache.window;
    return window === undefined ? { share } : { share, window };
  });
  return layers.some((group) => 'window' in group) ? layers : undefined;
}

/** The operations of attention for one pair, of which a token at position p has `cacheTokensOf(p)`. */
export function pairFlopsOf(model: SplitModel): number {
  const flops = model.shape.caches.reduce(
    (sum, cache) =>
      cache.kind === 'state'
        ? sum
        : sum + cache.pairFlops * Math.min(TYPICAL_LONG_CONTEXT, cache.window ?? Infinity),
    0,
  );
  const attention = cacheLayersOf(model)?.filter(({ window }) => window !== 1);
  return flops / cacheTokensOf(attention, TYPICAL_LONG_CONTEXT);
}

/**
 * vLLM allocates the cache for equally large sets of like layers, and pads the last set. The size of a set is the
 * number of layers of the rarest kind, or of the commonest if that is less than half as many again.
 */
function listGroups({ shape, gpus, kvBits }: SplitModel): Group[] {
  const kinds = groupBy(shape.caches, (cache) => JSON.stringify(cache));
  const fewest = Math.min(...kinds.map(({ length }) => length));
  const most = Math.max(...kinds.map(({ length }) => length));
  const setSize = most < 1.5 * fewest ? most : fewest;
  return kinds.map((same) => {
    const [cache] = same;
    // With more GPUs than KV heads, the heads are replicated.
    const layerBytes =
      cache.kind === 'state' ? cache.bytes : (Math.max(cache.kvHeads, gpus) * cache.kvWidth * kvBits) / 8;
    return { cache, bytes: Math.ceil(same.length / setSize) * setSize * layerBytes };
  });
}
