/** Explains a failure by repeating its run with an `ActivityLog`, so that passing runs record nothing. */
import { eventBudgetOf } from '../../base/run-limits.ts';
import { Simulation } from '../../run/simulate.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import type { Watcher, World } from '../../world/world.ts';
import { ActivityLog, wordsOf, type Activity } from './activity-log.ts';
import { rankDisturbances, type Disturbance } from './disturbances.ts';

const MAX_NAMED_NODES = 6;
/** If the failure names fewer nodes, related nodes are added up to this number. */
const USUAL_NODES = 2;
const MAX_FAULTS = 8;

/** The circumstances of a failure. It is plain data, because it is sent between threads. */
export interface Explanation {
  /** The time of a violation or an exception. For other failures, the simulated second in which they were detected. */
  readonly atUs: number;
  /** The event that failed, or null if a periodic check detected the failure. */
  readonly event: number | null;
  /** True if the run threw an exception, so that it leaves no complete recording. */
  readonly isAborted: boolean;
  /** A time at which a run can stop and still report the failure, or null if it must run to its end. */
  readonly stopUs: number | null;
  /** The start of the recovery phase, or null if it had not begun. */
  readonly recoveryUs: number | null;
  /** The request, pod or node to ask `watershed why` about. */
  readonly subject: { readonly kind: 'request' | 'pod' | 'node'; readonly name: string } | null;
  readonly nodes: readonly {
    readonly name: string;
    /** False if the failure's message does not name this node. */
    readonly isNamed: boolean;
    readonly activity: readonly Activity[];
  }[];
  readonly faults: readonly Disturbance[];
  readonly omittedFaults: number;
}

/**
 * Repeats a run until it fails with `reason`, which is its verdict's first reason or its exception's message.
 * Returns null if the run cannot start or does not fail in that way again, e.g. because an extension is nondeterministic.
 */
export function explainFailure(
  createScenario: () => ResolvedScenario,
  reason: string,
  watchers: readonly Watcher[] = [],
): Explanation | null {
  const words = [...new Set(wordsOf(reason))];
  const log = new ActivityLog(words.filter(isKeyword).map((word) => word.replace(/^noted-/, '')));
  let simulation: Simulation | undefined;
  let isAborted = false;
  try {
    const scenario = createScenario();
    simulation = new Simulation(scenario, {
      mostEvents: eventBudgetOf(scenario),
      watchers: [log, ...watchers],
    });
    do {
      if (simulation.isDone) return null;
      log.commit();
      simulation.advance();
      // A verdict lists stalls only if it takes the run to be complete.
    } while (!simulation.checker.verdict(simulation.world, true).reasons.includes(reason));
  } catch (error) {
    if (simulation === undefined || (error as Error).message !== reason) return null;
    isAborted = true;
  }
  const { world, checker } = simulation;
  const { calm, durationUs, invariants = [] } = world.scenario;
  const violation = isAborted ? undefined : checker.breaches().at(0);
  const atUs = violation?.atUs ?? world.nowUs;
  // A periodic check, such as an extension's, reports the number of the last event, which is unrelated.
  const isPeriodic = atUs === world.nowUs || invariants.some(({ name }) => name === violation?.invariant);
  log.commit(atUs, violation?.event);
  const nodes = selectNodes(world, words, log);
  const named = nodes.filter((name) => words.includes(name));
  const faults = rankDisturbances(world, named.length > 0 ? named : nodes, atUs);
  const recoveryUs = calm?.fromUs ?? Infinity;
  return {
    atUs,
    event: isAborted ? world.events : isPeriodic ? null : violation!.event,
    isAborted,
    stopUs: violation !== undefined && world.nowUs < durationUs ? world.nowUs : null,
    recoveryUs: recoveryUs <= atUs ? recoveryUs : null,
    subject: findSubject(world, words, nodes),
    nodes: nodes.map((name) => ({ name, isNamed: named.includes(name), activity: log.listLast(name) })),
    faults: faults.slice(0, MAX_FAULTS).sort((left, right) => left.atUs - right.atUs),
    omittedFaults: Math.max(0, faults.length - MAX_FAULTS),
  };
}

/** Returns true for the name of a node, pod, model, request, agent, error or note. */
function isKeyword(word: string): boolean {
  return /\/|^[ra]\d+$|^[A-Z_]{4,}$|^noted-/.test(word);
}

/** Returns the named nodes and those that dealt with the failure's subject, or else the last to refuse or decide. */
function selectNodes({ scenario }: World, words: readonly string[], log: ActivityLog): string[] {
  const named = words.filter((word) => scenario.nodes.some(({ name }) => name === word));
  if (named.length >= USUAL_NODES) return named.slice(0, MAX_NAMED_NODES);
  const related = [...named, ...log.listNodes('subject'), ...log.listNodes('peer')];
  const candidates =
    related.length > 0 ? related : [...log.listNodes('refusal'), ...log.listNodes('decision')];
  const inNamedCluster = candidates.filter((node) => words.includes(node.split('/')[0]));
  return [...new Set([...named, ...inNamedCluster, ...candidates])].slice(0, USUAL_NODES);
}

function findSubject(
  world: World,
  words: readonly string[],
  nodes: readonly string[],
): Explanation['subject'] {
  const request = words.find((word) => /^r[1-9]\d*$/.test(word) && Number(word.slice(1)) <= world.users.sent);
  if (request !== undefined) return { kind: 'request', name: request };
  const pod = world.podOwners.pods.find(({ name }) => words.includes(name));
  if (pod !== undefined) return { kind: 'pod', name: pod.name };
  return nodes.length === 0 ? null : { kind: 'node', name: nodes[0] };
}
