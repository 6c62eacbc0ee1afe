/** Uploads and downloads in chunks, and the faults that test them. */
import { MS_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { podReadersOf } from '../../base/pod-sizes.ts';
import type { PodTransfers } from '../../scenario/pods/resolved-pods.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawTargetedFaults, type FaultWindow, type TargetedFaults } from './targeted-faults.ts';

/** The most chunks of the largest pods, which keeps runs short. */
const MAX_CHUNKS = 8;
const PERCENT_PPM = 10_000;

/** In half of the seeds, pods have several small chunks. Models are refused such pods, so with them it is an eighth. */
export function drawTransfers(
  scenario: ResolvedScenario,
  seed: number,
): { podTransfers?: PodTransfers; parameters?: Partial<Parameters> } {
  const draw = randomStream(seed, 'podTransfers');
  const sizes = (scenario.pods ?? []).map(({ sizeBytes }) => sizeBytes);
  if (sizes.length === 0 || draw(podReadersOf(scenario).length > 0 ? 7 : 1) > 0) return {};
  const chunkBytes = Math.ceil(Math.max(Math.min(...sizes) / (2 + draw(2)), Math.max(...sizes) / MAX_CHUNKS));
  // Nodes report progress only for blobs that are larger than these chunks.
  if (drawSlowTransfers(scenario, seed).faults.length > 0) return {};
  return {
    podTransfers: { chunkBytes, abandonedPpm: draw(25) * PERCENT_PPM },
    parameters: { podWindowBytes: (1 + draw(1)) * chunkBytes, podUploadUs: (5 + draw(15)) * SECOND_US },
  };
}

function damageOf(
  { draw }: FaultWindow,
  atUs: number,
  nodes: readonly string[],
): TargetedFaults['faults'][number] {
  const shares = [
    [100, 0],
    [100, 0],
    [30, 0],
    [30, 50],
    [0, 100],
  ][draw(4)];
  return {
    kind: 'damage',
    atUs,
    nodes,
    chunksPpm: shares[0] * PERCENT_PPM,
    keysPpm: shares[1] * PERCENT_PPM,
  };
}

/** Damages every host but one, which then leaves before a scrub can have found the damage. */
function leaveDamagedHosts(scene: FaultWindow): Partial<TargetedFaults> {
  const { nodes, untilUs, draw } = scene;
  const leavesUs = untilUs - draw(2 * SECOND_US);
  const last = [nodes[0]];
  return {
    faults: nodes.length < 2 ? [] : [damageOf(scene, leavesUs - 1 - draw(2 * SECOND_US), nodes.slice(1))],
    orders: [
      { kind: 'leave', atUs: leavesUs, nodes: last },
      { kind: 'join', atUs: leavesUs + 15 * SECOND_US, nodes: last },
    ],
  };
}

/** Damages one or two hosts, while scrubs are frequent. */
function damageAndScrub(scene: FaultWindow): Partial<TargetedFaults> {
  const { nodes, untilUs, draw } = scene;
  return {
    faults: [damageOf(scene, untilUs, nodes.slice(0, 1 + draw(1)))],
    parameters: { podScrubUs: (2 + draw(10)) * SECOND_US },
  };
}

/** A host loses its disk and gets a slow one, so that it has everything to pull and cannot store it at once. */
function refillSlowDisk({ nodes, untilUs, draw }: FaultWindow): Partial<TargetedFaults> {
  const one = [nodes[0]];
  return {
    faults: [
      { kind: 'wipe', atUs: untilUs - SECOND_US, untilUs, nodes: one },
      {
        kind: 'stalledDisk',
        atUs: untilUs,
        untilUs: untilUs + 15 * SECOND_US,
        nodes: one,
        byUs: (1 + draw(4)) * 100 * MS_US,
      },
    ],
  };
}

/** Slows uploads, and restarts hosts and deletes pods in the middle of them. */
function interruptUploads({
  cluster,
  nodes,
  pods,
  atUs,
  untilUs,
  draw,
}: FaultWindow): Partial<TargetedFaults> {
  const links = {
    from: [cluster],
    to: [cluster],
    bothWays: false,
    only: ['RESPONSE/pod-uploaded', 'REPLICATE/pod-chunk'],
  };
  const soonUs = (): number => atUs + draw(untilUs - atUs);
  return {
    faults: [
      { kind: 'delay', atUs, untilUs, ...links, addUs: SECOND_US / 4 + draw(SECOND_US) },
      ...nodes.slice(0, 2).map((name) => ({ kind: 'restart' as const, atUs: soonUs(), nodes: [name] })),
    ],
    orders: [{ kind: 'deletePods', atUs: soonUs(), pods: pods.filter((_, i) => i === 0 || draw(2) === 0) }],
  };
}

/** In two fifths of the seeds, aims a fault at the storage or the transfer of chunks. */
export function drawChunkFaults(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const draw = randomStream(seed, 'chunkFaults');
  const makers = [leaveDamagedHosts, leaveDamagedHosts, damageAndScrub, refillSlowDisk, interruptUploads];
  const groups = draw(1) === 0 ? (scenario.pods ?? []) : [];
  const { faults, orders, parameters } = drawTargetedFaults(scenario, groups, 'pod-host', makers, draw);
  const isInRun = ({ atUs }: { readonly atUs: number }): boolean => atUs < scenario.durationUs;
  return { faults: faults.filter(isInRun), orders: orders.filter(isInRun), parameters };
}

/** In a fifth of the seeds, a whole pod needs longer to reach a gateway or a host than they wait for a silent node. */
export function drawSlowTransfers(scenario: ResolvedScenario, seed: number): TargetedFaults {
  const draw = randomStream(seed, 'slowTransfers');
  const groups = draw(3) === 0 ? (scenario.pods ?? []) : [];
  const throttle = ({ cluster, atUs, untilUs }: FaultWindow): Partial<TargetedFaults> => {
    const queueBytes = 4 * groups[0].sizeBytes;
    const bytesPerSecond = Math.ceil(groups[0].sizeBytes / (4 + draw(4)));
    const only = [draw(2) === 0 ? 'REQUEST/pod-write' : 'RESPONSE/pod'];
    const links = { from: [cluster], to: [cluster], bothWays: false, only };
    return {
      faults: [{ kind: 'bandwidth', atUs, untilUs, ...links, bytesPerSecond, queueBytes }],
      // A gateway that has a replica reads its own.
      parameters: { podCopies: 2 },
    };
  };
  return drawTargetedFaults(scenario, groups, 'pod-host', [throttle], draw);
}
