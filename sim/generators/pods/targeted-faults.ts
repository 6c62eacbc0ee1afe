import type { Parameters } from '../../../core/schema/parameters.ts';
import { randomStream } from '../base/random-streams.ts';
import { podsOf } from '../workload/orders.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder, ResolvedScenario } from '../../scenario/resolved.ts';

export interface TargetedFaults {
  readonly faults: readonly ResolvedFault[];
  readonly orders: readonly ResolvedOrder[];
  readonly parameters: Partial<Parameters>;
}

/** The cluster and the time window in which people use pods or agents, before the recovery phase. */
export interface FaultWindow {
  readonly cluster: string;
  /** The pod hosts or the agent hosts, in random order. */
  readonly nodes: readonly string[];
  readonly gateway: string;
  readonly pods: readonly string[];
  readonly atUs: number;
  readonly untilUs: number;
  readonly draw: (most: number) => number;
}

type TargetedFaultGenerator = (scene: FaultWindow) => Partial<TargetedFaults>;

const NONE: TargetedFaults = { faults: [], orders: [], parameters: {} };
const SECOND_US = 1_000_000;
/** The recovery phase never starts before this fraction of the run. */
const FAULT_SHARE = 0.45;
const SHORTEST_US = 8 * SECOND_US;
const LONGEST_US = 30 * SECOND_US;
const MAX_PODS = 6;
const AT_HOME = {
  allowedRegions: [],
  requiredRegion: null,
  crossBorderAllowed: false,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};

/** The messages of the pod protocol. Key messages are rare, so they are listed twice. */
const MESSAGES = [
  'REPLICATE/pod',
  'REPLICATE/pod-offer',
  'REPLICATE/pod-kept',
  'REPLICATE/pod-chunk',
  'ANNOUNCE/pod-inventory',
  'ANNOUNCE/pod-versions',
  'REPLICATE/pod-key',
  'REPLICATE/pod-key',
  'REPLICATE/pod-law',
  'REPLICATE/pod-law-kept',
  'RESPONSE/lease',
  'RESPONSE/pod-written',
  'RESPONSE/pod',
];

