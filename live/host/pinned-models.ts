/**
 * The models that node.yaml pins to a node. The node runs without those that are unavailable.
 *
 * The core reads its list of pinned models only when it boots. A model that arrives later, or is updated, therefore takes
 * effect through a reboot of the core within the process.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'pino';
import { describeReplacement } from '../base/installed-release.ts';
import { AcceleratorError, type ModelFile } from '../devices/accelerator.ts';
import { AdminError } from '../folder/admin-socket.ts';
import { PUBLISHED, REMOTE } from '../folder/settings-schema.ts';
import type { NodeSettings } from '../folder/settings.ts';
import type { HubOptions } from '../models/hub-model.ts';
import { findModel, pinModel, type FoundModel, type ListedModel } from './local-models.ts';

/** The longest time for which a download delays the node's other roles. */
const DOWNLOAD_WAIT_MS = 5_000;
const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 30 * 60_000;

export interface ModelReport {
  readonly name: string;
  readonly source: string;
  /** The node retries a `missing` model by itself. The files of an `unloadable` model were refused by the runtime. */
  readonly state: 'loaded' | 'loading' | 'missing' | 'unloadable';
  /** The commit of a loaded hub model. */
  readonly commit: string | null;
  readonly problem: string | null;
}

export interface ModelUpdate {
  readonly isChanged: boolean;
  readonly before: string | null;
  readonly after: string | null;
}

interface Entry extends ListedModel {
  /** The files for the next boot. */
  found: FoundModel | null;
  /** The files of the latest boot. */
  loaded: FoundModel | null;
  failure: { readonly state: 'missing' | 'unloadable'; readonly problem: string } | null;
  isUpdating: boolean;
}

interface Host {
  readonly folder: string;
  readonly log: Logger;
  readonly signal: AbortSignal;
  /** Reboots the core through `load` if `hasChanged`. It never rejects. */
  reboot(): Promise<void>;
}

export class PinnedModels {
  private readonly host: Host;
  private readonly entries: Entry[];

  constructor({ models }: NodeSettings, host: Host) {
    this.host = host;
    this.entries = Object.entries(models)
      .filter(([, { source }]) => source !== PUBLISHED && source !== REMOTE)
      .map(([name, { source, file }]) => ({
        name,
        source,
        file,
        found: null,
        loaded: null,
        failure: null,
        isUpdating: false,
      }));
  }

  get hasChanged(): boolean {
    return this.entries.some(({ found, loaded }) => found !== loaded);
  }

  report(): ModelReport[] {
    return this.entries.map(({ name, source, loaded, failure }) => ({
      name,
      source,
      commit: loaded?.commit ?? null,
      problem: null,
      ...(loaded === null ? (failure ?? { state: 'loading' }) : { state: 'loaded' }),
    }));
  }

  /** Resolves when the node should boot. Downloads and retries continue in the background. */
  async prepare(): Promise<void> {
    await Promise.all(
      this.entries.map((entry) => new Promise<void>((proceed) => void this.search(entry, proceed))),
    );
  }

  /** Calls `open` with the available models. If one fails to load, its previous files are used, or it is left out. */
  async load<T>(open: (files: ModelFile[], unavailableCount: number) => Promise<T>): Promise<T> {
    for (;;) {
      const chosen = this.entries.flatMap((entry) =>
        entry.found === null ? [] : [{ entry, found: entry.found }],
      );
      const files = chosen.map(({ entry, found }) => ({ name: entry.name, ...found.location }));
      try {
        const opened = await open(files, this.entries.length - files.length);
        for (const { entry, found } of chosen) this.onLoaded(entry, found);
        return opened;
      } catch (error) {
        const entry = this.entries.find(
          ({ name }) => error instanceof AcceleratorError && error.model === name,
        );
        if (entry === undefined) throw error;
        if (entry.found === entry.loaded) entry.loaded = null;
        entry.found = entry.loaded;
        this.onFailed(entry, 'unloadable', error);
      }
    }
  }

