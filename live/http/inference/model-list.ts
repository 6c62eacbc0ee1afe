/** The models that a gateway lists to applications, in every API format. */
import type { Request } from 'express';
import { memoryOf } from '../../../core/models/registry.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { callerOf } from '../access/guard.ts';

export interface ListedModel {
  readonly name: string;
  /** The smallest context among the nodes that serve the model. Absent if none of them has reported one. */
  readonly contextTokens?: number;
  /** Absent if no node has reported them. */
  readonly capabilities?: readonly ('chat' | 'embeddings' | 'tools' | 'reasoning' | 'images')[];
}

/** The models of the gateway's configuration, and the published models that have a stable version. */
export function knownModels({ driver: { node } }: LiveNode): ListedModel[] {
  const names = new Set([
    ...node.config.models.map(({ name }) => name),
    ...(node.models?.registry.channels.keys() ?? []),
  ]);
  return [...names]
    .filter((name) => memoryOf(node, name) !== null)
    .sort((left, right) => (left < right ? -1 : 1))
    .map((name) => ({ name }));
}

/** The known models, without those that the caller could not reach even if every node were up. */
export async function usableModels(live: LiveNode, request: Request): Promise<ListedModel[]> {
  // The member page cannot choose other regions or trust levels, as API clients can.
  const isPage = request.get('Sec-Fetch-Site') === 'same-origin' && callerOf(request)?.key === undefined;
  // Without a board, the routes do not cover the peerings.
  const routes = isPage || live.board !== null ? await live.listRoutes() : [];
  // Clients cache this list but retry requests, so an outage must not remove a model.
  const blocked = routes
    .filter(({ afterRecovery }) => afterRecovery === 'blocked' || (isPage && afterRecovery === 'overridable'))
    .map(({ model }) => model);
  return knownModels(live).filter(({ name }) => !blocked.includes(name));
}
