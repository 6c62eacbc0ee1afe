import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import { drawMoment, drawOne, drawUs, type Sampler } from '../base/sampling.ts';
import { groupOf, mergeScripts, type GroupChange, type EventScript } from './variants.ts';

/** The largest wall clock error that the node faults produce (`MOST_OFF_US`). */
const AHEAD_US = 15 * SECOND_US;

/**
 * In three quarters of the seeds, makes new nodes join during the fault window, which usually ends before their planned
 * time. More of them then wait for operator approval, and meanwhile a fault hits them or their sponsor.
 */
export function drawArrivals({ nodes }: ResolvedScenario, chance: Sampler): EventScript {
  const { draw } = chance;
  const newcomers = nodes.filter(({ joinsUs }) => joinsUs !== undefined);
  if (newcomers.length === 0 || draw(3) === 0) return {};
  const groups: Record<string, GroupChange> = {};
  let script: EventScript = {};
  for (const node of newcomers) {
    if (groupOf(node) in groups) continue;
    const joinsUs = drawMoment(chance);
    const waits = node.approvedAfterUs !== undefined || (node.isAdmitted !== false && draw(2) === 0);
    const waitsUs = drawUs(chance, 1, 8);
    groups[groupOf(node)] = {
      joinsUs,
      ...(waits ? { approvedAfterUs: waitsUs } : {}),
      ...(node.leavesUs === undefined ? {} : { leavesUs: joinsUs + drawUs(chance, 1, 15) }),
    };
    if (waits || draw(3) === 0)
      script = mergeScripts(script, drawJoinFault(nodes, node, joinsUs, waits ? waitsUs : 0, chance));
  }
  const parameters = {
    pollTicketUs: drawUs(chance, 1, 3),
    joinWaitUs: drawUs(chance, 1, 2),
    ...(draw(3) === 0 ? { ticketUs: drawUs(chance, 4, 10) } : {}),
    ...(draw(3) === 0 ? { maxTickets: 1 } : {}),
  };
  return mergeScripts(script, { variant: { groups }, parameters });
}

function drawJoinFault(
  nodes: readonly ResolvedNode[],
  { name, cluster }: ResolvedNode,
  joinsUs: number,
  waitsUs: number,
  chance: Sampler,
): EventScript {
  // The sponsor is the node that a newcomer contacts first.
  const first = nodes.find(
    (one) => one.cluster === cluster && one.types.some((type) => type === 'index' || type === 'gateway'),
  );
  const own = { nodes: [name] };
  const sponsor = { nodes: [first?.name ?? name] };
  const atUs = waitsUs === 0 ? joinsUs - SECOND_US / 2 : joinsUs + chance.draw(waitsUs / 1_000) * 1_000;
  const untilUs = atUs + drawUs(chance, 2, 20);
  const away = (who: typeof own): EventScript => ({
    orders: [
      { kind: 'leave', atUs, ...who },
      { kind: 'join', atUs: untilUs, ...who },
    ],
  });
  return drawOne<EventScript>(chance, [
    { faults: [{ kind: 'crash', atUs, untilUs, ...sponsor }] },
    { faults: [{ kind: 'pause', atUs, untilUs, ...sponsor }] },
    { faults: [{ kind: 'restart', atUs, ...sponsor }] },
    away(sponsor),
    away(own),
    { faults: [{ kind: 'fullDisk', atUs, untilUs, ...own }] },
    { orders: [{ kind: 'join', atUs, ...own }] },
  ]);
}

/**
 * If admissions expire, shortens their term in half of the seeds so that they expire during the faults. In half of
 * those, a member's clock briefly jumps past the end of its own admission before the renewal.
 */
export function drawShortTerms({ clusters, nodes }: ResolvedScenario, chance: Sampler): EventScript {
  const cluster = clusters.find(({ operators }) => operators?.renewBeforeUs !== undefined);
  if (cluster === undefined || chance.draw(1) === 0) return {};
  const termUs = drawUs(chance, 20, 32);
  const renewBeforeUs = drawUs(chance, 6, 8);
  const variant = {
    clusters: { [cluster.name]: { operators: { ...cluster.operators!, termUs, renewBeforeUs } } },
  };
  const founders = nodes.filter((node) => node.cluster === cluster.name && node.joinsUs === undefined);
  if (founders.length === 0 || chance.draw(1) === 0) return { variant };
  const atUs = termUs - AHEAD_US + SECOND_US / 2;
  const ahead = { driftPpm: 0, offsetUs: AHEAD_US, stepUs: 0, nodes: [drawOne(chance, founders).name] };
  return { variant, faults: [{ kind: 'clock', atUs, untilUs: atUs + 2 * SECOND_US, ...ahead }] };
}