/** Drops or delays one kind of message. In half of the cases a host also crashes, so that another takes over. */
function missMessages({ cluster, nodes, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const only = [MESSAGES[draw(MESSAGES.length - 1)]];
  const links = { atUs, untilUs, from: [cluster], to: [cluster], bothWays: false, only };
  const disruptions: ResolvedFault[] = [
    { kind: 'cut', ...links },
    { kind: 'hold', ...links },
    { kind: 'delay', ...links, addUs: SECOND_US + draw(4 * SECOND_US) },
  ];
  const awayUs = atUs + draw(Math.floor((untilUs - atUs) / 2));
  const away: ResolvedFault = { kind: 'crash', atUs: awayUs, untilUs, nodes: [nodes[0]] };
  return { faults: [disruptions[draw(disruptions.length - 1)], ...(draw(1) === 0 ? [away] : [])] };
}

/** Stalls disks, so that a decision may be outdated by the time its write completes. */
function stallDisks({ nodes, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const byUs = SECOND_US / 2 + draw(4 * SECOND_US);
  return { faults: [{ kind: 'stalledDisk', atUs, untilUs, nodes: nodes.slice(0, 1 + draw(1)), byUs }] };
}

/** One host's disk or incoming messages lag by seconds, while owners change policies twice in a row and delete pods. */
function outrunHost({ cluster, nodes, pods, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const lagUs = SECOND_US + draw(2 * SECOND_US);
  const links = { from: [cluster], to: [nodes[0]], bothWays: false, only: [...new Set(MESSAGES)] };
  const drawPods = (): string[] => [
    ...new Set(Array.from({ length: 2 * MAX_PODS }, () => pods[draw(pods.length - 1)])),
  ];
  const changed = drawPods();
  const startUs = untilUs - SHORTEST_US;
  const orders = [0, 1].map((i): ResolvedOrder => ({
    kind: 'setPolicy',
    atUs: startUs + i,
    pods: changed,
    policy: AT_HOME,
  }));
  return {
    faults: [
      draw(1) === 0
        ? { kind: 'stalledDisk', atUs, untilUs, nodes: [nodes[0]], byUs: lagUs }
        : { kind: 'delay', atUs, untilUs, ...links, addUs: lagUs },
    ],
    orders: [
      ...orders,
      { kind: 'deletePods', atUs: startUs + SHORTEST_US / 2, pods: draw(1) === 0 ? [...pods] : drawPods() },
    ],
  };
}

/** Fills a host's disk for long enough that other hosts take over, and shortens the repair delay. */
function fillDisk({ nodes, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  return {
    faults: [{ kind: 'fullDisk', atUs, untilUs: untilUs + LONGEST_US, nodes: [nodes[0]] }],
    parameters: { podRepairUs: 2 * SECOND_US, podRepairAfterUs: 10 * SECOND_US },
  };
}

/** Stops a host's disk while the host still answers probes, so that writes must skip it. */
function hangDisk({ nodes, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  return { faults: [{ kind: 'stalledDisk', atUs, untilUs, nodes: [nodes[0]], byUs: null }] };
}

/** Crashes a host so that deletions wait for it. Meanwhile a host that confirmed them restarts, possibly from a backup. */
function holdUpDeletions({ nodes, pods, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const first = draw(pods.length - 1);
  const deleted = pods.slice(first, first + MAX_PODS);
  const againUs = atUs + 2 * SECOND_US + draw(untilUs - atUs - 4 * SECOND_US);
  const other = { nodes: [nodes[nodes.length - 1]] };
  return {
    orders: [{ kind: 'deletePods', atUs: atUs + SECOND_US, pods: deleted }],
    faults: [
      { kind: 'crash', atUs, untilUs, nodes: [nodes[0]] },
      draw(1) === 0
        ? { kind: 'restart', atUs: againUs, ...other }
        : { kind: 'restore', atUs, untilUs: againUs, ...other },
    ],
  };
}

/** Corrupts a disk shortly before a restart, so that the host keeps only the records that it wrote in between. */
function rotDisk({ nodes, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const rottenUs = atUs + 2 * SECOND_US + draw(SHORTEST_US / 2);
  const one = { nodes: [nodes[0]] };
  return {
    faults: [
      { kind: 'bitRot', atUs: rottenUs, ...one },
      { kind: 'restart', atUs: Math.min(untilUs, rottenUs + 1 + draw(2 * SECOND_US)), ...one },
    ],
  };
}

/** Holds one gateway's requests for up to a minute, so that they arrive stale or expired. */
function holdRequests(only: readonly string[]): TargetedFaultGenerator {
  return ({ cluster, gateway, atUs }) => ({
    faults: [
      {
        kind: 'hold',
        atUs,
        untilUs: atUs + 2 * LONGEST_US,
        from: [gateway],
        to: [cluster],
        bothWays: false,
        only: [...only],
      },
    ],
  });
}

/** A gateway leaves while its pod requests are held, so that their owners' retries reach a node that is no longer a member. */
function leaveWithOpenRequests({ cluster, gateway, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  const links = { from: [gateway], to: [cluster], bothWays: false };
  return {
    faults: [{ kind: 'hold', atUs, untilUs, ...links, only: ['REQUEST/pod-write', 'REQUEST/pod-read'] }],
    orders: [
      { kind: 'leave', atUs: atUs + SHORTEST_US / 2, nodes: [gateway] },
      { kind: 'join', atUs: untilUs, nodes: [gateway] },
    ],
    parameters: { drainUs: SECOND_US / 10 },
  };
}

/** Drops the pods' keys and one host's replies, so that a write is retried at a host that has its replica but not its key. */
function withholdKeys({ cluster, nodes, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  const links = { atUs, untilUs, to: [cluster], bothWays: false };
  return {
    faults: [
      { kind: 'cut', ...links, from: [cluster], only: ['REPLICATE/pod-key'] },
      { kind: 'cut', ...links, from: [nodes[0]], only: ['RESPONSE/pod-written', 'RESPONSE/working'] },
    ],
  };
}

/** Pauses agent hosts during slow steps while owners stop their agents, so that a step's reply arrives after the stop. */
function pauseHosts({ cluster, nodes, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  const pausedUs = untilUs - SHORTEST_US / 2;
  return {
    faults: [
      { kind: 'slowAccelerator', atUs, untilUs, nodes: [...nodes], toPpm: 200_000 },
      { kind: 'pause', atUs: pausedUs, untilUs, nodes: [...nodes] },
    ],
    orders: [{ kind: 'stopAgents', atUs: untilUs - SECOND_US / 2, clusters: [cluster] }],
  };
}

/** Owners query and then stop their agents while checkpoint writes are stalled. */
function stallCheckpoints({ cluster, nodes, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const soonUs = (): number => atUs + SHORTEST_US / 2 + draw(untilUs - atUs - SHORTEST_US / 2);
  return {
    faults: [
      { kind: 'stalledDisk', atUs, untilUs, nodes: [...nodes], byUs: SECOND_US / 2 + draw(2 * SECOND_US) },
    ],
    orders: [
      { kind: 'askAgents', atUs: soonUs(), clusters: [cluster] },
      { kind: draw(1) === 0 ? 'stopAgents' : 'revokeAgents', atUs: soonUs(), clusters: [cluster] },
    ],
  };
}

/** The disks are full only intermittently, because an agent must start before it has a checkpoint to write. */
function refuseCheckpoints({ nodes, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> {
  const turn = [SECOND_US, 3 * SECOND_US];
  return {
    faults: [{ kind: 'fullDisk', atUs, untilUs, nodes: [...nodes], flap: { onUs: turn, offUs: turn } }],
  };
}

/** Restarts agent hosts, so that agents must resume from their checkpoints with their remaining budgets. */
function restartHosts({ nodes, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  return {
    faults: nodes.map((name) => ({ kind: 'restart', atUs: atUs + draw(untilUs - atUs), nodes: [name] })),
  };
}

/** Drops replies and duplicates requests, so that owners retry and hosts see requests twice. */
function garbleAgents({ cluster, atUs, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const links = { atUs, untilUs, from: [cluster], to: [cluster], bothWays: false, ppm: 500_000 };
  return {
    faults: [
      { kind: 'loss', ...links, only: [draw(1) === 0 ? 'RESPONSE/step' : 'RESPONSE/agent'] },
      { kind: 'duplicate', ...links, only: ['REQUEST/agent', 'REQUEST/agent-stop'] },
      { kind: 'reorder', ...links, byUs: SECOND_US + draw(SHORTEST_US), only: ['REQUEST/agent'] },
    ],
  };
}

const POD_FAULTS: readonly TargetedFaultGenerator[] = [
  missMessages,
  missMessages,
  missMessages,
  stallDisks,
  outrunHost,
  outrunHost,
  outrunHost,
  fillDisk,
  hangDisk,
  holdUpDeletions,
  rotDisk,
  leaveWithOpenRequests,
  withholdKeys,
  holdRequests(['REQUEST/pod-write', 'REQUEST/pod-read', 'REQUEST/pod-consent']),
];
const AGENT_FAULTS: readonly TargetedFaultGenerator[] = [
  stallCheckpoints,
  refuseCheckpoints,
  restartHosts,
  pauseHosts,
  garbleAgents,
  holdRequests(['REQUEST/agent']),
];

/** In five of six seeds, aims a fault at one step of a pod operation or an agent. Random faults rarely hit these steps. */
export function drawTargetedPodFaults(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const { pods = [], agents = [] } = scenario;
  const ofPods = drawTargetedFaults(
    scenario,
    pods,
    'pod-host',
    POD_FAULTS,
    randomStream(seed, 'podTroubles'),
  );
  const ofAgents = drawTargetedFaults(
    scenario,
    agents,
    'compute',
    AGENT_FAULTS,
    randomStream(seed, 'agentTroubles'),
  );
  return {
    faults: [...ofPods.faults, ...ofAgents.faults],
    orders: [...ofPods.orders, ...ofAgents.orders, ...drawReceiptOrders(scenario, seed)],
    parameters: ofPods.parameters,
  };
}

/** In half of the seeds, the owners of the last pods collect their receipts twice while others use the pods. */
function drawReceiptOrders(scenario: ResolvedScenario, seed: number): ResolvedOrder[] {
  const draw = randomStream(seed, 'takings');
  const last = scenario.pods?.at(-1);
  if (last === undefined || draw(1) === 0) return [];
  const pods = podsOf(scenario)
    .slice(-MAX_PODS)
    .map(({ name }) => name);
  const spanUs = Math.min(last.untilUs, scenario.durationUs) - last.fromUs;
  if (spanUs <= 0) return [];
  return [1, 2].map((third) => ({
    kind: 'takeReceipts',
    atUs: last.fromUs + Math.floor((third * spanUs + draw(Math.floor(spanUs / 2))) / 3),
    pods,
  }));
}

export function drawTargetedFaults(
  scenario: ResolvedScenario,
  groups: readonly { readonly cluster: string; readonly fromUs: number }[],
  type: string,
  generators: readonly TargetedFaultGenerator[],
  draw: FaultWindow['draw'],
): TargetedFaults {
  if (groups.length === 0 || draw(5) === 0) return NONE;
  const [{ cluster }] = groups;
  const fromUs = Math.min(...groups.map((group) => group.fromUs));
  const latestUs = Math.floor(scenario.durationUs * FAULT_SHARE) - SHORTEST_US;
  const own = scenario.nodes.filter((node) => node.cluster === cluster && node.joinsUs === undefined);
  const gateways = own.filter(({ types }) => types.includes('gateway'));
  const nodes = own
    .filter(({ types }) => types.includes(type))
    .map(({ name }) => ({ name, place: draw(1_000_000) }))
    .sort((left, right) => left.place - right.place)
    .map(({ name }) => name);
  if (latestUs < fromUs || nodes.length === 0 || gateways.length === 0) return NONE;
  // Half of the faults start at once, because a pod's first write creates its key and its replicas.
  const atUs = fromUs + draw(1) * draw(Math.min(latestUs - fromUs, 2 * LONGEST_US));
  const untilUs = atUs + SHORTEST_US + draw(LONGEST_US - SHORTEST_US);
  const pods = podsOf(scenario).flatMap((pod) => (pod.cluster === cluster ? [pod.name] : []));
  const gateway = gateways[draw(gateways.length - 1)].name;
  const scene = { cluster, nodes, gateway, pods, atUs, untilUs, draw };
  return { ...NONE, ...generators[draw(generators.length - 1)](scene) };
}
