import type { MaliciousRole, ResolvedMalice } from '../../../scenario/malice/resolved-malice.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { randomStream } from '../random-streams.ts';

/** `withForgers` adds these roles to a storm. They are left out of the general draw of adversaries. */
export const DOCUMENT_ROLES: readonly MaliciousRole[] = ['document-forger', 'key-thief'];

/** Most invariants skip an adversary's own node, so no forger is added beyond one adversary per this many nodes. */
const NODES_PER_ADVERSARY = 3;

/** Adds a document forger and a key thief to the adversaries of a storm, each under half of the seeds. */
export function withForgers(
  { nodes, clusters, swarm, seed }: ResolvedScenario,
  { untilUs }: Pick<ResolvedSwarm, 'untilUs'>,
  drawn: readonly ResolvedMalice[],
): ResolvedMalice[] {
  const draw = randomStream(seed, 'forgers');
  const malice = [...drawn];
  // A forger can be a Byzantine teller, and a cluster may tolerate only one.
  if (swarm !== undefined || drawn.some(({ as }) => as === 'double-teller')) return malice;
  const ruled = clusters.filter(({ governance, economy }) => (governance ?? economy) !== undefined);
  for (const as of DOCUMENT_ROLES) {
    const able = nodes.filter(
      ({ name, cluster }) =>
        malice.every(({ node }) => node !== name) &&
        (as !== 'key-thief' || ruled.some((one) => one.name === cluster)),
    );
    if (draw(1) === 1 || able.length === 0 || (malice.length + 1) * NODES_PER_ADVERSARY > nodes.length)
      continue;
    // Gateways and bridges see the most kinds of document.
    const central = able.filter(({ types }) => types.includes('gateway') || types.includes('bridge'));
    const candidates = central.length > 0 && draw(1) === 0 ? central : able;
    const { name: node } = candidates[draw(candidates.length - 1)];
    malice.push({
      node,
      as,
      fromUs: 0,
      untilUs,
      sharePpm: [250_000, 500_000, 1_000_000][draw(2)],
      region: '',
    });
  }
  return malice;
}
