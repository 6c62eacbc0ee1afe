/** Downloads the files that a version needs from a Hugging Face repository, and nothing else. */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_VERSION_BYTES, type ModelLocation } from './archive.ts';
import { checkFileNames, ModelError } from './file-names.ts';
import { CachedRepository, type CacheOptions } from './hub-cache.ts';
import { HubError, type HubFile } from './hub-client.ts';
import { MODEL_CARD, POOLING_FILES, selectFiles } from './hub-layout.ts';
import { isRepositoryId, parseHubSource, readHubSettings, type HubSettings } from './hub-settings.ts';
import { openLocalModel } from './local-model.ts';
import { locateModel, type ModelFiles, type PackedFile } from './model-files.ts';
import { scanGraph } from './onnx-scan.ts';
import {
  lacksPooling,
  POOLING_CONFIG,
  withEmbeddingOptions,
  type EmbeddingOptions,
} from './pooling-files.ts';

export interface DownloadPlan {
  readonly repository: string;
  readonly commit: string;
  readonly graph: string;
  readonly licence: string | undefined;
  /** The number of bytes that are not in the cache yet. */
  readonly bytes: number;
  readonly cache: string;
}

/** Commits by repository. A model uses its own repository, and sometimes the pooling files of its base model. */
export type Commits = Readonly<Record<string, string>>;

export interface HubOptions extends CacheOptions {
  /** The `commits` of an earlier download, to get the same files again. */
  readonly commits?: Commits | undefined;
  /** Chooses among the repository's graphs, e.g. `q4` or `onnx/model_q4.onnx`. */
  readonly file?: string | undefined;
  /** With this, the download does not depend on the base model. Only `fetchHubModel` also applies it. */
  readonly pooling?: EmbeddingOptions['pooling'];
  /** Defaults to the `HF_*` environment variables. */
  readonly settings?: HubSettings;
  /** Called before any download, and again if the graph needs more files than planned. Throw to decline. */
  readonly confirm?: (plan: DownloadPlan) => Promise<void> | void;
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
}

export interface HubModel extends ModelFiles {
  /** The folder in the cache to pass to `locateModel`. */
  readonly copies: string;
  readonly commits: Commits;
}

/** The base model's pooling files are fetched without asking, so they must be small. */
const MAX_POOLING_BYTES = 64 * 1024;
const MAX_POOLING_FILES = 16;

/** Downloads `hf:OWNER/NAME[@REVISION]` into the cache, and returns a location that the runtime can load. */
export async function fetchHubModel(source: string, options: HubOptions = {}): Promise<ModelLocation> {
  const model = await downloadHubModel(source, options);
  return locateModel(withEmbeddingOptions(model, options), model.copies, options.signal);
}

/** Throws a ModelError if the repository is not usable, and a HubError if the download fails. */
export async function downloadHubModel(source: string, options: HubOptions = {}): Promise<HubModel> {
  const { repository, revision: named } = parseHubSource(source);
  const revision = options.commits?.[repository] ?? named;
  const { settings = readHubSettings() } = options;
  const cached = await CachedRepository.open(settings, { repository, revision }, options);
  const { commit, files, licence } = cached.listing;
  if (cached.offlineReason !== null) options.onNote?.(`${cached.offlineReason}; using the cached copy`);

  const names = files.map(({ name }) => name);
  const selection = selectFiles(repository, names, options.file);
  const graph = selection.prefix + selection.graph;
  const wanted = [MODEL_CARD, graph, ...selection.companions.map((name) => selection.prefix + name)];
  // The graph comes last, so that a refusal or an invalid hash shows before the long download.
  const first = files
    .filter(({ name }) => wanted.includes(name))
    .sort((left, right) => left.size - right.size);
  const download = new Download(cached, options, {
    repository,
    commit,
    graph,
    licence,
    cache: settings.cache,
  });
  // Only the graph knows its external data. Exporters name that data after the graph, which is enough for an estimate.
  const likelyData = files.filter(({ name }) => name.startsWith(graph) && name !== graph);
  await download.plan([...first, ...likelyData]);
  await download.fetch(first);
  const { externalData } = await scanGraph(join(cached.snapshot, graph), graph);
  const data = files.filter(({ name }) => externalData.has(name));
  await download.plan([...first, ...data]);
  await download.fetch(data);
  await cached.remember(revision);

  const commits = { [repository]: commit };
  let model = await openLocalModel(cached.snapshot, graph);
  if (lacksPooling(model)) {
    const borrowed = await fetchBasePooling(cached.listing.baseModel, settings, options, commits);
    const own = model.files.filter(({ name }) => !borrowed.some((file) => file.name === name));
    model = { ...model, files: [...own, ...borrowed] };
  }
  return {
    ...model,
    ...(licence !== undefined && { licence }),
    origin: { repository, commit },
    commits,
    copies: join(cached.folder, 'watershed'),
  };
}

