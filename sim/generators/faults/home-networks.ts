/** Gives one cluster the lasting missing paths and slow links of machines behind home routers (R3-8). */
import { HOME_LINK } from '../../invariants/fault-model/limits.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { Sides } from '../../scenario/faults/resolved-link-faults.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawOne, drawSome, type Sampler } from '../base/sampling.ts';

/** Two nodes with a missing path need a third to stay in one cluster. */
const MIN_NODES = 3;
/** A larger cluster does not probe all its paths within a run. */
const MAX_NODES = 24;

/**
 * Returns faults that span the whole window, the missing paths first. Index nodes can disagree only if there are
 * several, so such clusters are preferred, and get the faults in a third of the seeds instead of a sixth.
 */
export function drawHomeNetwork(
  scenario: ResolvedScenario,
  window: ResolvedSwarm,
  seed: number,
): ResolvedFault[] {
  const { clusters, nodes } = scenario;
  const { fromUs, untilUs } = window;
  const draw = randomStream(seed, 'homeNetworks');
  const sampler = { fromUs, untilUs, draw };
  const sized = clusters
    .map(({ name }) => nodes.filter(({ cluster }) => cluster === name))
    .filter(({ length }) => length >= MIN_NODES && length <= MAX_NODES);
  const preferred = sized.filter((members) => withRole(members, 'index').length > 1);
  if (sized.length === 0 || draw(preferred.length > 0 ? 2 : 5) > 0)
    return drawHomeHost(scenario, window, seed);
  const members = drawOne(sampler, preferred.length > 0 ? preferred : sized);
  const span = { atUs: fromUs, untilUs };
  const cut: ResolvedFault = { kind: 'cut', ...span, ...drawMissingPaths(sampler, members), bothWays: true };
  return draw(1) === 0 ? [cut] : [cut, ...drawHomeLink(sampler, drawOne(sampler, members), members)];
}

/** In a third of the other seeds, a pod host has a home connection and no missing path, so pods must still be served. */
function drawHomeHost(
  { nodes, pods = [] }: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  seed: number,
): ResolvedFault[] {
  const sampler = { fromUs, untilUs, draw: randomStream(seed, 'homeHosts') };
  const members = nodes.filter(({ cluster }) => cluster === pods[0]?.cluster);
  const hosts = withRole(members, 'pod-host');
  if (hosts.length === 0 || members.length < 2 || members.length > MAX_NODES || sampler.draw(2) > 0)
    return [];
  return drawHomeLink(sampler, drawOne(sampler, hosts), members);
}

function drawHomeLink(
  { fromUs, untilUs, draw }: Sampler,
  home: ResolvedNode,
  members: readonly ResolvedNode[],
): ResolvedFault[] {
  const uplink = { atUs: fromUs, untilUs, from: [home.name], to: namesExcept(members, home) };
  const bytesPerSecond = HOME_LINK.leastBytesPerSecond * (1 + draw(3));
  return [
    // A simulated message is dropped whole, whereas TCP would slow down, so the queue is longer than a router's.
    { kind: 'bandwidth', ...uplink, bothWays: false, bytesPerSecond, queueBytes: 10 * bytesPerSecond },
    { kind: 'delay', ...uplink, bothWays: true, addUs: (HOME_LINK.mostDelayUs * (1 + draw(4))) / 5 },
  ];
}

/** Usually separates an index node or a gateway from compute nodes, and otherwise any two nodes. */
function drawMissingPaths(sampler: Sampler, members: readonly ResolvedNode[]): Sides {
  const routers = withRole(members, drawOne(sampler, ['index', 'index', 'gateway']));
  if (routers.length > 0 && sampler.draw(3) > 0) {
    const router = drawOne(sampler, routers);
    const providers = namesExcept(withRole(members, 'compute'), router);
    const most = router.types.includes('index') ? providers.length : 1 + sampler.draw(1);
    const to = drawSome(sampler, providers, Math.min(most, members.length - 2));
    if (to.length > 0) return { from: [router.name], to };
  }
  const [left, right] = drawSome(sampler, members, 2);
  return { from: [left.name], to: [right.name] };
}

function withRole(members: readonly ResolvedNode[], role: string): ResolvedNode[] {
  return members.filter(({ types }) => types.includes(role));
}

function namesExcept(members: readonly ResolvedNode[], except: ResolvedNode): string[] {
  return members.filter((one) => one !== except).map(({ name }) => name);
}
