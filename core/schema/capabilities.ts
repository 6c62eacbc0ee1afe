import { MS_US } from '../kernel/time.ts';
import { PARAMETERS, type ParameterName, type Parameters } from './parameters.ts';

interface Capability {
  readonly about: string;
  /** The new parameter defaults once the capability is enabled. */
  readonly usual: Partial<Parameters>;
}

/**
 * Protocol extensions that stay off until the clusters of a council enable them, because other implementations may not understand
 * them (R8.2-1). A name must never be reused.
 */
export const CAPABILITIES: Readonly<Record<string, Capability>> = {
  /** This value is also the default. `docs/studies/overflow-threshold.md` compares other values. */
  overflow: {
    about: 'a request that would queue locally is offered to peered clusters with free capacity',
    usual: { leaveAfterUs: 500 * MS_US },
  },
};

export function isCapability(name: string): boolean {
  return Object.hasOwn(CAPABILITIES, name);
}

/** Applies the defaults of the enabled capabilities to the parameters that still have their original default. */
export function withCapabilities(parameters: Parameters, names: readonly string[]): Parameters {
  const changed = names.filter(isCapability).flatMap((name) => Object.entries(CAPABILITIES[name].usual));
  const open = changed.filter(
    ([name]) => parameters[name as ParameterName] === PARAMETERS[name as ParameterName].default,
  );
  return open.length === 0 ? parameters : { ...parameters, ...Object.fromEntries(open) };
}
