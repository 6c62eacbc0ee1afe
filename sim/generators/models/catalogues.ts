import { isTraced } from '../../base/trace-rows.ts';
import { MAX_CHUNK_BYTES, MAX_PAGE } from '../../../core/schema/model-documents.ts';
import type { MovingModel, ResolvedModel, ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import type { Dice } from '../governance/proposals.ts';
import { groupOf } from '../membership/variants.ts';

/** A random replacement for a scenario's distributed model, with the disk space that nodes have for it. */
export interface Catalogue {
  readonly model: ResolvedModel;
  /** A second, similar model with the same holders and the same users. */
  readonly twin?: ResolvedModel;
  /** Model disk size in bytes for each node group, such as `france/compute`. */
  readonly disks: Readonly<Record<string, number>>;
}

const ALL_PPM = 1_000_000;
const MIN_VERSIONS = 4;
/**
 * Slowdown and failure rate of a version. Half of the profiles are good. The others are slow, always fail, or fail just
 * often enough that nodes reach different trial results.
 */
const VERSION_PROFILES: readonly (readonly [slowPpm: number, failsPpm: number])[] = [
  [ALL_PPM, 0],
  [ALL_PPM, 0],
  [900_000, 0],
  [500_000, 0],
  [ALL_PPM, ALL_PPM],
  [ALL_PPM, 400_000],
  [ALL_PPM, 150_000],
  [2_500_000, 0],
];
/**
 * Model sizes, in percent of the smallest accelerator's memory. At 20 and 45, two versions fit. At 49, they would fit
 * without the memory reserve. At 70, only one version fits.
 */
const MEMORY_SHARES = [20, 45, 49, 70];

/** Samples versions that are small enough to transfer within seconds. Some of them are faulty. */
export function drawCatalogue(scenario: ResolvedScenario, model: ResolvedModel, draw: Dice): Catalogue {
  const followers = scenario.nodes.filter(({ wantedModels }) => wantedModels?.includes(model.name));
  const moves = drawMoves(model.moves!, followers, draw);
  const leastBytes = Math.min(...followers.map(({ compute }) => compute?.gpuMemoryBytes ?? 0));
  const isAlone = scenario.models.length === 1 && leastBytes > 0;
  const share = MEMORY_SHARES[draw(MEMORY_SHARES.length - 1)];
  const requiredMemoryBytes = isAlone ? Math.ceil((leastBytes * share) / 100) : model.requiredMemoryBytes;
  const drawn = { ...model, requiredMemoryBytes, moves };
  const twin = { ...drawn, name: `${model.name}-twin`, moves: drawMoves(moves, followers, draw) };
  const hasTwin = isAlone && draw(2) === 0;
  const sizeBytes = (hasTwin ? [moves, twin.moves] : [moves]).reduce(
    (sum, { versions }) => sum + Math.max(...versions.map((one) => one.sizeBytes)),
    0,
  );
  // A disk holds one, two, three or all versions. Publishers keep their full disks, because they store every version.
  const disks = [...new Set(followers.filter((one) => one.publishedModels === undefined).map(groupOf))].map(
    (group) => [group, sizeBytes * [1, 2, 2, 3, 16, 16][draw(5)]] as const,
  );
  return { model: drawn, ...(hasTwin ? { twin } : {}), disks: Object.fromEntries(disks) };
}

function drawMoves(moves: MovingModel, followers: readonly ResolvedNode[], draw: Dice): MovingModel {
  // Occasionally the chunk list needs more than one page.
  const isLong = draw(11) === 0;
  const chunkBytes = isLong ? 10_000 : [100_000, 1_000_000, MAX_CHUNK_BYTES][draw(2)];
  const chunks = isLong ? MAX_PAGE - 1 : 1 + draw(15);
  const versions = Array.from({ length: Math.max(MIN_VERSIONS, moves.versions.length) }, (_, i) => {
    const [slowPpm, failsPpm] = VERSION_PROFILES[i === 0 ? 0 : draw(VERSION_PROFILES.length - 1)];
    const sizeBytes = (chunks + draw(2)) * chunkBytes - draw(1) * draw(chunkBytes - 1);
    return { sizeBytes, slowPpm, failsPpm };
  });
  const regions = [...new Set(followers.map(({ region }) => region))];
  const keptIn = regions.filter(() => draw(3) > 0);
  const isConfined = regions.length > 1 && draw(7) === 0;
  const allowed = isConfined ? regions.toSpliced(draw(regions.length - 1), 1) : moves.regions;
  return { ...moves, chunkBytes, versions, keptIn, regions: allowed };
}

export function withCatalogue(scenario: ResolvedScenario, catalogue?: Catalogue): ResolvedScenario {
  if (catalogue === undefined) return scenario;
  const { model, twin, disks } = catalogue;
  const twins = twin === undefined ? [] : [twin];
  const models = scenario.models.flatMap((one) => (one.name === model.name ? [model, ...twins] : [one]));
  const withTwin = (names: readonly string[]): string[] =>
    names.flatMap((name) => (name === model.name ? [name, ...twins.map((one) => one.name)] : [name]));
  const nodes = scenario.nodes.map((node): ResolvedNode => {
    const { compute, stockedModels = [], wantedModels, publishedModels } = node;
    const modelDiskBytes = disks[groupOf(node)];
    const fitting = models.filter((one) => one.requiredMemoryBytes <= (compute?.gpuMemoryBytes ?? 0));
    // A node starts with the twin only if both models fit. Otherwise it downloads the twin.
    const hasRoom = 2 * model.requiredMemoryBytes <= (compute?.gpuMemoryBytes ?? 0);
    return Object.assign(
      {},
      node,
      compute && { compute: { ...compute, supportedModels: fitting.map(({ name }) => name) } },
      wantedModels && {
        stockedModels: hasRoom ? withTwin(stockedModels) : stockedModels,
        wantedModels: withTwin(wantedModels),
      },
      publishedModels && { publishedModels: withTwin(publishedModels) },
      modelDiskBytes === undefined ? null : { modelDiskBytes },
    );
  });
  const workloads = scenario.workloads.map((group) => ({
    ...group,
    // The rows of a trace refer to their asks by index.
    asks: isTraced(group)
      ? group.asks
      : group.asks.flatMap((ask) => withTwin([ask.model]).map((name) => ({ ...ask, model: name }))),
  }));
  return { ...scenario, models, nodes, workloads };
}
