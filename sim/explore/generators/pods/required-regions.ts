import { SECOND_US } from '../../../../core/kernel/time.ts';
import type { DataLocationPolicy } from '../../../../core/schema/location-policy.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../../scenario/orders/resolved-orders.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';
import { podsOf } from '../workload/orders.ts';
import { PARAMETER_RANGES } from '../parameters.ts';

/** So many owners at most want the same. */
const MOST_PODS = 5;
/** By then a policy is in force, also where somebody is silent. */
const IN_FORCE_US = 12 * SECOND_US;
/** How long one of the few is away: long enough for others to notice, and to do its work. */
const [LEAST_US, MOST_US] = [10 * SECOND_US, 40 * SECOND_US];

interface FewPlaces {
  readonly orders: readonly ResolvedOrder[];
  readonly faults: readonly ResolvedFault[];
  readonly parameters?: Partial<Parameters>;
}

/**
 * Data may lie in many places, and few of them count: under half of the seeds some owners want the copies that count in one region, where there
 * are not many hosts, and then one of these is away while they go on writing. Or, one time in four, they want all copies there when
 * none of these hosts answers: what lies elsewhere has nowhere to go.
 */
export function drawFewPlaces(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): FewPlaces {
  const { pods = [], nodes, swarm } = scenario;
  const draw = diceFor(seed, 'fewPlaces');
  const clusters = [...new Set(pods.map(({ cluster }) => cluster))];
  const [regions, some] = placesOf(nodes, clusters[draw(Math.max(0, clusters.length - 1))]);
  const atUs = Math.max(fromUs, Math.min(...pods.map((group) => group.fromUs)) + SECOND_US);
  const awayUs = atUs + IN_FORCE_US + draw(MOST_US - LEAST_US);
  if (swarm !== undefined || some.length === 0 || awayUs >= untilUs || draw(1) === 0)
    return { orders: [], faults: [] };
  const policy: DataLocationPolicy = {
    allowedRegions: regions,
    requiredRegion: some[0].region,
    crossBorderAllowed: true,
    encryptionRequired: false,
    retention: { maxDays: null, legalHold: false },
  };
  const own = podsOf(scenario).filter(({ cluster }) => cluster === some[0].cluster);
  const first = draw(own.length - 1);
  const wanted = own.slice(first, first + MOST_PODS).map(({ name }) => name);
  const backUs = Math.min(untilUs, awayUs + LEAST_US + draw(MOST_US - LEAST_US));
  const away = some[draw(some.length - 1)];
  if (draw(3) > 0)
    return {
      orders: [{ kind: 'setPolicy', atUs, pods: wanted, policy }],
      faults: [{ kind: 'crash', atUs: awayUs, untilUs: backUs, nodes: [away.name] }],
    };
  const onlyThere = { ...policy, allowedRegions: [away.region] };
  const goneUs = Math.floor((atUs + awayUs) / 2);
  return {
    orders: [{ kind: 'setPolicy', atUs: goneUs, pods: wanted, policy: onlyThere }],
    faults: [{ kind: 'crash', atUs: goneUs, untilUs, nodes: some.map(({ name }) => name) }],
    parameters: { podMoveUs: PARAMETER_RANGES.podMoveUs![0] },
  };
}

/** Where the pod hosts of a cluster lie, and those of the region with the fewest that has two; none, if there is no other. */
function placesOf(nodes: readonly ResolvedNode[], of: string): [regions: string[], few: ResolvedNode[]] {
  const hosts = nodes.filter(({ cluster, podStorage }) => cluster === of && podStorage !== null);
  const regions = [...new Set(hosts.map(({ region }) => region))];
  const [few = []] = regions
    .map((region) => hosts.filter((host) => host.region === region))
    .filter(({ length }) => length > 1 && length < hosts.length)
    .sort((left, right) => left.length - right.length);
  return [regions, few];
}
