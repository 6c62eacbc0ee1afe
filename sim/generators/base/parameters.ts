import type { ParameterName, Parameters } from '../../../core/schema/parameters.ts';
import { drawKeyed, keyOfName } from '../../engine/seeds.ts';

const MS = 1_000;
const S = 1_000 * MS;

/**
 * Ranges in which the protocol keeps its invariants, for any combination of these parameters. Dependent timeouts stay
 * near their defaults: three heartbeats fit into the failure timeout, three renewals into a lease, and several
 * keep-alives into a request timeout.
 */
export const PARAMETER_RANGES: Readonly<Partial<Record<ParameterName, readonly [number, number]>>> = {
  heartbeatUs: [500 * MS, 1_200 * MS],
  silentAfterUs: [5 * S, 10 * S],
  sweepUs: [100 * MS, S],
  findTimeoutUs: [400 * MS, S],
  workingUs: [500 * MS, S],
  silenceUs: [3 * S, 5 * S],
  leaveAfterUs: [0, 2 * S],
  retries: [1, 4],
  retryBudgetLeast: [1, 4],
  breakerFailures: [2, 5],
  breakerLeastUs: [S, 10 * S],
  breakerPool: [0, 12],
  maxTargets: [8, 64],
  targetForgetUs: [10 * S, 600 * S],
  maxSearches: [6, 64],
  maxRecalled: [2, 16],
  recallUs: [20 * S, 600 * S],
  indexRestUs: [500 * MS, 4 * S],
  publicEveryUs: [S, 60 * S],
  publicBurst: [1, 10],
  modelRoundUs: [2 * S, 8 * S],
  pullInFlight: [1, 6],
  askHolders: [2, 16],
  chunkUs: [8 * S, 20 * S],
  pullWaitUs: [S, 4 * S],
  passModelUs: [20 * S, 600 * S],
  keepCopyUs: [5 * S, 10 * S],
  canaryWaitUs: [10 * S, 20 * S],
  trialJobs: [2, 20],
  trialUs: [4 * S, 30 * S],
  trialFailures: [1, 4],
  risePeerUs: [5 * S, 60 * S],
  conductSaveUs: [5 * S, 60 * S],
  levelUs: [10 * S, 30 * S],
  maxSpeakers: [4, 64],
  maxAgents: [1, 8],
  exchangeUs: [4 * S, 15 * S],
  exchangeFanout: [1, 4],
  passUs: [100 * MS, 500 * MS],
  passFanout: [1, 4],
  announceTo: [1, 4],
  sessionUs: [500 * MS, S],
  sessionSilentUs: [3 * S, 6 * S],
  offersUs: [2 * S, 8 * S],
  clusterRoundUs: [5 * S, 30 * S],
  clusterNewsUs: [100 * MS, S],
  clusterForgetUs: [60 * S, 600 * S],
  probeUs: [700 * MS, 1_500 * MS],
  indirectProbes: [2, 5],
  nacks: [0, 1],
  buddy: [0, 1],
  suspicionMult: [4, 6],
  suspicionMaxMult: [4, 8],
  healthMax: [2, 10],
  gossipUs: [100 * MS, 300 * MS],
  gossipNodes: [2, 5],
  retransmitMult: [3, 6],
  maxNewcomers: [0, 8],
  syncUs: [5 * S, 30 * S],
  forgetUs: [60 * S, 600 * S],
  joinUs: [200 * MS, S],
  joinWaitUs: [4 * S, 10 * S],
  pollTicketUs: [4 * S, 30 * S],
  drainUs: [15 * S, 60 * S],
  podCopies: [2, 4],
  podLeaseUs: [5 * S, 10 * S],
  podRenewUs: [S, 1_500 * MS],
  podPushUs: [200 * MS, S],
  podRepairUs: [2 * S, 8 * S],
  podRepairAfterUs: [10 * S, 60 * S],
  podMoveUs: [15 * S, 600 * S],
  podSilenceUs: [2 * S, 4 * S],
  maxPodRequests: [6, 64],
};

/** Keys of the random streams. */
const IS_CHANGED = 1;
const VALUE = 2;
const AT_ALL = 3;
/** Each parameter is changed with a probability of one in this number. */
const ONE_IN = 5;

/** Parameters that may change on a single running node. All others must be equal across a cluster from the start. */
const SETTABLE_PER_NODE: readonly ParameterName[] = [
  'retries',
  'retryBudgetLeast',
  'leaveAfterUs',
  'maxSearches',
  'maxAgents',
  'maxPodRequests',
  'gossipUs',
  'gossipNodes',
  'retransmitMult',
  'syncUs',
  'indirectProbes',
  'exchangeUs',
  'exchangeFanout',
  'passUs',
  'passFanout',
  'announceTo',
  'clusterRoundUs',
  'modelRoundUs',
  'pullInFlight',
  'askHolders',
  'podPushUs',
  'podRepairUs',
];

/** Samples about three settings for an operator to change on a running node. */
export function drawSettings(root: number): Partial<Parameters> {
  return drawAmong(SETTABLE_PER_NODE, root, SETTABLE_PER_NODE.length / 3);
}

/** Samples overrides of the scenario's parameters. Half of the seeds get none. */
export function drawParameters(root: number): Partial<Parameters> {
  if (drawKeyed(root, 0, AT_ALL) % 2 === 0) return {};
  return drawAmong(Object.keys(PARAMETER_RANGES) as ParameterName[], root, ONE_IN);
}

function drawAmong(names: readonly ParameterName[], root: number, oneIn: number): Partial<Parameters> {
  return Object.fromEntries(
    names
      .filter((name) => drawKeyed(root, keyOfName(name), IS_CHANGED) % oneIn < 1)
      .map((name) => {
        const [least, most] = PARAMETER_RANGES[name]!;
        return [
          name,
          least + Math.floor((drawKeyed(root, keyOfName(name), VALUE) * (most - least + 1)) / 4294967296),
        ];
      }),
  );
}