/**
 * Conversions such as Xenova/* omit the sentence-transformers files, but their model card names the repository that has them.
 * Adds that repository's commit to `commits`.
 */
async function fetchBasePooling(
  repository: string | undefined,
  settings: HubSettings,
  options: HubOptions,
  commits: Record<string, string>,
): Promise<PackedFile[]> {
  if (repository === undefined || !isRepositoryId(repository)) return [];
  const { onNote, pooling } = options;
  const revision = commits[repository] ?? options.commits?.[repository] ?? 'main';
  try {
    const cached = await CachedRepository.open(settings, { repository, revision }, options);
    commits[repository] = cached.listing.commit;
    // The listing is needed offline even if it has no pooling files.
    await cached.remember(cached.listing.commit);
    const files = cached.listing.files.filter(({ name }) => POOLING_FILES.test(name));
    const isSmall = files.length <= MAX_POOLING_FILES && sumOf(files) <= MAX_POOLING_BYTES;
    if (!isSmall || !files.some(({ name }) => name === POOLING_CONFIG)) return [];
    for (const file of files) await cached.fetch(file, () => undefined);
    await cached.remember(revision);
    if (pooling === undefined) onNote?.(`using the pooling configuration of its base model ${repository}`);
    return files.map(({ name, size }) => ({
      name,
      size,
      content: realpathSync(join(cached.snapshot, name)),
    }));
  } catch (error) {
    if (!(error instanceof HubError)) throw error;
    if (pooling !== undefined) return [];
    // Guessing the pooling method would give plausible but wrong vectors.
    throw new HubError(
      `cannot read the pooling configuration of the base model: ${error.message}\nTo do without it, publish with --pooling mean, cls, max or last.`,
    );
  }
}

/** Tracks consent and progress across the files of one model. */
class Download {
  private readonly cached: CachedRepository;
  private readonly options: HubOptions;
  private readonly subject: Omit<DownloadPlan, 'bytes'>;
  private confirmedBytes = 0;
  private totalBytes = 0;
  /** The bytes on disk of each planned file. */
  private present = new Map<HubFile, number>();

  constructor(cached: CachedRepository, options: HubOptions, subject: Omit<DownloadPlan, 'bytes'>) {
    this.cached = cached;
    this.options = options;
    this.subject = subject;
  }

  /** Sets the files to download, and asks for consent if they exceed what was confirmed. */
  async plan(listed: readonly HubFile[]): Promise<void> {
    const files = [...new Set(listed)];
    checkFileNames(files.map(({ name }) => name));
    this.totalBytes = sumOf(files);
    if (this.totalBytes > MAX_VERSION_BYTES)
      throw new ModelError(`${this.subject.repository} is larger than the limit of 256 GiB`);
    this.present = new Map(files.map((file) => [file, file.size - this.cached.missingBytes(file)]));
    const bytes = this.totalBytes - this.presentBytes();
    if (bytes > 0 && this.totalBytes > this.confirmedBytes && this.cached.offlineReason === null)
      await this.options.confirm?.({ ...this.subject, bytes });
    this.confirmedBytes = Math.max(this.confirmedBytes, this.totalBytes);
  }

  async fetch(files: readonly HubFile[]): Promise<void> {
    for (const file of files) {
      const others = this.presentBytes() - this.present.get(file)!;
      await this.cached.fetch(file, (bytes) => this.options.onProgress?.(others + bytes, this.totalBytes));
      this.present.set(file, file.size);
    }
  }

  private presentBytes(): number {
    return [...this.present.values()].reduce((sum, bytes) => sum + bytes, 0);
  }
}

function sumOf(files: readonly HubFile[]): number {
  return files.reduce((sum, { size }) => sum + size, 0);
}
