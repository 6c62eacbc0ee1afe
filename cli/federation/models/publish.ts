/** `watershed model publish`: opens or downloads a model, checks it, signs it and uploads it to a node. */
import { isRegionAllowed } from '../../../core/schema/regions.ts';
import { CallFailed, type NodeCard, type Caller } from '../../../live/client/caller.ts';
import { Publisher } from '../../../live/client/publisher.ts';
import type { DownloadPlan } from '../../../live/models/hub-model.ts';
import { isHubSource, parseHubSource } from '../../../live/models/hub-settings.ts';
import { packModel, type ModelFiles } from '../../../live/models/model-files.ts';
import type { EmbeddingOptions } from '../../../live/models/pooling-files.ts';
import { addressOf } from '../../../live/node/model-sync.ts';
import { printError, printLine } from '../../terminal/lines.ts';
import { findNameError, findWarnings, purposeWithSource, checkModelRuns } from './inspect.ts';
import { targetFlag, printCommand } from './hints.ts';
import { ProgressBar } from './progress.ts';
import { describeDownload, openSource } from './source.ts';
import { UsageError, Interrupted } from '../../terminal/usage.ts';

export interface PublishOptions extends EmbeddingOptions {
  readonly name?: string;
  readonly file?: string;
  readonly testLoad?: boolean;
  readonly version?: number;
  readonly licence?: string;
  readonly purpose: string;
  readonly memory?: number;
  readonly regions?: string[];
  readonly replicateIn?: string[];
  readonly approvedBy?: string[];
  readonly promote: boolean;
}

/** The node that receives the version. */
interface Target {
  readonly name: string;
  readonly card: NodeCard;
  /** The options that selected the node, for use in suggested commands. */
  readonly where: { readonly federation?: string; readonly node?: string; readonly key?: string };
  /** Warns about regions that have no node. */
  check(regions: readonly string[]): Promise<void>;
  /** Connects as the publisher for the duration of `act`. */
  speak(act: (caller: Caller) => Promise<void>): Promise<void>;
}

const MB = 1_000_000;

export async function publishModel(source: string, options: PublishOptions, target: Target): Promise<void> {
  const { replicateIn: keptIn = [], testLoad } = options;
  const places = [...(options.regions ?? []), ...keptIn];
  const nameOf = (repository: string | undefined): string => {
    const name = options.name ?? repository?.toLowerCase();
    if (name === undefined) throw new UsageError('a local model needs --name, e.g. --name my/model');
    const error = findNameError(name, places);
    if (error !== null) throw new UsageError(error);
    return name;
  };
  // Everything that can be checked without the model is checked before a long download.
  if (isHubSource(source) || options.name !== undefined)
    nameOf(isHubSource(source) ? parseHubSource(source).repository : undefined);
  const { name: node, region } = target.card;
  const regions = options.regions ?? [region];
  // The node would reject the files but keep the signed entry, which would use up the version number.
  if (!isRegionAllowed(regions, region))
    throw new CallFailed(
      `NO_ELIGIBLE_NODE: ${options.name ?? source} is not allowed in ${region}, the region of ${node}; choose another node with --node`,
    );
  await target.check(places);
  const { model, name } = await untilInterrupted(async (signal) => {
    const confirm = (plan: DownloadPlan): void => printError(describeDownload(plan));
    const model = await openSource(source, { ...options, signal, confirm });
    const name = nameOf(model.origin?.repository);
    await checkModelRuns(source, model, testLoad, signal);
    return { model, name };
  });
  await signAndUpload(target, model, name, regions, options);
}

async function signAndUpload(
  target: Target,
  model: ModelFiles,
  name: string,
  regions: string[],
  options: PublishOptions,
): Promise<void> {
  const packed = packModel(model);
  await target.speak(async (caller) => {
    const publisher = new Publisher(caller);
    const known = (await publisher.list()).find((one) => one.name === name);
    const description = {
      name,
      version: options.version ?? (known?.versions[0]?.version ?? 0) + 1,
      licence: options.licence ?? model.licence ?? 'unknown',
      purpose: purposeWithSource(options.purpose, model),
      approvals: options.approvedBy ?? [],
      requiredMemoryBytes: options.memory === undefined ? 2 * packed.sizeBytes : options.memory * MB,
      regions,
      keptIn: options.replicateIn ?? [],
    };
    const hashing = new ProgressBar('hashing');
    const uploading = new ProgressBar('uploading');
    const release = await publisher.release(packed, description, hashing.show).finally(() => hashing.clear());
    const earlier = known?.versions.filter(({ id }) => id !== release.id) ?? [];
    for (const warning of findWarnings(release.entry, earlier, options.regions !== undefined))
      printError(`warning: ${warning}`);
    await publisher.bring(release, uploading.show).finally(() => uploading.clear());
    if (options.promote) publisher.point(name, release.id, known?.stable ?? null);
    await publisher.listed(name, release.id, options.promote);
    const { version } = release.entry;
    printLine(`${addressOf(name, release.id)} is version ${version}, at ${caller.card.name}`);
    const { federation, node, key } = target.where;
    if (!options.promote) {
      printLine('No node runs it yet. To make it the stable version:');
      return printCommand(['watershed model promote', `${name} ${version}`], {
        ...targetFlag(federation),
        node,
        key,
      });
    }
    if (earlier.length > 0)
      printLine('Nodes that run the model now try this version, starting with one node in each cluster.');
    const who = target.card.isGuarded ? ", one of that node's admins runs" : '';
    printLine(`To run it on a compute node in ${regions.join(', ')}${who}:`);
    const flags = target.card.isGuarded
      ? { node: 'NODE', ...targetFlag(federation) }
      : { node: target.name, ...targetFlag(federation) };
    printCommand(['watershed model pull', name], flags);
  });
}

/** Runs `act` with a signal that Ctrl-C aborts, so that it can remove its temporary files. */
async function untilInterrupted<T>(act: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interrupt = new AbortController();
  const abort = (): void => interrupt.abort();
  process.once('SIGINT', abort).once('SIGTERM', abort);
  try {
    const result = await act(interrupt.signal);
    interrupt.signal.throwIfAborted();
    return result;
  } catch (error) {
    if (!interrupt.signal.aborted) throw error;
    throw new Interrupted('Interrupted; nothing was published. Run the command again to resume.');
  } finally {
    process.off('SIGINT', abort).off('SIGTERM', abort);
  }
}
