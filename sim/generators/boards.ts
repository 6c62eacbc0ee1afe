import { SECOND_US } from '../../core/kernel/time.ts';
import type { ResolvedCluster, ResolvedScenario, ResolvedSwarm } from '../scenario/resolved.ts';
import { randomStream } from './base/random-streams.ts';
import { drawMoment, drawOne, drawUs, type Sampler } from './base/sampling.ts';
import { withOperatorRemoved } from './governance/authority.ts';
import { drawReadmission } from './governance/readmissions.ts';
import { mergeScripts, type ClusterChange, type EventScript } from './membership/variants.ts';
import { uses, type Profile } from './profiles.ts';
import type { Storm } from './fault-schedule.ts';

/** Every node verifies every admission, so boards would dominate the CPU time of larger scenarios. */
const MAX_NODES = 64;
const TERM_US = 3_600 * SECOND_US;

/**
 * Turns boards on in two thirds of the seeds. The others test admission by ticket. A third of the seeds with boards
 * that use membership or governance also get frequent renewals and, in half of the clusters that vote, the removal of an
 * operator. Some of those clusters also readmit a node. The rest of the fault schedule is unchanged.
 */
export function withBoards(
  scenario: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  profile: Profile,
  schedule: Storm,
): Storm {
  const { clusters, nodes, hasBoards, seed } = scenario;
  const chance = { fromUs, untilUs, draw: randomStream(seed, 'boards') };
  const fits = nodes.length <= MAX_NODES && clusters.every(({ detector = 'swim' }) => detector === 'swim');
  if (hasBoards !== true && (!fits || chance.draw(2) === 0)) return schedule;
  const isBusy = uses(profile, 'membership', 'governance') && (hasBoards === true || chance.draw(2) === 0);
  if (!isBusy) return { ...schedule, hasBoards: true };
  const deciding = { ...schedule.deciding };
  let script: EventScript = schedule;
  for (const cluster of clusters) {
    const { name, operators } = cluster;
    script = mergeScripts(script, { variant: { clusters: { [name]: drawRenewals(cluster, chance) } } });
    const mayReadmit = name in deciding && !profile.isQuiet;
    const readmission = mayReadmit ? drawReadmission(scenario, cluster, deciding[name], chance) : null;
    if (readmission !== null) {
      deciding[name] = readmission.governance;
      script = mergeScripts(script, readmission.script);
    }
    if (!(name in deciding) || (operators?.count ?? 1) < 2 || chance.draw(1) === 0) continue;
    const atUs = Math.max(deciding[name].fromUs + SECOND_US, drawMoment(chance));
    deciding[name] = withOperatorRemoved(deciding[name], operators!.count, atUs, untilUs, chance.draw);
    if (atUs < untilUs) script = mergeScripts(script, drawMissedPeering(scenario, name, atUs, chance));
  }
  return {
    ...schedule,
    ...(schedule.deciding === undefined ? {} : { deciding }),
    hasBoards: true,
    variant: script.variant!,
    faults: script.faults!.toSorted((left, right) => left.atUs - right.atUs),
    orders: script.orders!.toSorted((left, right) => left.atUs - right.atUs),
  };
}

/** Unless the cluster has a term of its own, its operators renew every 15 to 60 s, long before anything expires. */
function drawRenewals(
  { operators = { count: 1, threshold: 1 } }: ResolvedCluster,
  chance: Sampler,
): ClusterChange {
  return { operators: { termUs: TERM_US, renewBeforeUs: TERM_US - drawUs(chance, 15, 60), ...operators } };
}

/** Changes or ends a peering while one of its bridges is down, which may return only after the operators have changed. */
function drawMissedPeering(
  { peerings, nodes }: ResolvedScenario,
  cluster: string,
  atUs: number,
  chance: Sampler,
): EventScript {
  const free = peerings.filter(({ between, price }) => between.includes(cluster) && price === undefined);
  if (free.length === 0) return {};
  const { between, exports } = drawOne(chance, free);
  const bridges = nodes.filter((one) => between.includes(one.cluster) && one.types.includes('bridge'));
  if (bridges.length === 0) return {};
  return {
    orders: [
      chance.draw(1) === 0
        ? { kind: 'unpeer', atUs, between }
        : { kind: 'peer', atUs, between, exports, untilUs: null, maxInFlight: null },
    ],
    faults: [{ kind: 'crash', atUs, untilUs: chance.untilUs, nodes: [drawOne(chance, bridges).name] }],
  };
}
