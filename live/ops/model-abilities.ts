/** What a node's models can do, as it tells the gateways, and what a model can do on whichever node serves a request. */
import { z } from 'zod';
import type { LiveNode } from '../node/live-node.ts';
import { MODEL_CAPABILITIES, type ListedRoute, type ModelCapability } from '../node/listed-route.ts';
import { amountSchema, textSchema } from './neighbours.ts';

export const modelAbilitiesSchema = z.object({
  model: textSchema,
  contextTokens: amountSchema.optional(),
  capabilities: z.array(z.enum(MODEL_CAPABILITIES)).max(MODEL_CAPABILITIES.length).optional(),
});
export type ModelAbilities = z.output<typeof modelAbilitiesSchema>;

const UPSTREAM_TASKS = { chat: ['chat'], completion: [], embedding: ['embeddings'] } as const;

export function abilitiesOfModel(live: LiveNode, model: string): ModelAbilities {
  const upstream = live.upstreams.get(model);
  if (upstream !== undefined) {
    const { type } = upstream.config;
    const { contextTokens, capabilities: extras } = upstream.abilities;
    const tasks: ModelCapability[] = [...UPSTREAM_TASKS[type]];
    return { model, contextTokens, capabilities: type === 'chat' ? extras && [...tasks, ...extras] : tasks };
  }
  const description = live.describeLocalModel(model);
  if (description === undefined) return { model };
  const { task, hasChatTemplate, contextTokens } = description;
  return {
    model,
    ...(Number.isFinite(contextTokens) && { contextTokens }),
    capabilities: task === 'embedding' ? ['embeddings'] : hasChatTemplate ? ['chat'] : [],
  };
}

/** A request may go to any of the nodes, so a client can rely only on the smallest context and the common capabilities. */
export function commonAbilities(
  providers: readonly ModelAbilities[],
): Pick<ListedRoute, 'contextTokens' | 'capabilities'> {
  const contexts = providers.flatMap(({ contextTokens }) => contextTokens ?? []);
  const lists = providers.flatMap(({ capabilities }) => (capabilities === undefined ? [] : [capabilities]));
  return {
    ...(contexts.length > 0 && { contextTokens: Math.min(...contexts) }),
    ...(lists.length > 0 && {
      capabilities: lists[0]!.filter((capability) => lists.every((list) => list.includes(capability))),
    }),
  };
}
