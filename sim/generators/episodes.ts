/** The steps of `drawStorm` that aim faults, orders and workload at one feature. */
import type { Parameters } from '../../core/schema/parameters.ts';
import { drawApiKeys } from './economy/api-keys.ts';
import { drawVouchers } from './economy/vouchers.ts';
import { drawKeyHostRemoval, withProposalTerms } from './governance/removals.ts';
import { withCloseVotes } from './governance/close-votes.ts';
import { drawAbsence } from './membership/absences.ts';
import { drawConsensusFaults } from './governance/consensus-faults.ts';
import { drawAllGovernance } from './governance/governance.ts';
import { drawAgendas, withAgenda } from './governance/agendas.ts';
import { withAuthorityProposals } from './governance/authority.ts';
import { drawFork } from './governance/forks.ts';
import { drawInterruptedCount } from './governance/interrupted-counts.ts';
import { drawLostValidators } from './governance/lost-validators.ts';
import { drawLongPartition } from './membership/partitions.ts';
import { drawHabits, type Habits } from './workload/habits.ts';
import { drawRequiredRegions } from './pods/required-regions.ts';
import { drawLinkCuts } from './faults/topology-faults.ts';
import { drawIsolatedRestart } from './membership/isolated-restarts.ts';
import { withBridgeRemovals } from './governance/bridge-removals.ts';
import { withHostRemovals } from './pods/host-removals.ts';
import { drawHostFailures } from './pods/host-failures.ts';
import { drawFullDisks } from './economy/billing.ts';
import { drawSettlementFaults } from './economy/settlement-faults.ts';
import { drawTrade, withTrade } from './economy/trade.ts';
import { drawUnacknowledgedWrites } from './economy/unacknowledged-writes.ts';
import { drawGatewayReplacement } from './economy/replacements.ts';
import type { ResolvedOrder, ResolvedScenario, ResolvedSwarm } from '../scenario/resolved.ts';
import { drawPodAbsences } from './pods/long-absences.ts';
import { drawTargetedPodFaults } from './pods/targeted-faults.ts';
import { drawSlowTransfers } from './pods/transfers.ts';
import { drawSupplies } from './membership/maintenance.ts';
import { drawMissedRenewal } from './membership/missed-renewals.ts';
import { drawRestartLoop } from './membership/restart-loops.ts';
import { drawTesters } from './membership/testers.ts';
import { drawDemotions, drawMissedRuling } from './membership/demotions.ts';
import type { BoundedSchedule } from './base/bounds.ts';
import { drawUntil, uses, type Profile, replacesPodHost } from './profiles.ts';
import type { Storm } from './fault-schedule.ts';
import { drawLongJobs, drawFewSlots } from './pods/long-operations.ts';
import { drawJointDeparture } from './membership/joint-departures.ts';
import { drawPublisherDeparture } from './models/publisher-departures.ts';
import { randomStream } from './base/random-streams.ts';
import { drawBlockedHandover } from './pods/blocked-handovers.ts';
import { drawHostChanges } from './pods/host-changes.ts';
import { drawSoleHostRestore } from './pods/sole-host-restores.ts';
import { drawSanctions } from './pods/sanctions.ts';
import { drawDamage } from './pod-damage.ts';

/** The request load of a seed that concentrates on a feature that needs no requests. */
const IDLE = { meanGapUs: 4_000_000, deadlineUs: 10_000_000 };

/** The state that the steps of `drawStorm` share. */
interface Draft {
  readonly seed: number;
  readonly profile: Profile;
  readonly window: ResolvedSwarm;
  readonly schedule: BoundedSchedule;
}

