/** Repeats a scenario over several seeds: as written, with today's tariff throughout, and with each other tariff. */
import { NEVER_US } from '../../core/kernel/time.ts';
import type { ResolvedCluster, ResolvedScenario } from '../scenario/resolved.ts';
import { MICROS } from './context.ts';
import { AggregateSimulation, type AggregateResult } from './simulation.ts';
import type { LostBills } from './subscribers.ts';
import type { ComparedTariff, TariffChoice } from './tariff-choices.ts';
import { FIRST_TARIFF } from './tariff-name.ts';
import type { NamedTariff } from './tariff-schedule.ts';
import { todaysEconomyOf } from './todays-use.ts';

const SEEDS = 10;

export interface OutlookRun extends AggregateResult {
  /** By cluster. They can describe one member, so no file may contain them. */
  readonly lostBills: ReadonlyMap<string, LostBills>;
}

/** Each list has one run for each seed. */
export interface TariffOutlook {
  readonly asWritten: readonly OutlookRun[];
  /** The runs in which one tariff replaces the first without a vote, by its name. `FIRST_TARIFF` is today's. */
  readonly imposed: ReadonlyMap<string, readonly OutlookRun[]>;
}

/** Imposes the tariffs at the prices of `choices`. `onProgress` gets the share of the runs that are complete. */
export function simulateOutlook(
  scenario: ResolvedScenario,
  choices: readonly TariffChoice[],
  onProgress?: (share: number) => void,
): TariffOutlook {
  const names = new Set(choices.flatMap(({ tariffs }) => tariffs.map(({ name }) => name)));
  let done = 0;
  const repeat = (start: (seed: number) => AggregateSimulation): OutlookRun[] =>
    Array.from({ length: SEEDS }, (_, i) => {
      onProgress?.(done++ / (SEEDS * (names.size + 2)));
      return finish(start(i + 1));
    });
  const fixed = { ...scenario, clusters: scenario.clusters.map(withoutTariffChanges) };
  const clusters = fixed.clusters.map((cluster) =>
    cluster.economy === undefined
      ? cluster
      : { ...cluster, economy: todaysEconomyOf(scenario, cluster.name, cluster.economy) },
  );
  const imposed = new Map([
    [FIRST_TARIFF, repeat((seed) => new AggregateSimulation({ ...fixed, clusters, seed }))],
  ]);
  for (const name of names)
    imposed.set(
      name,
      repeat((seed) => withImposed(scenario, new AggregateSimulation({ ...fixed, seed }), choices, name)),
    );
  return { asWritten: repeat((seed) => new AggregateSimulation({ ...scenario, seed })), imposed };
}

function finish(simulation: AggregateSimulation): OutlookRun {
  while (!simulation.isDone) simulation.step();
  const lostBills = new Map(
    simulation.clusters.map(({ name, subscribers }) => [name, subscribers.lostBills]),
  );
  return { ...simulation.result(), lostBills };
}

function withoutTariffChanges(cluster: ResolvedCluster): ResolvedCluster {
  const { economy, governance } = cluster;
  const proposals = governance?.proposals.filter(({ changes }) =>
    changes.every(({ what }) => what !== 'tariff'),
  );
  return {
    ...cluster,
    ...(economy && { economy: { ...economy, tariffs: economy.tariffs.slice(0, 1) } }),
    ...(governance && { governance: { ...governance, proposals: proposals! } }),
  };
}

/** Gives `simulation`, which has no later tariffs, the named tariff of `scenario` in each cluster that has it. */
function withImposed(
  scenario: ResolvedScenario,
  simulation: AggregateSimulation,
  choices: readonly TariffChoice[],
  name: string,
): AggregateSimulation {
  simulation.clusters.forEach((cluster, i) => {
    const choice = choices.find((one) => one.cluster === cluster.name);
    const tariff = choice?.tariffs.find((one) => one.name === name);
    if (choice === undefined || tariff === undefined || name === choice.opening) return;
    const declared = scenario.clusters[i].economy?.tariffs.find((one) => one.name === name);
    const month =
      declared === undefined
        ? findProposedStart(scenario, choice, name)
        : Math.round(declared.fromUs / simulation.context.settings.monthUs);
    cluster.tariffs.impose(withPrices(declared ?? cluster.tariff, tariff), Math.max(1, month));
  });
  return simulation;
}

/** Returns the first month, from 0, of a proposal with `prices`. It has no `from`, and starts after its vote and the notice period. */
function findProposedStart(
  { parameters, aggregate }: ResolvedScenario,
  { adopted, votes }: TariffChoice,
  name: string,
): number {
  if (adopted?.name === name) return adopted.month - 1;
  const { month } = votes.findLast((vote) => vote.tariff === name)!;
  return month - 1 + Math.max(1, Math.round(parameters.tariffNoticeUs / aggregate!.monthUs));
}

function withPrices(terms: NamedTariff, { name, fixed, lifeline, blocks }: ComparedTariff): NamedTariff {
  return {
    ...terms,
    name,
    fixedMicros: Math.round(fixed * MICROS),
    lifelineRequests: lifeline,
    blocks: blocks.map(({ upToTokens, price }) => ({
      upToTokens: upToTokens ?? NEVER_US,
      microsPerThousand: Math.round(price * MICROS),
    })),
  };
}
