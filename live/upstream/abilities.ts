/** The record of what one upstream can do, from the operator's entry, the server's own report and the server's defaults. */
import type { Capability, UpstreamConfig } from './config.ts';

/** The context that coding agents need for their instructions, their tools and some work. */
export const AGENT_CONTEXT_TOKENS = 32_768;
/** The number of requests that each kind of server runs at once by default. */
export const DEFAULT_SLOTS = { ollama: 1, 'llama.cpp': 4, vllm: 256, generic: 8 } as const;

/** The facts that a server has told the node. A missing field is unknown. */
export interface Reported {
  readonly contextTokens?: number | undefined;
  /** What prevents a larger context. */
  readonly contextLimit?: 'model' | 'memory' | 'server' | 'settings' | undefined;
  readonly slots?: number | undefined;
  /** The file of the model's weights, which several names may share. */
  readonly weights?: string | undefined;
  readonly capabilities?: readonly Capability[] | undefined;
}

export interface Abilities extends Omit<Reported, 'weights'> {
  readonly slots: number;
  readonly slotsSource: 'settings' | 'server' | 'default';
}

/** A stated number can only lower a reported one, because the server would not honour a higher one. */
export function abilitiesOf(config: UpstreamConfig, reported: Reported): Abilities {
  const isContextStated = (config.context ?? Infinity) < (reported.contextTokens ?? Infinity);
  const isSlotsStated = config.slots !== undefined && config.slots <= (reported.slots ?? Infinity);
  return {
    contextTokens: isContextStated ? config.context : reported.contextTokens,
    contextLimit: isContextStated ? 'settings' : reported.contextLimit,
    slots: isSlotsStated ? config.slots : (reported.slots ?? DEFAULT_SLOTS[config.server]),
    slotsSource: isSlotsStated ? 'settings' : reported.slots === undefined ? 'default' : 'server',
    capabilities: config.capabilities ?? reported.capabilities,
  };
}

/** Returns true only if the model is known to lack the capability. */
export function lacks({ capabilities }: Abilities, capability: Capability): boolean {
  return capabilities?.includes(capability) === false;
}

/** Returns a positive whole number from a server's JSON, or undefined. */
export function positive(value: unknown): number | undefined {
  return Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : undefined;
}
