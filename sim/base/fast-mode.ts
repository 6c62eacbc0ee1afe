/**
 * Fast mode runs the same core with longer timers while no fault is near. This file decides when that is safe, and
 * `world/pace.ts` applies it.
 */
import { SECOND_US } from '../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS, type ParameterName } from '../../core/schema/parameters.ts';
import type { ResolvedFault, ResolvedScenario } from '../scenario/resolved.ts';

/** The parameters that fast mode lengthens. Heartbeats are not among them, because routing uses their load reports. */
export const STRETCHED_INTERVALS: readonly ParameterName[] = ['workingUs', 'probeUs', 'sessionUs'];
export const STRETCHED_TIMEOUTS: readonly ParameterName[] = ['silenceUs', 'sessionSilentUs'];

/** The built-in invariants that fast mode checks. They cost little, and do not depend on timers. */
export const FAST_GUARANTEES: readonly string[] = [
  'regions-honoured',
  'trust-honoured',
  'exports-honoured',
  'one-crossing',
];

/** After this many requests, fast mode records no steps for requests that succeed at the first attempt. */
export const FULL_TRACES = 10_000;

/** The time that nodes get to discover each other after the start, and to converge after a later change. */
const START_US = 20 * SECOND_US;
const RECOVERY_US = 60 * SECOND_US;

/** Returns a copy of the scenario with fast mode on or off. The mode is part of the scenario's hash. */
export function withFastMode(scenario: ResolvedScenario, isFast = true): ResolvedScenario {
  if (typeof isFast !== 'boolean')
    throw new RangeError(`fast must be true or false, not ${JSON.stringify(isFast)}`);
  if (isFast && scenario.aggregate !== undefined)
    throw new RangeError(`fast mode needs the message level, but ${scenario.name} has "fidelity: aggregate"`);
  const copy = { ...scenario };
  if (isFast) copy.isFast = true;
  else delete copy.isFast;
  return copy;
}

/** Marks the results of a run in fast mode. */
export interface FastReport {
  /** Describes the messages and checks that the run left out. */
  readonly omits: readonly string[];
}

/** Returns the `fast` field of a summary or report. A full run has none. */
export function reportFastMode(scenario: ResolvedScenario): { fast?: FastReport } {
  return scenario.isFast === true ? { fast: { omits: listOmissions(scenario) } } : {};
}

/** Lists the messages and checks that fast mode leaves out, if it is on. */
export function listOmissions(scenario: ResolvedScenario): string[] {
  if (scenario.isFast !== true) return [];
  const messages =
    'most stream pieces, keep-alives and probes while no fault is near, so message counts are too low';
  return [
    ...(listObstacles(scenario).length === 0 ? [messages] : []),
    `all built-in invariants except ${FAST_GUARANTEES.join(', ')}`,
    'the steps of first-attempt successes in requests.jsonl, after 10,000 requests',
  ];
}

/** Lists the features of a scenario whose results longer timers would change. With any of them, no timer changes. */
export function listObstacles(scenario: ResolvedScenario): string[] {
  const { nodes, clusters, network, parameters } = scenario;
  const features = {
    'background message loss': network.lossPpm > 0,
    'links with latencies close to the timeouts': hasSlowLinks(scenario),
    'nodes with less than 10 Mbit/s': nodes.some((node) => node.bandwidthBytesPerSecond < 1_250_000),
    'message costs or shared computers':
      scenario.computers !== undefined || nodes.some(({ costs }) => costs !== undefined),
    'its own keep-alive, probe or session timers': [
      ...STRETCHED_INTERVALS,
      ...STRETCHED_TIMEOUTS,
      'probeTimeoutUs' as const,
    ].some((name) => parameters[name] !== DEFAULT_PARAMETERS[name]),
    'orders that set parameters': scenario.orders?.some(({ kind }) => kind === 'set'),
    'faults that wait for an event': scenario.faults.some(({ after }) => after !== undefined),
    'a recovery phase': scenario.calm !== undefined,
    'Byzantine nodes': (scenario.malice ?? []).length > 0,
    'pods or agents': scenario.pods !== undefined || scenario.agents !== undefined,
    'model distribution': nodes.some(({ wantedModels = [] }) => wantedModels.length > 0),
    votes: clusters.some(({ governance }) => governance !== undefined),
    'admissions that expire or need approval':
      scenario.hasBoards === true ||
      clusters.some(({ operators }) => operators?.termUs !== undefined) ||
      nodes.some(({ approvedAfterUs }) => approvedAfterUs !== undefined),
    'unreachable nodes': nodes.some(({ isUnreachable }) => isUnreachable),
  };
  return Object.entries(features).flatMap(([feature, isPresent]) => (isPresent === true ? [feature] : []));
}

/** Returns true if a probe within a cluster, or a request between clusters, may time out without any fault. */
function hasSlowLinks({ nodes, clusters, regions, network, parameters }: ResolvedScenario): boolean {
  const isSlow = (members: typeof nodes, timeoutUs: number): boolean => {
    const paths = new Set(members.map(({ region }) => region));
    const used = regions.flatMap(({ path }, i) => (paths.has(path) ? [i] : []));
    return used.some((from) => used.some((to) => 3 * network.oneWayP95Us[from][to] > timeoutUs));
  };
  const members = clusters.map(({ name }) => nodes.filter(({ cluster }) => cluster === name));
  return isSlow(nodes, parameters.silenceUs) || members.some((own) => isSlow(own, parameters.probeTimeoutUs));
}

export interface Period {
  readonly fromUs: number;
  readonly untilUs: number;
}

/** Lists the periods in which failure detection matters, so that the usual timers must be in force. */
export function listDisturbances(scenario: ResolvedScenario): Period[] {
  if (listObstacles(scenario).length > 0) return [{ fromUs: 0, untilUs: Infinity }];
  const { faults, nodes, peerings, orders = [], rollouts = [], startsWithinUs = 0 } = scenario;
  const plannedUs = [
    ...[...orders, ...rollouts].map(({ atUs }) => atUs),
    ...[...orders, ...peerings].map((one) => ('untilUs' in one ? one.untilUs : null)),
    ...peerings.map(({ fromUs }) => fromUs || null),
    ...nodes.flatMap(({ joinsUs, leavesUs }) => [joinsUs, leavesUs]),
  ].filter((atUs) => typeof atUs === 'number');
  return [
    { fromUs: 0, untilUs: startsWithinUs + START_US },
    ...plannedUs.map((atUs) => withRecovery(atUs, atUs + scenario.parameters.drainUs)),
    ...faults.flatMap((fault) => {
      const endUs = 'untilUs' in fault ? (fault.untilUs ?? Infinity) : fault.atUs;
      return isSteady(fault)
        ? [withRecovery(fault.atUs), withRecovery(endUs)]
        : [withRecovery(fault.atUs, endUs)];
    }),
  ];
}

function withRecovery(fromUs: number, untilUs = fromUs): Period {
  return { fromUs, untilUs: untilUs + RECOVERY_US };
}

/** Returns true if no request times out on the fault once it has been detected: a crash, or a partition of clusters. */
function isSteady(fault: ResolvedFault): boolean {
  if ('flap' in fault) return false;
  if (fault.kind === 'crash') return fault.point === undefined;
  if (fault.kind !== 'cut' || !fault.bothWays || fault.only !== undefined) return false;
  const sides = [fault, ...(fault.more ?? [])].flatMap(({ from, to }) => [...from, ...to]);
  return sides.every((name) => !name.includes('/'));
}
