/** Runs the node in a folder, for `node start` and `live`. It serves the admin socket, and boots the node once it has signed documents. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'pino';
import { VERSION } from '../../core/node/version.ts';
import { LiveIds, readIdentity, type Identity } from '../base/identity.ts';
import { describeReplacement } from '../base/installed-release.ts';
import { withReserve } from '../devices/reserve.ts';
import { repairFiles } from '../devices/spare-files.ts';
import { MetricsListener } from './metrics-listener.ts';
import type { AdminHost } from './admin-host.ts';
import { createAdminApp } from './admin-routes.ts';
import { listenAdmin } from '../folder/admin-socket.ts';
import { DOCUMENTS_FILE, readDocuments } from '../folder/documents.ts';
import { PinnedModels } from './pinned-models.ts';
import { liveConfigOf } from '../folder/node-config.ts';
import { NodeRuntime, type RuntimeEvents } from './runtime.ts';
import { readSettings, SETTINGS_FILE, type NodeSettings } from '../folder/settings.ts';
import type { Launch } from '../node/config.ts';
import { diagnoseRunning } from './status.ts';
import { isUsableFile } from './usable-files.ts';
import { lockFolder } from '../base/folder-lock.ts';

const POLL_MS = 250;

/** Connects a node to the `watershed live` process that started it. */
export interface Launcher extends Omit<RuntimeEvents, 'onFailed'> {
  readonly launch: Launch;
  /** Called once the ports are open. The node boots when the result resolves. */
  onListening(runtime: NodeRuntime): Promise<unknown>;
}

export class NodeHost implements AdminHost {
  readonly folder: string;
  readonly identity: Identity;
  readonly log: Logger;
  runtime: NodeRuntime | null = null;
  models: PinnedModels | null = null;
  /** The settings in effect. */
  settings: NodeSettings;
  private readonly onFailed: (error: Error) => void;
  private readonly launcher: Launcher | undefined;
  private readonly stopping = new AbortController();
  private readonly stopped = once(this.stopping.signal, 'abort');
  private readonly release: () => void;
  private closeAdmin = (): void => undefined;
  private metrics: MetricsListener | null = null;
  private poll: NodeJS.Timeout | undefined;
  /** Settles when all attempts to open the runtime have ended. They run one after another. */
  private opening: Promise<unknown> = Promise.resolve();

  /** Locks the folder. `onFailed` is called if the node stops on an error after `start`. */
  constructor(folder: string, log: Logger, onFailed: (error: Error) => void, launcher?: Launcher) {
    this.folder = folder;
    this.launcher = launcher;
    const repaired = repairFiles(folder);
    this.settings = readSettings(folder);
    this.identity = readIdentity(folder);
    this.log = log.child(launcher ? {} : { node: this.settings.name }, { level: this.settings.logLevel });
    this.onFailed = onFailed;
    for (const name of repaired) this.logRepair(name);
    this.release = withReserve(folder, () => lockFolder(folder));
  }

  async start(): Promise<void> {
    const { folder, log } = this;
    log.info({ release: VERSION, id: this.identity.id, pid: process.pid }, 'starting');
    try {
      this.closeAdmin = await listenAdmin(folder, createAdminApp(this));
    } catch (error) {
      // A trial must also start on a file system without sockets.
      if (this.launcher === undefined) throw error;
      log.warn({ reason: (error as Error).message }, 'the node runs without an admin socket');
    }
    if (this.settings.metrics !== undefined) {
      this.metrics = await MetricsListener.open(
        this.settings.metrics,
        folder,
        () => this.runtime?.operations,
      );
      log.info({ port: this.metrics.port }, 'listening for metrics and health checks');
    }
    if (existsSync(join(folder, DOCUMENTS_FILE))) return this.boot();
    log.warn(
      `this node belongs to no cluster yet; run \`watershed cluster found ${folder}\` or \`watershed node join ${folder} INVITATION\``,
    );
    this.poll = setInterval(() => {
      if (existsSync(join(folder, DOCUMENTS_FILE))) this.boot().catch(this.onFailed);
    }, POLL_MS);
  }

  /** Applies what can change without a restart, and logs what cannot. An invalid file changes nothing. */
  async reload(): Promise<void> {
    const { log, runtime } = this;
    let settings: NodeSettings;
    try {
      settings = readSettings(this.folder);
    } catch (error) {
      const reason = (error as Error).message;
      log.error({ reason }, `${SETTINGS_FILE} is invalid; the settings are unchanged`);
      return;
    }
    const { logLevel, drainTimeout, uploadRate, users } = settings;
    log.level = logLevel;
    this.settings = { ...this.settings, logLevel, drainTimeout, uploadRate };
    if (runtime !== null) runtime.live.transport.carrier.pacer.bytesPerSecond = uploadRate ?? Infinity;
    const isApplied = await runtime?.reload(users === undefined ? {} : { users });
    if (isApplied === true && runtime?.users !== null) this.settings = { ...this.settings, users };
    log.info('reloaded');
    const keys = changedKeys(this.settings, settings);
    if (keys.length > 0) log.warn({ keys }, `these changes to ${SETTINGS_FILE} need a restart`);
  }

