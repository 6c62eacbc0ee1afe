/** Changes of the set of pod hosts that could give a majority to hosts which have missed a confirmed change (R6.1-11). */
import { SECOND_US } from '../../../core/kernel/time.ts';
import { rankOfName } from '../../base/identities.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type {
  ResolvedNode,
  ResolvedOrder,
  ResolvedScenario,
  ResolvedSwarm,
} from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { podsOf } from '../workload/orders.ts';

/** The time in which a majority confirms a change that other hosts miss. It must outlast their leases. */
const CONFIRMING_US = 9 * SECOND_US;
const EARLIEST_US = 5 * SECOND_US;
const AFTERWARDS_US = 25 * SECOND_US;
const MAX_PODS = 6;

/**
 * Partitions up to half of the pod hosts from the others, while owners withdraw consents and restrict regions. The
 * minority then gains the hosts that join late or, in a quarter of the other seeds, a host that was wiped or restored.
 *
 * `isAimed` ensures that the other hosts can confirm the changes, and that the minority misses them. Otherwise either
 * side may be the majority, and owners may retry at a gateway on a host of the minority.
 */
export function drawHostChanges(
  scenario: ResolvedScenario,
  window: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
  { isAimed = false } = {},
): { faults?: ResolvedFault[]; orders?: ResolvedOrder[] } {
  const draw = randomStream(seed, 'hostChanges');
  const cluster = scenario.pods?.[0]?.cluster;
  const hosts = scenario.nodes.filter((node) => node.cluster === cluster && node.podStorage !== null);
  const earliestUs = Math.max(window.fromUs, EARLIEST_US) + CONFIRMING_US;
  const joining = hosts.filter(({ joinsUs = 0 }) => joinsUs >= earliestUs);
  const informed = hosts.filter((host) => !joining.includes(host));
  const changeUs = joining[0]?.joinsUs ?? earliestUs + draw(10 * SECOND_US);
  const untilUs = Math.min(window.untilUs, changeUs + AFTERWARDS_US);
  if (informed.length < 2 || untilUs <= changeUs || (joining.length === 0 && draw(3) > 0)) return {};

  const takeHost = (): ResolvedNode => informed.splice(draw(informed.length - 1), 1)[0];
  const stale = Array.from({ length: Math.floor(informed.length / 2) }, takeHost);
  if (isAimed && !canConfirm(informed, stale)) return {};
  const atUs = changeUs - CONFIRMING_US;
  const orders = restrictionsOf(scenario, informed[0], atUs + SECOND_US);
  if (joining.length > 0)
    return { orders, faults: partition([...stale, ...joining], informed, atUs, untilUs) };

  const before: ResolvedFault[] =
    isAimed && stale.some(({ types }) => types.includes('gateway'))
      ? [{ kind: 'crash', atUs, untilUs: changeUs, nodes: stale.map(({ name }) => name) }]
      : partition(stale, informed, atUs, changeUs);
  const replaced = takeHost();
  const nodes = [replaced.name];
  const loss: ResolvedFault =
    draw(2) === 0
      ? { kind: 'wipe', atUs: changeUs - SECOND_US, untilUs: changeUs, nodes }
      : { kind: 'restore', atUs, untilUs: changeUs, nodes };
  return {
    orders,
    faults: [...before, loss, ...partition([...stale, replaced], informed, changeUs, untilUs)],
  };
}

/** Of two equal halves, the one with the lowest-ranked host is the majority. */
function canConfirm(side: readonly ResolvedNode[], other: readonly ResolvedNode[]): boolean {
  const lowestOf = (hosts: readonly ResolvedNode[]): number =>
    Math.min(...hosts.map(({ name }) => rankOfName(name)));
  return side.length > other.length || lowestOf(side) < lowestOf(other);
}

function partition(
  left: readonly ResolvedNode[],
  right: readonly ResolvedNode[],
  atUs: number,
  untilUs: number,
): ResolvedFault[] {
  const from = left.map(({ name }) => name);
  const to = right.map(({ name }) => name);
  return to.length === 0 ? [] : [{ kind: 'cut', atUs, untilUs, from, to, bothWays: true }];
}

/** Withdraws the consents for some pods, and restricts them to a host's region. */
function restrictionsOf(
  scenario: ResolvedScenario,
  { cluster, region }: ResolvedNode,
  atUs: number,
): ResolvedOrder[] {
  const pods = podsOf(scenario)
    .filter((pod) => pod.cluster === cluster)
    .slice(-MAX_PODS)
    .map(({ name }) => name);
  const policy = {
    allowedRegions: [region],
    requiredRegion: null,
    crossBorderAllowed: true,
    encryptionRequired: false,
    retention: { maxDays: null, legalHold: false },
  };
  return [
    { kind: 'withdrawConsents', atUs, pods },
    { kind: 'setPolicy', atUs, pods, policy },
  ];
}