  /** Moves a hub model to its newest commit, or reads a local model again. Throws AdminError. */
  async update(name: string): Promise<ModelUpdate> {
    const entry = this.entries.find((one) => one.name === name);
    if (entry === undefined) {
      const names = this.entries.map((one) => one.name).join(', ') || 'none';
      throw new AdminError(
        `${name} is not one of this node's hub or local models (${names}). Restart the node after adding a model to node.yaml. For a published model, use \`watershed model update\`.`,
      );
    }
    if (entry.isUpdating) throw new AdminError(`${name} is already being updated; see the node's log`);
    const replacement = describeReplacement();
    if (replacement !== null) throw new AdminError(`${name} was not updated: ${replacement}`);
    entry.isUpdating = true;
    try {
      const found = await this.find(entry, { resolve: 'newest' });
      const commits = { before: entry.loaded?.commit ?? null, after: found.commit ?? null };
      if (found.commits !== undefined && isDeepStrictEqual(found.commits, entry.loaded?.commits))
        return { isChanged: false, ...commits };
      entry.found = found;
      await this.host.reboot();
      if (entry.loaded !== found) throw new Error(entry.failure?.problem ?? 'the node is stopping');
      return { isChanged: true, ...commits };
    } catch (error) {
      throw new AdminError(`${name} was not updated: ${describe(error)}`);
    } finally {
      entry.isUpdating = false;
    }
  }

  /** Looks for a model until it is found. Calls `proceed` as soon as the node should stop waiting for it. */
  private async search(entry: Entry, proceed: () => void): Promise<void> {
    const { signal } = this.host;
    const onRequest = (): void => void setTimeout(proceed, DOWNLOAD_WAIT_MS).unref();
    for (let delayMs = FIRST_RETRY_MS; entry.found === null && !signal.aborted; delayMs *= 2) {
      try {
        const found = await this.find(entry, { resolve: 'cached', onRequest });
        // An update may have finished first.
        entry.found ??= found;
        entry.failure = null;
        void this.host.reboot();
      } catch (error) {
        if (!signal.aborted) this.onFailed(entry, 'missing', error);
        proceed();
        await sleep(Math.min(delayMs, MAX_RETRY_MS), undefined, { ref: false });
      }
    }
    proceed();
  }

  private find(entry: Entry, options: HubOptions): Promise<FoundModel> {
    const { folder, log, signal } = this.host;
    const { name: model, source } = entry;
    return findModel(folder, entry, {
      ...options,
      signal,
      confirm: ({ commit, bytes, licence }) =>
        log.info({ model, source, commit, bytes, licence }, 'downloading'),
      onNote: (note) => log.info({ model }, note),
    });
  }

  /** Pins a model only once it has loaded, so that a restart never prefers a broken commit. */
  private onLoaded(entry: Entry, found: FoundModel): void {
    const { folder, log } = this.host;
    const { name: model, source } = entry;
    const { commits, assumptions = [] } = (entry.loaded = found);
    for (const assumption of assumptions) log.warn({ model }, assumption);
    if (commits === undefined) return;
    log.info({ model, source, commits }, 'loaded a model from the hub');
    try {
      pinModel(folder, entry, commits);
    } catch (error) {
      log.error(
        { model, reason: describe(error) },
        'cannot pin the model; a restart may load another commit',
      );
    }
  }

  private onFailed(entry: Entry, state: 'missing' | 'unloadable', error: unknown): void {
    entry.failure = { state, problem: describe(error) };
    const effect = entry.loaded === null ? 'the node runs without it' : 'the previous files stay in use';
    this.host.log.error(
      { model: entry.name, reason: entry.failure.problem },
      `cannot load a model; ${effect}`,
    );
  }
}

function describe(error: unknown): string {
  return (error as Error).message.replace('with --file', 'with `file:`');
}
