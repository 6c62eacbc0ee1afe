import { SECOND_US } from '../../../core/kernel/time.ts';
import type { DataLocationPolicy } from '../../../core/schema/location-policy.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { podsOf } from '../workload/orders.ts';
import { PARAMETER_RANGES } from '../base/parameters.ts';

/** Maximum number of pods that get the new policy. */
const MAX_PODS = 5;
/** The time by which a new policy is in force, even if a host does not respond. */
const IN_FORCE_US = 12 * SECOND_US;
/** Range of the outage's duration. It is long enough for other hosts to notice it and take over. */
const MIN_US = 10 * SECOND_US;
const MAX_US = 40 * SECOND_US;

interface RequiredRegions {
  readonly orders: readonly ResolvedOrder[];
  readonly faults: readonly ResolvedFault[];
  readonly parameters?: Partial<Parameters>;
}

/**
 * In half of the seeds, some pods require replicas in a region with few hosts, and one of those hosts crashes while the
 * owners keep writing. In a quarter of these cases the pods allow only that region and all its hosts crash, so the
 * replicas elsewhere cannot move.
 */
export function drawRequiredRegions(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): RequiredRegions {
  const { pods = [], nodes } = scenario;
  const draw = randomStream(seed, 'fewPlaces');
  const clusters = [...new Set(pods.map(({ cluster }) => cluster))];
  const [regions, some] = placesOf(nodes, clusters[draw(Math.max(0, clusters.length - 1))]);
  const atUs = Math.max(fromUs, Math.min(...pods.map((group) => group.fromUs)) + SECOND_US);
  const awayUs = atUs + IN_FORCE_US + draw(MAX_US - MIN_US);
  if (some.length === 0 || awayUs >= untilUs || draw(1) === 0) return { orders: [], faults: [] };
  const policy: DataLocationPolicy = {
    allowedRegions: regions,
    requiredRegion: some[0].region,
    crossBorderAllowed: true,
    encryptionRequired: false,
    retention: { maxDays: null, legalHold: false },
  };
  const own = podsOf(scenario).filter(({ cluster }) => cluster === some[0].cluster);
  const first = draw(own.length - 1);
  const wanted = own.slice(first, first + MAX_PODS).map(({ name }) => name);
  const backUs = Math.min(untilUs, awayUs + MIN_US + draw(MAX_US - MIN_US));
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

/**
 * Returns the regions of a cluster's pod hosts, and the hosts of the smallest region that has at least two. The second
 * list is empty if the cluster has only one region.
 */
function placesOf(nodes: readonly ResolvedNode[], of: string): [regions: string[], few: ResolvedNode[]] {
  const hosts = nodes.filter(({ cluster, podStorage }) => cluster === of && podStorage !== null);
  const regions = [...new Set(hosts.map(({ region }) => region))];
  const [few = []] = regions
    .map((region) => hosts.filter((host) => host.region === region))
    .filter(({ length }) => length > 1 && length < hosts.length)
    .sort((left, right) => left.length - right.length);
  return [regions, few];
}