  findStaleSettings(): string[] {
    try {
      return this.runtime === null ? [] : changedKeys(this.settings, readSettings(this.folder));
    } catch {
      // `node status` reports an invalid file itself.
      return [];
    }
  }

  /** Finishes the open requests within `drainTimeout`, or until `hurry` is aborted. */
  async drain(hurry: AbortSignal): Promise<void> {
    const withinMs = this.settings.drainTimeout / 1_000;
    this.log.info({ withinMs }, 'draining');
    const isDrained = await this.runtime?.drain(withinMs, hurry);
    if (isDrained === false) this.log.warn('some requests did not finish in time');
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    clearInterval(this.poll);
    await this.opening;
    this.closeAdmin();
    await this.runtime?.stop();
    this.metrics?.close();
    this.release();
    this.log.info('stopped');
  }

  private logRepair(name: string): void {
    this.log.warn(`${name} was damaged or missing, and has been repaired; check the disk`);
  }

  private boot(): Promise<void> {
    clearInterval(this.poll);
    const opened = this.prepare();
    this.opening = opened.catch(() => undefined);
    return opened;
  }

  private async prepare(): Promise<void> {
    const { folder, log } = this;
    const { signal } = this.stopping;
    this.settings = readSettings(folder);
    const models: PinnedModels = new PinnedModels(this.settings, {
      folder,
      log,
      signal,
      reboot: () => this.reboot(models, 'to load a model', () => models.hasChanged),
    });
    this.models = models;
    await models.prepare();
    await this.open(models);
  }

  /** Boots the core again. The settings in effect stay, whatever node.yaml says now. */
  private reboot(models: PinnedModels, purpose: string, isNeeded: () => boolean): Promise<void> {
    const { signal } = this.stopping;
    const rebooted = this.opening.then(async () => {
      const { runtime } = this;
      if (!isNeeded() || runtime === null || runtime.live.isDraining || signal.aborted) return;
      // A boot starts the accelerator's thread from the package's files.
      const replacement = describeReplacement();
      if (replacement !== null) return this.log.warn(`${replacement} ${purpose}`);
      this.log.info(`restarting ${purpose}`);
      await this.drain(signal);
      this.runtime = null;
      await runtime.stop();
      await this.open(models);
    });
    return (this.opening = rebooted.catch((error: Error) =>
      signal.aborted ? undefined : this.onFailed(error),
    ));
  }

  private async open(pinned: PinnedModels): Promise<void> {
    const { folder, identity, log, launcher, onFailed, settings } = this;
    const { signal } = this.stopping;
    const ids = new LiveIds([]);
    const documents = readDocuments(folder, ids);
    if (documents === null) throw new Error(`${join(folder, DOCUMENTS_FILE)} is missing`);
    const runtime = await pinned.load((models, unavailableModels) => {
      signal.throwIfAborted();
      // A scenario depends on all of its models, so `live` does not start without one.
      if (launcher !== undefined && unavailableModels > 0)
        throw new Error(
          pinned
            .report()
            .flatMap(({ problem }) => problem ?? [])
            .join('\n'),
        );
      const config = liveConfigOf({ folder, identity, settings, documents, ids, models }, launcher?.launch);
      return NodeRuntime.open(folder, { ...config, unavailableModels }, log, {
        ...launcher,
        onFailed,
        scrub: {
          isUsable: (name) => isUsableFile(folder, identity.id, name),
          onRepaired: (name) => this.logRepair(name),
          // A launcher boots each of its nodes only once.
          onUsageDamaged: () =>
            void this.reboot(pinned, 'to rebuild the damaged usage database', () => launcher === undefined),
        },
        diagnose: () => diagnoseRunning(this),
        listModels: () => pinned.report().map(({ name }) => name),
      });
    });
    this.runtime = runtime;
    await Promise.race([launcher?.onListening(runtime), this.stopped]);
    if (signal.aborted) return;
    runtime.live.start();
    // A node with a full disk may never finish booting, and must still stop.
    await Promise.race([runtime.booted, this.stopped]);
  }
}

function changedKeys(before: NodeSettings, after: NodeSettings): string[] {
  const keys = Object.keys({ ...before, ...after }) as (keyof NodeSettings)[];
  return keys.filter((key) => !isDeepStrictEqual(before[key], after[key]));
}