/** Returns the parameters that the added episodes need. */
export function addPodEpisodes(
  scenario: ResolvedScenario,
  { seed, profile, window, schedule }: Draft,
): Partial<Parameters> {
  // A change must first be confirmed by a bare majority, which most other episodes would prevent.
  if (replacesPodHost(profile, seed)) {
    const change = drawUntil(
      seed,
      (one) => drawHostChanges(scenario, window, one, { isAimed: true }),
      ({ faults }) => faults !== undefined,
    );
    if (change.faults !== undefined && schedule.add(change)) return {};
  }
  const kept = [
    drawRequiredRegions(scenario, window, seed),
    drawTargetedPodFaults(scenario, seed),
    drawPodAbsences(scenario, seed),
    drawLongJobs(scenario, window, seed),
    drawFewSlots(scenario, seed),
    ...drawDamage(scenario, seed, profile),
    drawSlowTransfers(scenario, seed),
  ].filter((episode) => schedule.add(episode));
  schedule.add(drawHostChanges(scenario, window, seed));
  schedule.add({ faults: drawHostFailures(scenario, window, seed) });
  const sanctions = drawSanctions(scenario, window, seed);
  if (schedule.add({ orders: sanctions.orders })) schedule.add({ faults: sanctions.faults });
  schedule.add(drawBlockedHandover(scenario, window, seed));
  schedule.add(drawSoleHostRestore(scenario, seed));
  return Object.assign({}, ...kept.map(({ parameters }) => parameters)) as Partial<Parameters>;
}

export function addBillingEpisodes(
  scenario: ResolvedScenario,
  { seed, window, schedule }: Draft,
): Partial<Storm> {
  const { faults: disputes = [], orders = [], ...trade } = drawTrade(scenario, seed);
  const traded = {
    ...scenario,
    peerings: trade.trade === undefined ? scenario.peerings : withTrade(scenario.peerings, trade.trade),
    orders: [...(scenario.orders ?? []), ...orders],
    parameters: { ...scenario.parameters, ...trade.parameters },
  };
  const { faults: settling, ...crowd } = drawSettlementFaults(traded, window, seed);
  schedule.add({ orders });
  for (const faults of [settling, disputes, drawFullDisks(scenario, seed)]) schedule.add({ faults });
  const keys = drawApiKeys(scenario, window, seed);
  if (schedule.add({ orders: keys.orders })) schedule.add({ faults: keys.faults });
  schedule.add(drawGatewayReplacement(scenario, window, seed));
  schedule.add({ faults: drawUnacknowledgedWrites(scenario, window, seed) });
  const vouchers = drawVouchers(scenario, window, seed);
  if (schedule.add({ orders: vouchers.orders })) schedule.add({ faults: vouchers.faults });
  return { ...trade, ...crowd };
}

export function addMembershipEpisodes(
  scenario: ResolvedScenario,
  { seed, profile, window, schedule }: Draft,
): void {
  schedule.add(drawAbsence(scenario, window, seed));
  schedule.add({ orders: drawSupplies(scenario, window, seed) });
  schedule.add({ orders: drawTesters(scenario, window, seed) });
  const demotions = drawDemotions(scenario, window, seed);
  if (schedule.add({ orders: demotions }))
    schedule.add({ faults: drawMissedRuling(scenario, demotions, seed) });
  if (profile.isQuiet) {
    schedule.add({ orders: drawJointDeparture(scenario, window, seed) });
    schedule.add({ orders: drawPublisherDeparture(scenario, window, seed) });
    return;
  }
  schedule.add({ faults: drawLongPartition(scenario, window, seed) });
  schedule.add({ faults: drawLinkCuts(scenario, window, seed) });
  schedule.add({ faults: drawIsolatedRestart(scenario, window, seed, schedule.faults) });
  schedule.add(drawMissedRenewal(scenario, window, seed));
  if (profile.feature === 'membership') schedule.add({ faults: drawRestartLoop(scenario, window, seed) });
}

/** In half of the seeds, shortens all queues and slows the accelerators of all clusters but one, so that requests overflow. */
export function addShortQueues(
  { nodes, workloads }: ResolvedScenario,
  { seed, window, schedule }: Draft,
): Partial<Storm> {
  const draw = randomStream(seed, 'shortQueues');
  if (workloads.length === 0 || draw(1) > 0) return {};
  const busiest = workloads.reduce((best, one) => (one.meanGapUs < best.meanGapUs ? one : best));
  const slow = nodes
    .filter((one) => one.compute !== null && one.cluster !== busiest.cluster)
    .map(({ name }) => name);
  const { fromUs: atUs, untilUs } = window;
  if (slow.length > 0)
    schedule.add({
      faults: [{ kind: 'slowAccelerator', atUs, untilUs, nodes: slow, toPpm: 100_000 * (1 + draw(7)) }],
    });
  return { room: { slots: 1 + draw(2), queueLimit: 1 + draw(2) } };
}

