import type { Parameters } from '../../../../core/schema/parameters.ts';
import { diceFor } from '../random-streams.ts';
import { podsOf } from '../workload/orders.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder, ResolvedScenario } from '../../../scenario/resolved.ts';

export interface Trouble {
  readonly faults: readonly ResolvedFault[];
  readonly orders: readonly ResolvedOrder[];
  readonly parameters: Partial<Parameters>;
}

/** Where, and from when until when, people are busy with pods or agents before any calm comes. */
export interface Scene {
  readonly cluster: string;
  /** Pod hosts, or the nodes that run agents, in an order that is drawn. */
  readonly nodes: readonly string[];
  readonly gateway: string;
  readonly pods: readonly string[];
  readonly atUs: number;
  readonly untilUs: number;
  readonly draw: (most: number) => number;
}

type Maker = (scene: Scene) => Partial<Trouble>;

const NONE: Trouble = { faults: [], orders: [], parameters: {} };
const SECOND_US = 1_000_000;
/** No calm comes before this share of a run. */
const STORMY = 0.45;
const [SHORTEST_US, LONGEST_US] = [8 * SECOND_US, 30 * SECOND_US];
const MOST_PODS = 6;

/** Each is a step of a protocol that goes on without it, or waits for it. Keys travel seldom, and are drawn twice as often. */
const MESSAGES = [
  'REPLICATE/pod',
  'REPLICATE/pod-offer',
  'REPLICATE/pod-kept',
  'REPLICATE/pod-key',
  'REPLICATE/pod-key',
  'REPLICATE/pod-law',
  'REPLICATE/pod-law-kept',
  'RESPONSE/lease',
  'RESPONSE/pod-written',
  'RESPONSE/pod',
];

/** One kind of message is lost or late, and all others pass; meanwhile a host may be away, so that another stands in. */
function missMessages({ cluster, nodes, atUs, untilUs, draw }: Scene): Partial<Trouble> {
  const only = [MESSAGES[draw(MESSAGES.length - 1)]];
  const links = { atUs, untilUs, from: [cluster], to: [cluster], bothWays: false, only };
  const harms: ResolvedFault[] = [
    { kind: 'cut', ...links },
    { kind: 'hold', ...links },
    { kind: 'delay', ...links, addUs: SECOND_US + draw(4 * SECOND_US) },
  ];
  const awayUs = atUs + draw(Math.floor((untilUs - atUs) / 2));
  const away: ResolvedFault = { kind: 'crash', atUs: awayUs, untilUs, nodes: [nodes[0]] };
  return { faults: [harms[draw(harms.length - 1)], ...(draw(1) === 0 ? [away] : [])] };
}

/** What was decided before a disk was asked may not hold any more when it answers. */
function stallDisks({ nodes, atUs, untilUs, draw }: Scene): Partial<Trouble> {
  const byUs = SECOND_US / 2 + draw(4 * SECOND_US);
  return { faults: [{ kind: 'stalledDisk', atUs, untilUs, nodes: nodes.slice(0, 1 + draw(1)), byUs }] };
}

/** For long enough that others take its place, which they do soon. */
function fillDisk({ nodes, atUs, untilUs }: Scene): Partial<Trouble> {
  return {
    faults: [{ kind: 'fullDisk', atUs, untilUs: untilUs + LONGEST_US, nodes: [nodes[0]] }],
    parameters: { podRepairUs: 2 * SECOND_US, podRepairAfterUs: 10 * SECOND_US },
  };
}

