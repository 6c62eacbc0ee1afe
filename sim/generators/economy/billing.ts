import { numberOfChange } from '../../../core/governance/documents/changes.ts';
import { mayDecide } from '../../../core/governance/documents/tracks.ts';
import { NEVER_US, SECOND_US, HOUR_US, MS_US } from '../../../core/kernel/time.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { defaultEconomy } from '../../scenario/economy/resolve-economy.ts';
import { DEFAULT_APPEAL } from '../../scenario/governance/resolve-proposals.ts';
import type {
  ResolvedEconomy,
  ResolvedSpending,
  ResolvedTariff,
} from '../../scenario/economy/resolved-economy.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedGovernance } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedCluster, ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';

export type Economies = Readonly<Record<string, ResolvedEconomy>>;

export interface BillingChanges {
  readonly economies?: Economies;
  readonly parameters?: Partial<Parameters>;
}

/** In a third of the seeds, gateway disks stay full until answers miss their deadlines. Those answers must not be billed. */
export function drawFullDisks(
  { clusters, nodes, durationUs }: ResolvedScenario,
  seed: number,
): ResolvedFault[] {
  const draw = randomStream(seed, 'fullDisks');
  const paying = clusters.filter(({ economy }) => economy !== undefined);
  if (paying.length === 0 || draw(2) > 0) return [];
  const { name } = paying[draw(paying.length - 1)];
  const gateways = nodes.filter(({ cluster, types }) => cluster === name && types.includes('gateway'));
  const atUs = Math.floor(durationUs / 10) + draw(10) * SECOND_US;
  const untilUs = atUs + (20 + draw(20)) * SECOND_US;
  const full = draw(2) === 0 ? gateways.slice(0, 1) : gateways;
  return [{ kind: 'fullDisk', atUs, untilUs, nodes: full.map((one) => one.name) }];
}

type Dice = (most: number) => number;

const PERCENT_PPM = 10_000;
/** The shortest billing month for clusters that pay each other (see trade.ts). */
const MIN_MONTH_US = 30 * SECOND_US;
/** Maximum time for an announced tariff to reach all nodes. */
const TARIFF_PROPAGATION_US = 10 * SECOND_US;
const MAX_TARIFFS = 5;

/**
 * If the scenario has no economy, a quarter of the seeds add one with very short days and months. If it has one, three
 * quarters of the seeds vary it with small quotas, tiered prices, frequent or excessive tariff changes, and forbidden
 * spending.
 */
export function drawBilling(scenario: ResolvedScenario, seed: number): BillingChanges {
  const money = withCalendar(scenario, drawPrices(scenario, seed), randomStream(seed, 'calendars'));
  // In two thirds of the seeds, operators mistype payments and reverse them.
  const mistakesPpm = randomStream(seed, 'mistakes')(2) * 40 * PERCENT_PPM;
  if (money.economies === undefined || mistakesPpm === 0) return money;
  const economies = Object.entries(money.economies).map(([name, one]) => [name, { ...one, mistakesPpm }]);
  return { ...money, economies: Object.fromEntries(economies) as Economies };
}

/**
 * A sixth of the seeds bill by calendar days and months, unless clusters trade and so need a month to end. A third use a
 * currency with 0 or 3 decimal places.
 */
function withCalendar({ peerings }: ResolvedScenario, money: BillingChanges, draw: Dice): BillingChanges {
  if (money.economies === undefined || money.parameters === undefined) return money;
  const isTrading = peerings.some(({ price }) => price !== undefined);
  const calendar = draw(5) === 0 && !isTrading ? { billingDayUs: 0, billingMonthUs: 0 } : {};
  const currency = ['JPY', 'KWD'].at(draw(5));
  const economies = Object.entries(money.economies).map(([name, one]) => [
    name,
    { ...one, currency: currency ?? one.currency },
  ]);
  return {
    economies: Object.fromEntries(economies) as Economies,
    parameters: { ...money.parameters, ...calendar },
  };
}

function drawPrices(scenario: ResolvedScenario, seed: number): BillingChanges {
  const { workloads, durationUs } = scenario;
  const draw = randomStream(seed, 'money');
  const isUsual = draw(3) === 0;
  const clusters = scenario.clusters.map((one) => withoutLate(one, durationUs));
  if (clusters.every(({ economy }) => economy === undefined))
    return isUsual && workloads.length > 0 ? drawNewEconomies(clusters, draw) : {};
  if (!isUsual) return drawChangedEconomies({ ...scenario, clusters }, draw);
  return { economies: economiesOf(clusters, (economy) => economy) };
}

