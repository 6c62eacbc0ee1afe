import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type {
  ResolvedModel,
  ResolvedNode,
  ResolvedScenario,
  ResolvedSwarm,
} from '../../scenario/resolved.ts';
import { drawCatalogue, type Catalogue } from './catalogues.ts';
import { randomStream } from '../base/random-streams.ts';
import type { Dice } from '../governance/proposals.ts';
import type { Habits } from '../workload/habits.ts';

export interface Releases extends Pick<Habits, 'askHabits'> {
  readonly catalogue?: Catalogue;
  readonly orders: readonly ResolvedOrder[];
  readonly faults: readonly ResolvedFault[];
  readonly parameters?: Partial<Parameters>;
}

const MAX_RELEASES = 8;
/** A request rate high enough that every canary node gets requests. */
const BUSY = { meanGapUs: 400 * MS_US, deadlineUs: 15 * SECOND_US };
/** A rate so low that most canaries get no request, and must run trial jobs. */
const IDLE = { ...BUSY, meanGapUs: 15 * SECOND_US };
const LOADS = [{}, { askHabits: IDLE }, { askHabits: BUSY }, { askHabits: BUSY }];

/**
 * If a scenario distributes a model, five seeds of six release its versions within seconds of each other. Operators
 * remove and pull versions meanwhile, and most releases come with a fault.
 */
export function drawReleases(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): Releases {
  const draw = randomStream(seed, 'releases');
  const { models, nodes, workloads } = scenario;
  const followersOf = ({ name }: ResolvedModel): ResolvedNode[] =>
    nodes.filter(({ wantedModels }) => wantedModels?.includes(name));
  const followed = models.filter((one) => followersOf(one).length > 0);
  if (followed.length === 0 || draw(5) === 0) return { orders: [], faults: [] };
  const planned = oneOf(followed, draw);
  const catalogue = planned.moves!.isIncluded ? undefined : drawCatalogue(scenario, planned, draw);
  const moving = [catalogue?.model ?? planned, ...(catalogue?.twin === undefined ? [] : [catalogue.twin])];
  const stage = { nodes, followers: followersOf(planned), draw };
  const orders: ResolvedOrder[] = [];
  const faults: ResolvedFault[] = [];
  const mostGapUs = Math.max(6 * SECOND_US, Math.floor((untilUs - fromUs) / 3));
  let atUs = fromUs + draw(mostGapUs);
  for (let i = 0; i < MAX_RELEASES && atUs < untilUs; i++) {
    for (const model of moving.filter((_, place) => place === 0 || draw(1) === 0)) {
      const { length } = model.moves!.versions;
      // Usually release the next version, and sometimes a random one.
      const version = 1 + (draw(3) === 0 ? draw(length - 1) : (i + 1) % length);
      orders.push({ kind: 'release', atUs, model: model.name, version });
      orders.push(...drawOrders(stage, model, version, atUs));
    }
    faults.push(...drawFault(stage, atUs));
    atUs += SECOND_US + draw(draw(1) === 0 ? 8 * SECOND_US : mostGapUs);
  }
  faults.push(...drawUnreached(stage, orders, randomStream(seed, 'unreachedClusters')));
  const canRaiseLoad = models.length === 1 && workloads.every(({ meanGapUs }) => meanGapUs > BUSY.meanGapUs);
  return {
    ...(catalogue === undefined ? {} : { catalogue }),
    orders: orders.filter((order) => order.atUs < untilUs),
    faults: faults.flatMap((fault) => within(fault, fromUs, untilUs)),
    parameters: drawWaits(draw),
    ...(canRaiseLoad && workloads.length > 0 ? LOADS[draw(LOADS.length - 1)] : {}),
  };
}

interface Stage {
  readonly nodes: readonly ResolvedNode[];
  readonly followers: readonly ResolvedNode[];
  readonly draw: Dice;
}

function oneOf<T>(items: readonly T[], draw: Dice): T {
  return items[draw(items.length - 1)];
}

function namesOf(nodes: readonly ResolvedNode[]): string[] {
  return nodes.map(({ name }) => name);
}

/** Samples timeouts that expire within a one-minute run. The longer canary waits leave time to repeat a query. */
function drawWaits(draw: Dice): Partial<Parameters> {
  const seconds = (least: number, most: number): number => (least + draw(most - least)) * SECOND_US;
  return {
    modelRoundUs: seconds(2, 5),
    chunkUs: seconds(3, 6),
    pullWaitUs: seconds(1, 2),
    pullWaitMostUs: seconds(4, 8),
    pullInFlight: draw(1) === 0 ? 1 : 2 + draw(3),
    passModelUs: seconds(10, 30),
    canaryWaitUs: draw(2) === 0 ? seconds(33, 40) : seconds(4, 12),
    trialJobs: 2 + draw(6),
    trialUs: seconds(2, 10),
    trialFailures: 1 + draw(2),
  };
}

