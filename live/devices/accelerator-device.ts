/** The core's ACCELERATOR in live mode. It loads published versions, and gives each job to a local model or to an upstream server. */
import { rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import {
  CANCEL,
  INFER,
  LOAD_MODEL,
  MODEL_LOADED,
  MODEL_UNLOADED,
  UNLOAD_MODEL,
  type Infer,
} from '../../core/schema/kinds.ts';
import type { LoadModel, ModelLoaded } from '../../core/schema/model-bodies.ts';
import { hashBytes, type Identity } from '../base/identity.ts';
import type { Backend } from '../inference/task.ts';
import { unpackModel } from '../models/archive.ts';
import type { Accelerator, ModelDescription } from './accelerator.ts';
import type { Contents } from './contents.ts';
import type { Device, Respond } from './device.ts';
import { InferenceJobs, shortenError, type Route } from './inference-jobs.ts';
import { deriveAgreement } from './encryption.ts';

export interface AcceleratorDeviceOptions {
  /** Null if the node runs no model itself. */
  readonly accelerator: Accelerator | null;
  /** Upstream servers by the model's name in the federation. */
  readonly upstreams?: ReadonlyMap<string, Backend>;
  readonly contents: Contents;
  readonly identity: Identity;
  /** Holds the files of published versions while they are loaded. Files of an earlier boot are deleted. */
  readonly folder: string;
  /** Called once for each reason why a version cannot be loaded, however often loading is retried. */
  readonly onUnloadable?: (model: string, reason: string) => void;
}

const NO_RUNTIME = 'this node runs no local models';

export class AcceleratorDevice implements Device {
  private readonly options: AcceleratorDeviceOptions;
  private readonly jobs: InferenceJobs;
  /** The last load error of each version. */
  private readonly unloadable = new Map<string, string>();

  constructor(options: AcceleratorDeviceOptions) {
    const { contents, identity, folder } = options;
    this.options = options;
    this.jobs = new InferenceJobs(contents, deriveAgreement(identity));
    rmSync(folder, { recursive: true, force: true });
  }

  handle({ kind, n, body }: Envelope, respond: Respond): void {
    switch (kind) {
      case INFER:
        return void this.jobs.run(n, body, this.route(body), respond);
      case CANCEL:
        return this.jobs.cancel(n);
      case LOAD_MODEL:
        return void this.load(body).then((loaded) => respond(MODEL_LOADED, loaded));
      case UNLOAD_MODEL: {
        const { id } = body;
        // If the thread has died, its models are already freed.
        void this.unload(id)
          .catch(() => undefined)
          .then(() => respond(MODEL_UNLOADED, { id }));
      }
    }
  }

  /** Describes a pinned model, whose version is '', or a published version. Undefined unless it is loaded. */
  describe(model: string, version: string): ModelDescription | undefined {
    const { accelerator } = this.options;
    const name = version === '' ? model : nameOf(version);
    return accelerator?.modelNames.includes(name) ? accelerator.describe(name) : undefined;
  }

  private route({ model, version }: Infer): Route {
    const { accelerator, upstreams } = this.options;
    const upstream = version === '' ? upstreams?.get(model) : undefined;
    if (upstream !== undefined) return { backend: upstream, model, provider: 'upstream' };
    return {
      backend: accelerator ?? { run: () => Promise.reject(new Error(NO_RUNTIME)) },
      model: version === '' ? model : nameOf(version),
      provider: accelerator?.provider ?? '',
    };
  }

  private async load({ id, model, chunks }: LoadModel): Promise<ModelLoaded> {
    const { accelerator, onUnloadable } = this.options;
    const folder = this.folderOf(id);
    try {
      if (accelerator === null) throw new Error(NO_RUNTIME);
      await accelerator.load({ name: nameOf(id), ...(await unpackModel(this.read(chunks), folder)) });
      this.unloadable.delete(id);
      return { id, error: '', isUnread: false };
    } catch (error) {
      await rm(folder, { recursive: true, force: true }).catch(() => undefined);
      const reason = error instanceof Error ? error.message : String(error);
      if (this.unloadable.get(id) !== reason) onUnloadable?.(model, reason);
      this.unloadable.set(id, reason);
      return { id, error: shortenError(error), isUnread: error instanceof ChunkMissing };
    }
  }

  private async unload(id: string): Promise<void> {
    try {
      await this.options.accelerator?.unload(nameOf(id));
    } finally {
      await rm(this.folderOf(id), { recursive: true, force: true });
    }
  }

  /** Reading a chunk verifies its hash, so a chunk that was damaged on disk is never run. */
  private *read(chunks: readonly Ref[]): Generator<Uint8Array> {
    for (const chunk of chunks) {
      const bytes = this.options.contents.get(chunk);
      if (bytes === undefined) throw new ChunkMissing('a chunk of the model is no longer held');
      yield bytes;
    }
  }

  private folderOf(id: string): string {
    return join(this.options.folder, hashBytes(id));
  }
}

/** A fault of this node's disk, which does not count against the version. */
class ChunkMissing extends Error {
  override readonly name = 'ChunkMissing';
}

/** A version's name in the accelerator. No configured model can have such a name. */
function nameOf(version: string): string {
  return `@sha256:${version}`;
}