/** Removes the tariffs that would start after the end of a shortened run. */
function withoutLate(cluster: ResolvedCluster, durationUs: number): ResolvedCluster {
  const { economy } = cluster;
  if (economy === undefined) return cluster;
  const tariffs = economy.tariffs.filter(({ fromUs }) => fromUs < durationUs);
  return { ...cluster, economy: { ...economy, tariffs } };
}

function economiesOf(
  clusters: readonly ResolvedCluster[],
  change: (economy: ResolvedEconomy, cluster: ResolvedCluster) => ResolvedEconomy,
): Economies {
  return Object.fromEntries(
    clusters.flatMap((cluster) =>
      cluster.economy === undefined ? [] : [[cluster.name, change(cluster.economy, cluster)]],
    ),
  );
}

function drawNewEconomies(clusters: readonly ResolvedCluster[], draw: Dice): BillingChanges {
  const billingDayUs = (5 + draw(25)) * SECOND_US;
  const billingMonthUs = billingDayUs * (1 + draw(5));
  const usual = defaultEconomy();
  const lifelineRequests = draw(4);
  const economy: ResolvedEconomy = {
    ...usual,
    prepaidTokens: draw(3) * 500,
    tariffs: usual.tariffs.map((tariff) => ({ ...tariff, lifelineRequests })),
    people: { ...usual.people, accountsPpm: (50 + draw(50)) * PERCENT_PPM, ...drawHabits(draw) },
  };
  return {
    economies: Object.fromEntries(clusters.map(({ name }) => [name, economy])),
    parameters: {
      billingDayUs,
      billingMonthUs,
      tariffNoticeUs: billingMonthUs,
      arrearsNoticeUs: draw(60) * SECOND_US,
      strangerRequests: draw(50),
      strangerStoragePpm: [2_000, 100_000, 1_000_000][draw(2)],
      lifelineRequests: 0,
    },
  };
}

function drawHabits(draw: Dice): Pick<ResolvedEconomy['people'], 'latePpm' | 'neverPpm' | 'closesPpm'> {
  return {
    latePpm: draw(50) * PERCENT_PPM,
    neverPpm: draw(50) * PERCENT_PPM,
    closesPpm: draw(40) * PERCENT_PPM,
  };
}

/**
 * If storage is priced, moves the length of the day to where a pod's MiB-hours are just below or just above a whole
 * number. Rounding errors change the bill only there.
 */
function alignDay({ clusters, pods = [] }: ResolvedScenario, dayUs: number): number {
  const isPriced = clusters.some(({ economy }) => economy?.tariffs[0].storageMicros !== undefined);
  const mibHourUs = (HOUR_US * 2 ** 20) / (pods.at(0)?.sizeBytes ?? 0);
  if (!isPriced || mibHourUs > 2 * dayUs) return dayUs;
  const boundaryMs = (Math.round(dayUs / mibHourUs) * mibHourUs) / MS_US;
  return (Math.floor(boundaryMs) + ((dayUs / SECOND_US) % 2)) * MS_US;
}

function drawChangedEconomies(scenario: ResolvedScenario, draw: Dice): BillingChanges {
  const { clusters, peerings, durationUs } = scenario;
  const billingDayUs = alignDay(scenario, (5 + draw(15)) * SECOND_US);
  const isTrading = peerings.some(({ price }) => price !== undefined);
  const billingMonthUs = Math.max(isTrading ? MIN_MONTH_US : 0, billingDayUs * (1 + draw(3)));
  const tariffNoticeUs = draw(5) * SECOND_US;
  const economies = economiesOf(clusters, (economy, { operators }) =>
    drawEconomy(economy, operators?.count ?? 1, tariffNoticeUs, durationUs, draw),
  );
  return {
    economies,
    parameters: {
      billingDayUs,
      billingMonthUs,
      tariffNoticeUs,
      lifelineRequests: 0,
      arrearsNoticeUs: draw(30) * SECOND_US,
      strangerRequests: draw(30),
      strangerStoragePpm: [2_000, 100_000, 1_000_000][draw(2)],
    },
  };
}

function drawEconomy(
  economy: ResolvedEconomy,
  operators: number,
  noticeUs: number,
  durationUs: number,
  draw: Dice,
): ResolvedEconomy {
  const [first, ...planned] = economy.tariffs;
  const tariffs = [drawTariff(first, draw)];
  const untilUs = Math.min(durationUs / 2, ...planned.map(({ fromUs }) => fromUs));
  for (let i = 1; i <= MAX_TARIFFS; i++) {
    const last = tariffs[tariffs.length - 1];
    const fromUs = Math.max(last.fromUs, noticeUs + TARIFF_PROPAGATION_US) + (1 + draw(19)) * SECOND_US;
    if (fromUs >= untilUs) break;
    tariffs.push({
      ...drawChange(last, draw),
      name: `storm-tariff-${i}`,
      fromUs,
      announcedUs: fromUs - noticeUs - TARIFF_PROPAGATION_US,
    });
  }
  return {
    ...economy,
    prepaidTokens: [0, 700, 3_000, economy.prepaidTokens][draw(3)],
    tariffs: [...tariffs, ...planned],
    people: { ...economy.people, accountsPpm: (70 + draw(30)) * PERCENT_PPM, ...drawHabits(draw) },
    spending: [
      ...economy.spending,
      ...Array.from({ length: draw(3) }, () => drawSpending(operators, durationUs, draw)),
    ],
  };
}

