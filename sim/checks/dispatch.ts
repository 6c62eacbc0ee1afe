import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Kind } from '../../core/kernel/payload.ts';
import { NOTES } from '../../core/schema/kinds.ts';
import { KINDS } from '../../core/node/protocol.ts';
import type { Invariant, Subject, Watches } from '../invariants/support/invariant.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { isSuspended } from './suspensions.ts';

/** The list of all invariants, with null in place of those that are disabled for this run. */
export type ActiveInvariants = readonly (Invariant | null)[];

/** Disables the suspended invariants. Unless `isChecking` is set, also disables those for features that the scenario lacks. */
export function selectInvariants(
  all: readonly Invariant[],
  scenario: ResolvedScenario,
  isChecking: boolean,
): ActiveInvariants {
  const { nodes, pods, agents, models, publishers, clusters, assemblies } = scenario;
  const has: Record<Subject, boolean> = {
    pods: pods !== undefined || nodes.some(({ podStorage }) => podStorage !== null),
    agents: agents !== undefined,
    releases: publishers !== undefined || models.some(({ moves }) => moves !== undefined),
    decisions: assemblies !== undefined || clusters.some(({ governance }) => governance !== undefined),
    streams: scenario.workloads.some(({ streaming }) => streaming !== undefined),
  };
  return all.map((one) => {
    const isIdle = !isChecking && one.subject !== undefined && !has[one.subject];
    return isIdle || isSuspended(scenario, one) ? null : one;
  });
}

type Call<Arguments extends unknown[]> = (checks: ActiveInvariants, world: World, ...rest: Arguments) => void;

/** Functions that call the subscribed invariants in order. The arrays are indexed by message kind or note type. */
export interface Dispatch {
  readonly handled: readonly Call<[envelope: Envelope, cause: number]>[];
  readonly sent: readonly Call<[envelope: Envelope]>[];
  readonly noted: readonly Call<[envelope: Envelope]>[];
  readonly step: Call<[machine: Machine, monoUs: number]>;
  readonly tick: Call<[]>;
}

const ARGUMENTS = {
  onHandled: 'world, envelope, cause',
  onSent: 'world, envelope',
  onNoted: 'world, envelope',
  onStep: 'world, machine, monoUs',
  onTick: 'world',
} as const;

/** Cache keyed by invariant names. Runs share the functions so that V8's optimized code is reused. */
const dispatches = new Map<string, Dispatch>();

export function dispatchOf(all: readonly Invariant[]): Dispatch {
  const key = all.map(({ name }) => name).join();
  if (!dispatches.has(key)) dispatches.set(key, compileDispatch(all));
  return dispatches.get(key)!;
}

/**
 * Generates one call site per invariant, because a loop would have a megamorphic call site that V8 cannot inline. The
 * generated code contains only list indexes and hook names.
 */
function compileDispatch(invariants: readonly Invariant[]): Dispatch {
  const compiled = new Map<string, Call<unknown[]>>();
  const compile = (hook: keyof typeof ARGUMENTS, isWatching: (watches: Watches) => boolean | undefined) => {
    const calls = invariants.flatMap((one, i) =>
      one[hook] !== undefined && isWatching(one.watches) ? `checks[${i}]?.${hook}(${ARGUMENTS[hook]});` : [],
    );
    const body = calls.join('\n');
    if (!compiled.has(body))
      // eslint-disable-next-line no-restricted-globals
      compiled.set(body, new Function('checks', ARGUMENTS[hook], body) as Call<unknown[]>);
    return compiled.get(body)!;
  };
  return {
    handled: Array.from(KINDS, (_, kind) =>
      compile('onHandled', ({ handled }) => handled?.includes(kind as Kind)),
    ),
    sent: Array.from(KINDS, (_, kind) => compile('onSent', ({ sent }) => sent?.includes(kind as Kind))),
    noted: Array.from(NOTES, (_, note) => compile('onNoted', ({ notes }) => notes?.includes(note))),
    step: compile('onStep', ({ steps }) => steps),
    tick: compile('onTick', ({ ticks }) => ticks),
  };
}