/** Deletions wait for a host that is away, and another that has confirmed them starts again meanwhile, perhaps from a backup. */
function holdUpDeletions({ nodes, pods, atUs, untilUs, draw }: Scene): Partial<Trouble> {
  const first = draw(pods.length - 1);
  const deleted = pods.slice(first, first + MOST_PODS);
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

/** What has changed since the damage is whole, and the rest is not: a host goes on with a part of what it had. */
function rotDisk({ nodes, atUs, untilUs, draw }: Scene): Partial<Trouble> {
  const rottenUs = atUs + 2 * SECOND_US + draw(SHORTEST_US / 2);
  const one = { nodes: [nodes[0]] };
  return {
    faults: [
      { kind: 'bitRot', atUs: rottenUs, ...one },
      { kind: 'restart', atUs: Math.min(untilUs, rottenUs + 1 + draw(2 * SECOND_US)), ...one },
    ],
  };
}

/** What one gateway asks for comes when everybody has long gone on, and in long storms when no clock takes it to be in time. */
function holdRequests(only: readonly string[]): Maker {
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

/** Owners ask after their agents, and then stop them, while checkpoints are on their way to the disks. */
function stallCheckpoints({ cluster, nodes, atUs, untilUs, draw }: Scene): Partial<Trouble> {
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

/** Only agents that have begun have a checkpoint that a disk can refuse: so disks are full by turns. */
function refuseCheckpoints({ nodes, atUs, untilUs }: Scene): Partial<Trouble> {
  const turn = [SECOND_US, 3 * SECOND_US];
  return {
    faults: [{ kind: 'fullDisk', atUs, untilUs, nodes: [...nodes], flap: { onUs: turn, offUs: turn } }],
  };
}

/** Agents go on from their checkpoints, with what is left of their budgets. */
function restartHosts({ nodes, atUs, untilUs, draw }: Scene): Partial<Trouble> {
  return {
    faults: nodes.map((name) => ({ kind: 'restart', atUs: atUs + draw(untilUs - atUs), nodes: [name] })),
  };
}

/** Owners have to ask again for what they have not heard, and hosts are asked twice. */
function garbleAgents({ cluster, atUs, untilUs, draw }: Scene): Partial<Trouble> {
  const links = { atUs, untilUs, from: [cluster], to: [cluster], bothWays: false, ppm: 500_000 };
  return {
    faults: [
      { kind: 'loss', ...links, only: [draw(1) === 0 ? 'RESPONSE/step' : 'RESPONSE/agent'] },
      { kind: 'duplicate', ...links, only: ['REQUEST/agent', 'REQUEST/agent-stop'] },
      { kind: 'reorder', ...links, byUs: SECOND_US + draw(SHORTEST_US), only: ['REQUEST/agent'] },
    ],
  };
}

const OF_PODS: readonly Maker[] = [
  missMessages,
  missMessages,
  missMessages,
  stallDisks,
  fillDisk,
  holdUpDeletions,
  rotDisk,
  holdRequests(['REQUEST/pod-write', 'REQUEST/pod-read', 'REQUEST/pod-consent']),
];
const OF_AGENTS: readonly Maker[] = [
  stallCheckpoints,
  refuseCheckpoints,
  restartHosts,
  garbleAgents,
  holdRequests(['REQUEST/agent']),
];

/**
 * Harm that may come anywhere seldom meets a write, a use or a step at the one point at which it is exposed. Under five of six seeds some
 * aims at that, while people are busy.
 */
export function drawPodTroubles(scenario: ResolvedScenario, seed: number): Trouble {
  const { pods = [], agents = [], swarm } = scenario;
  if (swarm !== undefined) return NONE;
  const ofPods = drawTrouble(scenario, pods, 'pod-host', OF_PODS, diceFor(seed, 'podTroubles'));
  const ofAgents = drawTrouble(scenario, agents, 'compute', OF_AGENTS, diceFor(seed, 'agentTroubles'));
  return {
    faults: [...ofPods.faults, ...ofAgents.faults],
    orders: [...ofPods.orders, ...ofAgents.orders, ...drawTakings(scenario, seed)],
    parameters: ofPods.parameters,
  };
}

/** Under half of the seeds the owners of the last pods take their receipts over twice, while others go on using the pods. */
function drawTakings(scenario: ResolvedScenario, seed: number): ResolvedOrder[] {
  const draw = diceFor(seed, 'takings');
  const last = scenario.pods?.at(-1);
  if (last === undefined || draw(1) === 0) return [];
  const pods = podsOf(scenario)
    .slice(-MOST_PODS)
    .map(({ name }) => name);
  const spanUs = Math.min(last.untilUs, scenario.durationUs) - last.fromUs;
  if (spanUs <= 0) return [];
  return [1, 2].map((third) => ({
    kind: 'takeReceipts',
    atUs: last.fromUs + Math.floor((third * spanUs + draw(Math.floor(spanUs / 2))) / 3),
    pods,
  }));
}

export function drawTrouble(
  scenario: ResolvedScenario,
  groups: readonly { readonly cluster: string; readonly fromUs: number }[],
  type: string,
  troubles: readonly Maker[],
  draw: Scene['draw'],
): Trouble {
  if (groups.length === 0 || draw(5) === 0) return NONE;
  const [{ cluster }] = groups;
  const fromUs = Math.min(...groups.map((group) => group.fromUs));
  const latestUs = Math.floor(scenario.durationUs * STORMY) - SHORTEST_US;
  const own = scenario.nodes.filter((node) => node.cluster === cluster && node.joinsUs === undefined);
  const gateways = own.filter(({ types }) => types.includes('gateway'));
  const nodes = own
    .filter(({ types }) => types.includes(type))
    .map(({ name }) => ({ name, place: draw(1_000_000) }))
    .sort((left, right) => left.place - right.place)
    .map(({ name }) => name);
  if (latestUs < fromUs || nodes.length === 0 || gateways.length === 0) return NONE;
  // What is first written of a pod makes its key, and its copies.
  const atUs = fromUs + draw(1) * draw(Math.min(latestUs - fromUs, 2 * LONGEST_US));
  const untilUs = atUs + SHORTEST_US + draw(LONGEST_US - SHORTEST_US);
  const pods = podsOf(scenario).flatMap((pod) => (pod.cluster === cluster ? [pod.name] : []));
  const gateway = gateways[draw(gateways.length - 1)].name;
  const scene = { cluster, nodes, gateway, pods, atUs, untilUs, draw };
  return { ...NONE, ...troubles[draw(troubles.length - 1)](scene) };
}
