import type { MaliciousRole, ResolvedAdversary } from '../../scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

/** Only `withForgers` adds these roles to a fault schedule. The general sampling of adversaries omits them. */
export const DOCUMENT_ROLES: readonly MaliciousRole[] = ['document-forger', 'key-thief'];

/** A forger is added only if there are this many nodes per adversary, because most invariants skip adversaries. */
const NODES_PER_ADVERSARY = 3;

/** Adds a document forger and a key thief to a schedule's adversaries, each in half of the seeds. */
export function withForgers(
  { nodes, clusters, seed }: ResolvedScenario,
  { untilUs }: Pick<ResolvedSwarm, 'untilUs'>,
  drawn: readonly ResolvedAdversary[],
): ResolvedAdversary[] {
  const draw = randomStream(seed, 'forgers');
  const adversaries = [...drawn];
  // A forger can act as a Byzantine validator, and a cluster may tolerate only one such validator.
  if (drawn.some(({ as }) => as === 'double-teller')) return adversaries;
  const ruled = clusters.filter(({ governance, economy }) => (governance ?? economy) !== undefined);
  for (const as of DOCUMENT_ROLES) {
    const eligible = nodes.filter(
      ({ name, cluster }) =>
        adversaries.every(({ node }) => node !== name) &&
        (as !== 'key-thief' || ruled.some((one) => one.name === cluster)),
    );
    if (
      draw(1) === 1 ||
      eligible.length === 0 ||
      (adversaries.length + 1) * NODES_PER_ADVERSARY > nodes.length
    )
      continue;
    // Gateways and bridges see the most kinds of document.
    const central = eligible.filter(({ types }) => types.includes('gateway') || types.includes('bridge'));
    const candidates = central.length > 0 && draw(1) === 0 ? central : eligible;
    const { name: node } = candidates[draw(candidates.length - 1)];
    adversaries.push({
      node,
      as,
      fromUs: 0,
      untilUs,
      sharePpm: [250_000, 500_000, 1_000_000][draw(2)],
      region: '',
    });
  }
  const isRoom = adversaries.length > 0 && (adversaries.length + 1) * NODES_PER_ADVERSARY <= nodes.length;
  // Another forger could act as a second Byzantine validator.
  const isVoting = clusters.some(({ governance }) => governance !== undefined);
  const standIn =
    isRoom && !isVoting ? drawSecondAdversary(nodes, adversaries, randomStream(seed, 'standIns')) : null;
  return standIn === null
    ? adversaries
    : [...adversaries, { ...standIn, fromUs: 0, untilUs, sharePpm: 500_000, region: '' }];
}

/**
 * Samples a second adversary: either a node that lies about a model it holds, or a forger on a node that sees other
 * documents than gateways and bridges do.
 */
function drawSecondAdversary(
  nodes: ResolvedScenario['nodes'],
  adversaries: readonly ResolvedAdversary[],
  draw: (most: number) => number,
): Pick<ResolvedAdversary, 'node' | 'as'> | null {
  const free = nodes.filter(({ name }) => adversaries.every(({ node }) => node !== name));
  const holders = free.filter(({ wantedModels = [] }) => wantedModels.length > 0);
  if (holders.length > 0 && draw(1) === 0)
    return { node: holders[draw(holders.length - 1)].name, as: 'lying-holder' };
  const type = ['pod-host', 'pod-host', 'index', 'bridge', 'compute'][draw(4)];
  const eligible = free.filter(({ types }) => types.includes(type));
  return eligible.length === 0
    ? null
    : { node: eligible[draw(eligible.length - 1)].name, as: 'document-forger' };
}
