import type {
  ResolvedComputer,
  ResolvedCosts,
  ResolvedNode,
  ResolvedScenario,
} from '../scenario/resolved.ts';
import { createRoots, drawKeyed } from '../engine/seeds.ts';

/** Random values for the hardware and network properties that the scenario leaves unset. */
export interface Hardware {
  readonly startsWithinUs?: number;
  readonly computers?: readonly ResolvedComputer[];
  /** Processing costs, applied to every node. */
  readonly costs?: ResolvedCosts;
  readonly duplicatePpm?: number;
  /** Small job limits for every node, so that queues fill. */
  readonly room?: Pick<ResolvedNode, 'slots' | 'queueLimit'>;
}

/** Keys of the random streams. */
const STARTS = 401;
const COMPUTERS = 402;
const COSTS = 403;
const ROOM = 404;
const DOUBLES = 405;
/** Each property is randomized with a probability of one in this number. */
const ONE_IN = 4;

const MAX_START_SPREAD_US = 5_000_000;
/** Upper bounds on the sampled costs. They exceed the costs measured on live nodes. */
const MAX_MESSAGE_US = 1_500;
const MAX_REQUEST_US = 5_000;
const MAX_FRAMING_BYTES = 500;
/** Maximum number of nodes that share one core. At these costs, the core can still handle their membership traffic. */
const MAX_NODES_PER_COMPUTER = 8;
const MAX_CORES = 4;
const MAX_DUPLICATE_PERCENT = 10;
const FEW_SLOTS = 2;
const SHORT_QUEUE = 3;

export function drawHardware(scenario: ResolvedScenario, seed: number): Hardware {
  const { nemesis } = createRoots(seed);
  /** Returns a whole number from 0 to `most`. */
  const draw = (about: number, what: number, most: number): number =>
    Math.floor((drawKeyed(nemesis, about, what) * (most + 1)) / 4294967296);
  const isDrawn = (about: number): boolean => draw(about, 0, ONE_IN - 1) === 0;
  const { startsWithinUs, computers, nodes, clusters, network } = scenario;
  const own = nodes.filter(
    ({ cluster }) => cluster === clusters[draw(COMPUTERS, 1, clusters.length - 1)].name,
  );
  const firstTogether = draw(COMPUTERS, 2, Math.max(0, own.length - MAX_NODES_PER_COMPUTER));
  const together: ResolvedComputer = {
    nodes: own.slice(firstTogether, firstTogether + MAX_NODES_PER_COMPUTER).map(({ name }) => name),
    cores: 1 + draw(COMPUTERS, 3, MAX_CORES - 1),
    models: draw(COMPUTERS, 4, 1) === 0 ? 'cpu' : 'gpu',
  };
  const costs: ResolvedCosts = {
    messageUs: draw(COSTS, 1, MAX_MESSAGE_US),
    requestUs: draw(COSTS, 2, MAX_REQUEST_US),
    framingBytes: draw(COSTS, 3, MAX_FRAMING_BYTES),
  };
  const hasCosts = nodes.some((node) => node.costs !== undefined);
  return {
    ...(startsWithinUs === undefined && isDrawn(STARTS)
      ? { startsWithinUs: 1 + draw(STARTS, 1, MAX_START_SPREAD_US - 1) }
      : {}),
    ...(computers === undefined && isDrawn(COMPUTERS) ? { computers: [together] } : {}),
    ...(!hasCosts && isDrawn(COSTS) ? { costs } : {}),
    ...(network.duplicatePpm === 0 && isDrawn(DOUBLES)
      ? { duplicatePpm: 10_000 * (1 + draw(DOUBLES, 1, MAX_DUPLICATE_PERCENT - 1)) }
      : {}),
    ...(isDrawn(ROOM)
      ? { room: { slots: 1 + draw(ROOM, 1, FEW_SLOTS - 1), queueLimit: draw(ROOM, 2, SHORT_QUEUE) } }
      : {}),
  };
}
