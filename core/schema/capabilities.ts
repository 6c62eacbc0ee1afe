import { MS_US } from '../kernel/time.ts';
import { PARAMETERS, type ParameterName, type Parameters } from './parameters.ts';

interface Capability {
  readonly about: string;
  /** What parameters are by then where nobody has set or decided another value. */
  readonly usual: Partial<Parameters>;
}

/**
 * What this release can do besides, once the clusters of a council have agreed on it (R8.2-1): others may not understand it before. A name is
 * never given to anything else.
 */
export const CAPABILITIES: Readonly<Record<string, Capability>> = {
  /** Bridges of early releases cannot read how long a request would wait. `docs/studies/overflow-threshold.md` compares other values. */
  overflow: {
    about: 'a request that would wait at home is offered to clusters that have room',
    usual: { leaveAfterUs: 500 * MS_US },
  },
};

export function isCapability(name: string): boolean {
  return Object.hasOwn(CAPABILITIES, name);
}

/** The same with what is usual once the protocol can do these things. */
export function withCapabilities(parameters: Parameters, names: readonly string[]): Parameters {
  const changed = names.filter(isCapability).flatMap((name) => Object.entries(CAPABILITIES[name].usual));
  const open = changed.filter(
    ([name]) => parameters[name as ParameterName] === PARAMETERS[name as ParameterName].default,
  );
  return open.length === 0 ? parameters : { ...parameters, ...Object.fromEntries(open) };
}
