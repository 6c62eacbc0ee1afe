import fc from 'fast-check';
import {
  REGION_LIAR_ROLES,
  TYPE_OF_ROLE,
  type MaliciousRole,
  type ResolvedAdversary,
} from '../../scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { momentOf, ppmOf, type FaultTargets } from '../base/fault-targets.ts';
import { hasOnlyRequests } from '../membership/event-scripts.ts';

/** Samples an adversary with the given role. Returns null if no node can play it. */
export function adversariesOf(
  role: MaliciousRole,
  targets: FaultTargets,
): fc.Arbitrary<ResolvedAdversary> | null {
  const type = TYPE_OF_ROLE[role];
  const fit = targets.nodes.filter(({ types }) => type === null || types.includes(type));
  const regions = [...new Set(targets.clusters.map(({ region }) => region))];
  const elsewhere = (own: string): string[] => regions.filter((region) => region !== own);
  const candidates = fit.filter(({ name, region, joinsUs, wantedModels = [] }) => {
    if (REGION_LIAR_ROLES.includes(role)) return elsewhere(region).length > 0;
    if (role === 'double-teller' || role === 'key-thief') return targets.validators.includes(name);
    if (role === 'address-borrower') return joinsUs !== undefined;
    if (role === 'consent-forger' && !targets.hasPodUsers) return false;
    return role !== 'lying-holder' || wantedModels.length > 0;
  });
  if (candidates.length === 0) return null;
  // A node sends its manifest at boot, so a role that lies in the manifest should be active from the start.
  const startsAtBoot = role === 'region-lying-host';
  const fromUs = startsAtBoot ? fc.constant(0) : fc.oneof(fc.constant(0), momentOf(targets));
  return fc
    .tuple(fc.constantFrom(...candidates), fromUs, momentOf(targets), ppmOf(1_000_000, 100_000), fc.nat())
    .map(([{ name, region }, begins, ends, sharePpm, word]) => {
      const others = elsewhere(region);
      return {
        node: name,
        as: role,
        fromUs: begins,
        untilUs: startsAtBoot ? null : Math.max(begins + 1, ends),
        sharePpm,
        region: REGION_LIAR_ROLES.includes(role) ? others[word % others.length] : '',
      };
    });
}

/** Roles that only forge, replay or spread rumours. Any number of them is harmless if receivers validate messages. */
const FORGERS: readonly MaliciousRole[] = [
  'forger',
  'certificate-forger',
  'address-borrower',
  'rumour-monger',
  'record-forger',
  'peering-forger',
  'replaying-bridge',
];
const ALL_PPM = 1_000_000;
/** At most one accomplice per this many nodes, so that most nodes stay honest and are checked. */
const NODES_PER_ACCOMPLICE = 10;

/** If `hasOnlyRequests` is true and the run has an adversary, adds one or two forgers, so that each run tests more roles. */
export function withAccomplices(
  scenario: ResolvedScenario,
  drawn: readonly ResolvedAdversary[],
  seed: number,
): ResolvedAdversary[] {
  const { nodes, vouches = [] } = scenario;
  // Never make a node with planned vouches an adversary. It could sign two vouches with the same version, and the
  // checks could not predict which one wins.
  const adversaries = drawn.filter(
    ({ as, node }) => as !== 'captured-voucher' || vouches.every(({ by }) => by !== node),
  );
  if (adversaries.length === 0 || !hasOnlyRequests(scenario)) return adversaries;
  const draw = randomStream(seed, 'accomplices');
  const most = Math.min(1 + draw(1), Math.floor(nodes.length / NODES_PER_ACCOMPLICE));
  for (let i = 0; i < most; i++) {
    const cast = FORGERS.filter((role) => adversaries.every(({ as }) => as !== role)).flatMap((role) => {
      const type = TYPE_OF_ROLE[role];
      const fit = nodes.filter(
        ({ name, types, joinsUs }) =>
          (type === null || types.includes(type)) &&
          (role !== 'address-borrower' || joinsUs !== undefined) &&
          adversaries.every(({ node }) => node !== name),
      );
      return fit.length === 0 ? [] : [{ as: role, node: fit[draw(fit.length - 1)].name }];
    });
    if (cast.length === 0) break;
    adversaries.push({
      ...cast[draw(cast.length - 1)],
      fromUs: 0,
      untilUs: null,
      sharePpm: ALL_PPM / 4,
      region: '',
    });
  }
  return adversaries;
}
