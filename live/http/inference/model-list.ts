/** The models that a gateway lists to applications, in every API format. */
import type { Request } from 'express';
import type { Grant } from '../../../core/economy/api-keys/documents.ts';
import { apiKeysIn } from '../../../core/economy/api-keys/key-status.ts';
import { memoryOf } from '../../../core/models/registry.ts';
import type { ListedRoute } from '../../node/listed-route.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { callerOf, isGuarded } from '../access/guard.ts';
import { ApiError } from '../base/api-errors.ts';

export interface ListedModel extends Partial<
  Pick<ListedRoute, 'contextTokens' | 'capabilities' | 'afterRecovery'>
> {
  readonly name: string;
}

/** The models of the gateway's configuration, and the published models that have a stable version. */
export async function knownModels(live: LiveNode, request: Request): Promise<ListedModel[]> {
  const { node } = live.driver;
  const routes = await live.listRoutes(grantOf(live, request));
  const names = new Set([
    ...node.config.models.map(({ name }) => name),
    ...(node.models?.registry.channels.keys() ?? []),
  ]);
  return [...names]
    .filter((name) => memoryOf(node, name) !== null)
    .sort((left, right) => (left < right ? -1 : 1))
    .map((name) => ({ ...routes.find(({ model }) => model === name), name }));
}

/** Leaves out the models that the caller could not reach even if every node were up. Clients cache the list during an outage. */
export async function usableModels(live: LiveNode, request: Request): Promise<ListedModel[]> {
  const hasFixedTerms = isMemberPage(request) || grantOf(live, request) !== undefined;
  const hidden = hasFixedTerms ? ['blocked', 'overridable'] : ['blocked'];
  const models = await knownModels(live, request);
  // Without a board, the routes do not cover the peerings.
  if (live.board === null && !isMemberPage(request)) return models;
  return models.filter(({ afterRecovery = 'routed' }) => !hidden.includes(afterRecovery));
}

/** The member page cannot choose other regions or trust levels, as API clients can. */
function isMemberPage(request: Request): boolean {
  return request.get('Sec-Fetch-Site') === 'same-origin' && callerOf(request)?.key === undefined;
}

/** Returns the grant of the caller's API key. A key's owner can instead name it with the parameter `keyId`. */
function grantOf(live: LiveNode, request: Request): Grant | undefined {
  const caller = callerOf(request);
  const { keyId } = request.query;
  if (caller?.key !== undefined || typeof keyId !== 'string') return caller?.key?.grant;
  const grant = apiKeysIn(live.driver.node)?.entries.get(keyId)?.grant;
  // The anonymous port of `watershed live` identifies nobody.
  if (grant !== undefined && (grant.owner === caller?.peer || !isGuarded(request))) return grant;
  throw new ApiError(404, 'not_found', 'This gateway knows no API key of yours with this id.', {
    param: 'keyId',
  });
}
