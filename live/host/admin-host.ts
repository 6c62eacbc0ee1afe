import type { Logger } from 'pino';
import type { Identity } from '../base/identity.ts';
import { AdminError } from '../folder/admin-socket.ts';
import type { NodeSettings } from '../folder/settings.ts';
import type { PinnedModels } from './pinned-models.ts';
import type { NodeRuntime } from './runtime.ts';

/** The process that runs a node, as the routes of the admin socket see it. */
export interface AdminHost {
  readonly folder: string;
  readonly identity: Identity;
  readonly log: Logger;
  /** The settings in effect. */
  readonly settings: NodeSettings;
  /** Null while the node has no signed documents. */
  readonly models: PinnedModels | null;
  /** Also null while the node loads its models. */
  readonly runtime: NodeRuntime | null;
  /** Returns the keys of node.yaml whose changes are not in effect. */
  findStaleSettings(): string[];
}

/** Returns the running node. Throws AdminError if the node has no cluster yet, or is starting. */
export function runtimeOf({ runtime, models, folder }: AdminHost): NodeRuntime {
  if (runtime !== null) return runtime;
  if (models !== null) throw new AdminError('the node is still starting; try again shortly');
  throw new AdminError(`the node belongs to no cluster yet; run: watershed node join ${folder} INVITATION`);
}