/** Samples the orders that the publisher and operators give within seconds of a release. */
function drawOrders(
  { followers, draw }: Stage,
  { name: model, moves }: ResolvedModel,
  version: number,
  releasedUs: number,
): ResolvedOrder[] {
  const soonUs = (): number => releasedUs + draw(6 * SECOND_US);
  const one = oneOf(followers, draw);
  const what = draw(9);
  if (what <= 1) {
    const recalled = draw(1) === 0 ? version : 1 + draw(moves!.versions.length - 1);
    // Sometimes recall the version twice. The earlier deadline must apply.
    return Array.from({ length: 1 + draw(1) }, () => ({
      kind: 'recall',
      atUs: soonUs(),
      model,
      version: recalled,
      afterUs: draw(8) * SECOND_US,
    }));
  }
  if (what === 2) return [{ kind: 'update', atUs: soonUs(), nodes: [one.name], model }];
  if (what > 5) return [];
  // One node or a whole region removes the model, together or in turn. Most nodes then pull it again.
  const all = what === 3 ? [one] : followers.filter(({ region }) => region === one.region);
  const firstUs = soonUs();
  const apartUs = draw(1) * draw(1_500 * MS_US);
  return all.flatMap(({ name }, i): ResolvedOrder[] => {
    const order = { atUs: firstUs + i * apartUs, nodes: [name], model };
    const again: ResolvedOrder = { ...order, kind: 'pull', atUs: order.atUs + 1 + draw(10 * SECOND_US) };
    return [{ kind: 'remove', ...order }, ...(draw(3) === 0 ? [] : [again])];
  });
}

/** In half of the seeds, keeps the withdrawals from one cluster's compute nodes, so that they must learn of them from its peers. */
function drawUnreached(
  { nodes, followers }: Stage,
  orders: readonly ResolvedOrder[],
  draw: Dice,
): ResolvedFault[] {
  if (followers.every(({ cluster }) => cluster === followers[0].cluster)) return [];
  const { cluster } = oneOf(followers, draw);
  const names = namesOf(nodes.filter((node) => node.cluster === cluster && node.compute !== null));
  const recalls = draw(1) === 0 ? orders.filter(({ kind }) => kind === 'recall') : [];
  return recalls.map(({ atUs }) => ({
    kind: 'crash',
    atUs: atUs - MS_US,
    untilUs: atUs + MS_US,
    nodes: names,
  }));
}

/** Samples a fault for the nodes that download, serve or trial a version. */
function drawFault({ nodes, followers, draw }: Stage, releasedUs: number): ResolvedFault[] {
  const { cluster, name } = oneOf(followers, draw);
  const own = nodes.filter((node) => node.cluster === cluster);
  const all = namesOf(followers.filter((node) => node.cluster === cluster));
  const awhile = { atUs: releasedUs - SECOND_US, untilUs: releasedUs + (4 + draw(12)) * SECOND_US };
  const soonUs = releasedUs + draw(8 * SECOND_US);
  const inside = { from: [cluster], to: [cluster], bothWays: false };
  switch (draw(11)) {
    case 0:
      return [{ kind: draw(1) === 0 ? 'crash' : 'pause', ...awhile, nodes: [name] }];
    case 1:
      return [{ kind: 'restart', atUs: soonUs, nodes: all.filter((one) => one === name || draw(1) === 0) }];
    case 2:
      // Restart the nodes when they have downloaded only part of the version.
      return [
        { kind: 'stalledDisk', byUs: 300 * MS_US, ...awhile, nodes: all },
        { kind: 'restart', atUs: releasedUs + 3 * SECOND_US + draw(2 * SECOND_US), nodes: all },
      ];
    case 3: {
      // The slow disks stretch the download until the disks are full again.
      const turnUs = [100 * MS_US, 400 * MS_US];
      return [
        { kind: 'stalledDisk', byUs: 100 * MS_US, ...awhile, nodes: all },
        { kind: 'fullDisk', ...awhile, flap: { onUs: turnUs, offUs: turnUs }, nodes: all },
      ];
    }
    case 4:
      return [{ kind: 'loss', ppm: (5 + draw(15)) * 10_000, ...awhile, ...inside }];
    case 5:
    case 6: {
      // Both sides of the partition trial the version, and the accelerators on one side fail for unrelated reasons.
      const from = namesOf(own).filter((one) => one === name || draw(1) === 0);
      const to = namesOf(own).filter((one) => !from.includes(one));
      if (to.length === 0) return [];
      const failing = { ppm: 1_000_000, nodes: from.filter((one) => all.includes(one)) };
      return [
        { kind: 'cut', ...awhile, from, to, bothWays: true },
        { kind: 'failingAccelerator', ...awhile, ...failing },
      ];
    }
    case 7:
      return [{ kind: 'outOfMemory', ...awhile, nodes: all.filter((one) => one === name || draw(1) === 0) }];
    case 8: {
      const bridges = namesOf(own.filter(({ types }) => types.includes('bridge')));
      return bridges.length === 0 ? [] : [{ kind: 'restart', atUs: soonUs, nodes: bridges }];
    }
    case 9:
      // The node's first chunks rot during the download, and it restarts after it has switched to the version.
      return [
        { kind: 'bitRot', atUs: releasedUs + draw(SECOND_US), nodes: [name] },
        { kind: 'restart', atUs: awhile.untilUs, nodes: [name] },
      ];
    default:
      return [];
  }
}

function within(fault: ResolvedFault, fromUs: number, untilUs: number): ResolvedFault[] {
  const atUs = Math.max(fromUs, fault.atUs);
  if (atUs >= untilUs) return [];
  return [
    'untilUs' in fault ? { ...fault, atUs, untilUs: Math.min(untilUs, fault.untilUs!) } : { ...fault, atUs },
  ];
}
