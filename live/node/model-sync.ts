import { MODEL, MODEL_STATE, REFUSED } from '../../core/schema/kinds.ts';
import {
  ORDER_CHECK,
  ORDER_PULL,
  ORDER_REMOVE,
  ORDER_UPDATE,
  type ModelOrder,
  type ModelState,
} from '../../core/schema/model-bodies.ts';
import { ERROR_CODES, isRetryable } from '../../core/schema/outcomes.ts';
import { OrderRefused } from './cluster-discovery.ts';
import type { NodeConsole } from '../../core/node/console.ts';

export interface ModelVersion {
  readonly modelId: string;
  /** For example `lifeos/sense-maker-v1@sha256:…`. Null if the model is not installed. */
  readonly installed: string | null;
  /** Null if the node knows of no release. */
  readonly latest: string | null;
  readonly installedVersion: number;
  readonly latestVersion: number;
  readonly isLoaded: boolean;
}

export interface ModelSync {
  pullModel(modelId: string): Promise<void>;
  removeModel(modelId: string): Promise<void>;
  checkVersion(modelId: string): Promise<ModelVersion>;
  updateModel(modelId: string): Promise<void>;
}

export class ModelRefused extends OrderRefused {
  override readonly name = 'ModelRefused';
}

/** Implements `ModelSync` by sending orders to a simulated or live node. */
export class NodeModels implements ModelSync {
  private readonly console: Pick<NodeConsole, 'ask'>;

  constructor(console: Pick<NodeConsole, 'ask'>) {
    this.console = console;
  }

  /** Resolves when the whole model is on disk. */
  async pullModel(modelId: string): Promise<void> {
    await this.order(ORDER_PULL, modelId);
  }

  /** Rejects if this is the last copy that a region must keep. */
  async removeModel(modelId: string): Promise<void> {
    await this.order(ORDER_REMOVE, modelId);
  }

  async checkVersion(modelId: string): Promise<ModelVersion> {
    const { installed, latest, isLoaded } = await this.order(ORDER_CHECK, modelId);
    return {
      modelId,
      installed: installed === null ? null : addressOf(modelId, installed.id),
      latest: latest === null ? null : addressOf(modelId, latest.id),
      installedVersion: installed?.version ?? 0,
      latestVersion: latest?.version ?? 0,
      isLoaded,
    };
  }

  /** Resolves when the latest version passes its trial. Rejects if it is rolled back. */
  async updateModel(modelId: string): Promise<void> {
    await this.order(ORDER_UPDATE, modelId);
  }

  private order(order: number, model: string): Promise<ModelState> {
    const body: ModelOrder = { order, model };
    return new Promise((resolve, reject) => {
      this.console.ask(MODEL, body, (reply) => {
        if (reply.kind === MODEL_STATE) resolve(reply.body);
        else if (reply.kind === REFUSED) {
          const { code, detail } = reply.body;
          reject(new ModelRefused(ERROR_CODES[code], detail, isRetryable(code)));
        } else return false;
        return true;
      });
    });
  }
}

export function addressOf(model: string, id: string): string {
  return `${model}@sha256:${id}`;
}