/** Gateways shed load only under a tariff, so about half of the seeds with short queues get one. */
export function needsTariff({ isQuiet, feature }: Profile, seed: number): boolean {
  return feature === 'billing' || (isQuiet && randomStream(seed, 'shortQueues')(1) === 0 && seed % 2 === 1);
}

export function addGovernance(
  scenario: ResolvedScenario,
  { seed, profile, window, schedule }: Draft,
  releases: readonly ResolvedOrder[],
): Pick<Storm, 'deciding' | 'reviewedModel'> {
  const isOn = uses(profile, 'governance');
  const { deciding: proposed, ...reviewed } =
    isOn || (scenario.assemblies ?? []).length > 0
      ? {
          ...drawUntil(
            seed,
            (one) => drawAllGovernance({ ...scenario, seed: one }, window.untilUs),
            ({ deciding }) => profile.feature === null || deciding !== undefined,
          ),
          ...drawAgendas(scenario),
        }
      : withoutProposals(scenario);
  const deciding = {
    ...withAuthorityProposals(scenario, window, withHostRemovals(scenario, window, proposed ?? {}), releases),
  };
  if (isOn) Object.assign(deciding, withCloseVotes(scenario, window.untilUs, deciding));
  Object.assign(deciding, withBridgeRemovals(scenario, window, deciding));
  if (isOn && !profile.isQuiet) {
    const loss = drawLostValidators(scenario, deciding, window);
    if (loss !== null && schedule.add(loss)) Object.assign(deciding, loss.deciding);
    const count = loss === null ? drawInterruptedCount(scenario, deciding, window) : null;
    const isInterrupted = count !== null && schedule.add(count);
    if (isInterrupted) Object.assign(deciding, count.deciding);
    const fork = drawFork(scenario, window);
    if (fork !== null && schedule.add(fork)) Object.assign(deciding, fork.deciding);
    // Further faults in the same count would upset the sequence of rounds that the interruption needs.
    if (!isInterrupted) schedule.add({ faults: drawConsensusFaults(scenario, deciding, window) });
  }
  const removal = drawKeyHostRemoval(scenario, window, deciding);
  if (removal !== null && schedule.add(removal)) Object.assign(deciding, removal.deciding);
  return Object.keys(deciding).length === 0
    ? {}
    : { deciding: withProposalTerms(scenario, deciding), ...reviewed };
}

/** Empties the agenda of each cluster that votes, except for the proposals that other features need. */
function withoutProposals({ clusters, durationUs }: ResolvedScenario): Pick<Storm, 'deciding'> {
  const entries = clusters.flatMap(({ name, governance }) =>
    governance === undefined
      ? []
      : [[name, withAgenda(governance, governance.fromUs, [], durationUs)] as const],
  );
  return { deciding: Object.fromEntries(entries) };
}

/** Samples the behaviour of the people who use the features that are on. */
export function drawProfileHabits(scenario: ResolvedScenario, { seed, profile }: Draft): Habits {
  const { feature } = profile;
  const { podHabits, agentHabits, ...asking } = drawUntil(
    seed,
    (one) => drawHabits(scenario, one),
    (habits) =>
      feature === 'pods'
        ? 'podHabits' in habits
        : feature !== 'requests' || 'streaming' in habits || 'askHabits' in habits,
  );
  const isBusy = scenario.workloads.some(({ meanGapUs }) => meanGapUs < IDLE.meanGapUs);
  return {
    ...(uses(profile, 'requests', 'billing', 'models', 'membership')
      ? asking
      : isBusy
        ? { askHabits: IDLE }
        : {}),
    ...(uses(profile, 'pods') && podHabits !== undefined ? { podHabits } : {}),
    ...(uses(profile, 'pods') && agentHabits !== undefined ? { agentHabits } : {}),
  };
}