/** Samples a tariff whose tiers are reached within a few requests, and whose prices need rounding. */
function drawTariff(tariff: ResolvedTariff, draw: Dice): ResolvedTariff {
  const ends = Array.from({ length: draw(2) }, (_, i) => (i + 1) * (1_000 + draw(4_000)));
  let microsPerThousand = 1 + draw(3_000);
  const blocks = [...ends.sort((left, right) => left - right), NEVER_US].map((upToTokens) => {
    const block = { upToTokens, microsPerThousand };
    microsPerThousand += draw(5_000);
    return block;
  });
  const isUnique = new Set(ends).size === ends.length;
  return {
    ...tariff,
    fixedMicros: draw(2) === 0 ? tariff.fixedMicros : draw(3_000_000),
    lifelineRequests: draw(3),
    blocks: isUnique ? blocks : blocks.slice(-1),
    renewalPpm: draw(300_000),
    jobsPpm: draw(300_000),
    levyPpm: draw(300_000),
  };
}

/** Samples the next tariff. It is usually a little dearer, but may exceed the allowed rise or reduce the lifeline. */
function drawChange(last: ResolvedTariff, draw: Dice): ResolvedTariff {
  const percent = 95 + draw(draw(3) === 0 ? 60 : 18);
  const change = (micros: number): number => Math.floor((micros * percent) / 100);
  return {
    ...last,
    fixedMicros: change(last.fixedMicros),
    lifelineRequests: Math.max(0, last.lifelineRequests + [0, 0, 0, 1, -1][draw(4)]),
    blocks: last.blocks.map((block) => ({ ...block, microsPerThousand: change(block.microsPerThousand) })),
    ...(last.storageMicros === undefined ? {} : { storageMicros: change(last.storageMicros) }),
  };
}

/** Samples an expense. Some expenses have a forbidden purpose or too few signatures. */
function drawSpending(operators: number, durationUs: number, draw: Dice): ResolvedSpending {
  const purpose = (['infrastructure', 'rebate', 'infrastructure'] as const)[draw(2)];
  return {
    atUs: draw(Math.floor(durationUs / 2 / SECOND_US)) * SECOND_US,
    everyUs: null,
    purpose,
    micros: 1 + draw(5_000_000),
    sharePpm: 0,
    payee: purpose,
    fairMicros: null,
    isImport: draw(2) === 0,
    signers: draw(2) === 0 ? [1 + draw(operators - 1)] : null,
  };
}

export function withBilling(
  clusters: readonly ResolvedCluster[],
  economies: Economies = {},
): readonly ResolvedCluster[] {
  return clusters.map((cluster) => {
    const economy = economies[cluster.name];
    if (economy === undefined) return cluster;
    const { governance } = cluster;
    return Object.assign(
      {},
      cluster,
      { economy },
      governance && { governance: withTariffs(governance, economy) },
    );
  });
}

/** In a cluster with governance, proposes each tariff at the time of its announcement. */
function withTariffs(governance: ResolvedGovernance, { tariffs }: ResolvedEconomy): ResolvedGovernance {
  const { fromUs, tracks, proposals } = governance;
  const track = tracks.find((one) => mayDecide(one, numberOfChange('tariff')));
  const names = new Set(tariffs.map(({ name }) => name));
  const known = proposals.filter(({ changes }) =>
    changes.every(({ what, name }) => what !== 'tariff' || names.has(name)),
  );
  const proposed = new Set(known.flatMap(({ changes }) => changes.map(({ name }) => name)));
  const others = tariffs.slice(1).filter(({ name }) => !proposed.has(name));
  if (track === undefined) return governance;
  const added = others.map(({ name, announcedUs }) => ({
    atUs: Math.max(fromUs, announcedUs),
    by: 1,
    name,
    track: track.name,
    appeal: DEFAULT_APPEAL,
    changes: [{ what: 'tariff' as const, name, value: 1 }],
    position: [0, 0] as const,
    wantedBy: [],
    unwantedBy: [],
  }));
  return {
    ...governance,
    // At equal times, a scenario file has its own proposals before the automatic one to follow a council.
    proposals: [...added, ...known].sort((left, right) => left.atUs - right.atUs),
  };
}
