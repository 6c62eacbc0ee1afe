/** Decides where each compute node of a live federation gets its installed models: from an upstream server, or from files. */
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { ResolvedModel, ResolvedNode, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { hashFnv1a32 } from '../devices/embedding-model.ts';
import type { ModelLocation } from '../models/archive.ts';
import { ModelError } from '../models/file-names.ts';
import { openLocalModel } from '../models/local-model.ts';
import { locateModel } from '../models/model-files.ts';
import { assignUpstreams, type UpstreamConfig, type UpstreamEntry } from '../upstream/config.ts';

interface ModelOptions {
  readonly modelFiles?: Readonly<Record<string, string | ModelLocation>>;
  readonly upstreams?: readonly UpstreamEntry[];
  readonly signal?: AbortSignal;
}

/** Returns the upstreams by node name. Throws UpstreamConfigError. */
export function upstreamsOf(
  { nodes }: ResolvedScenario,
  entries: readonly UpstreamEntry[] = [],
): Map<string, UpstreamConfig[]> {
  const hosts = nodes.map((node) => ({ name: node.name, models: localModelsOf(node, []) }));
  return assignUpstreams(entries, hosts);
}

/** Returns the names of the models that a node runs itself. */
export function localModelsOf(
  { types, installedModels }: ResolvedNode,
  upstreams: readonly UpstreamConfig[],
): string[] {
  if (!types.includes('compute')) return [];
  return installedModels.filter((name) => !upstreams.some(({ model }) => model === name));
}

/** Returns the models that at least one node runs itself. Only these need files. */
export function modelsNeedingFiles(
  scenario: ResolvedScenario,
  entries?: readonly UpstreamEntry[],
): ResolvedModel[] {
  const upstreams = upstreamsOf(scenario, entries);
  const names = new Set(scenario.nodes.flatMap((node) => localModelsOf(node, upstreams.get(node.name)!)));
  return scenario.models.filter(({ name }) => names.has(name));
}

/** Validates the given model files, and copies them once for all nodes if necessary. Downloads nothing. */
export async function locateModels(
  scenario: ResolvedScenario,
  folder: string,
  { modelFiles = {}, upstreams, signal }: ModelOptions,
): Promise<Map<string, ModelLocation>> {
  const given = new Map(Object.entries(modelFiles));
  const stray = [...given.keys()].find((name) => !scenario.models.some((model) => model.name === name));
  if (stray !== undefined) throw new Error(`model ${stray}: the scenario has no such model`);
  const found = new Map<string, ModelLocation>();
  mkdirSync(join(folder, 'models'), { recursive: true });
  for (const { name, source } of modelsNeedingFiles(scenario, upstreams)) {
    const own = resolve(folder, 'models', name.replaceAll(/[^\w.-]/g, '_'));
    const files = given.get(name);
    if (files !== undefined) {
      const location = typeof files === 'string' ? { path: files } : files;
      try {
        found.set(name, await locateGiven(location, `${own}.${hashFnv1a32(name)}`, signal));
      } catch (error) {
        throw error instanceof ModelError ? new ModelError(`model ${name}: ${error.message}`) : error;
      }
    } else if (source !== undefined)
      throw new Error(`model ${name}: download ${source} with fetchHubModel, and pass it in modelFiles`);
  }
  return found;
}

async function locateGiven(
  { path, graph }: ModelLocation,
  copies: string,
  signal?: AbortSignal,
): Promise<ModelLocation> {
  const location = await locateModel(await openLocalModel(path, graph), copies, signal);
  // Delete the model copies from earlier starts, which can be large.
  for (const name of existsSync(copies) ? readdirSync(copies) : [])
    if (!location.path.startsWith(join(copies, name)))
      rmSync(join(copies, name), { recursive: true, force: true });
  return location;
}
