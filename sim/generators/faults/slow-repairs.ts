/** Stretches the repairs of returning nodes, which otherwise end before anyone has used the half-repaired node. */
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawOne, drawUs, type Sampler } from '../base/sampling.ts';

const MAX_HOLDS = 3;

/** Holds back one kind of message to some returning nodes for 10 to 30 seconds. */
export function drawSlowRepairs(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  seed: number,
  faults: readonly ResolvedFault[],
): ResolvedFault[] {
  const sampler = { fromUs, untilUs, draw: randomStream(seed, 'slowRepairs') };
  // Nodes that have lost data have the most to repair, so three quarters of them are chosen, and a quarter of the others.
  return faults
    .filter((fault) => sampler.draw(3) < (losesDisk(fault) ? 3 : 1))
    .flatMap((fault): ResolvedFault[] => {
      const atUs = returnUsOf(fault);
      if (atUs === null || atUs > untilUs || !('nodes' in fault)) return [];
      const name = drawOne(sampler, fault.nodes);
      const node = scenario.nodes.find((one) => one.name === name)!;
      const from = scenario.nodes
        .filter((one) => one.cluster === node.cluster && one !== node)
        .map((one) => one.name);
      const only = [drawRepairMessage(sampler, scenario, node)];
      const endUs = atUs + drawUs(sampler, 10, 30);
      return from.length === 0
        ? []
        : [{ kind: 'hold', atUs, untilUs: endUs, from, to: [name], bothWays: false, only }];
    })
    .slice(0, MAX_HOLDS);
}

function losesDisk({ kind }: ResolvedFault): boolean {
  return kind === 'wipe' || kind === 'restore';
}

/** Returns when a fault's nodes boot again, or null if they do not or the time is not known in advance. */
function returnUsOf(fault: ResolvedFault): number | null {
  if (fault.after !== undefined) return null;
  if (fault.kind === 'restart') return fault.atUs;
  return fault.kind === 'crash' || fault.kind === 'wipe' || fault.kind === 'restore' ? fault.untilUs : null;
}

/** Samples a message that brings this node up to date, usually for one of its roles. Most other kinds never reach it. */
function drawRepairMessage(
  sampler: Sampler,
  { clusters, peerings }: ResolvedScenario,
  node: ResolvedNode,
): string {
  const { economy, governance } = clusters.find(({ name }) => name === node.cluster)!;
  const { types, wantedModels = [] } = node;
  const common = ['REPLICATE/members'];
  if (governance !== undefined) common.push('REPLICATE/governance');
  if (economy !== undefined) common.push('REPLICATE/ledger');
  const messages: string[] = [];
  if (economy !== undefined && types.includes('gateway')) messages.push('REPLICATE/uses');
  if (types.includes('index')) messages.push('REPLICATE/directory', 'ANNOUNCE/manifest');
  if (types.includes('bridge') && peerings.some(({ price }) => price !== undefined))
    messages.push('REPLICATE/crossings');
  if (types.includes('pod-host'))
    messages.push(
      'RESPONSE/lease',
      'REPLICATE/pod',
      'REPLICATE/pod-chunk',
      'REPLICATE/pod-law',
      'REPLICATE/pod-key',
    );
  if (wantedModels.length > 0) messages.push('ANNOUNCE/models', 'REPLICATE/chunk');
  return drawOne(sampler, messages.length > 0 && sampler.draw(2) > 0 ? messages : common);
}
