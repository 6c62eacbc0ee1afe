import { numberOfChange } from '../../../../core/governance/rules/changes.ts';
import { doesDecide } from '../../../../core/governance/rules/tracks.ts';
import { NEVER_US, SECOND_US } from '../../../../core/kernel/time.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import { usualEconomy } from '../../../scenario/resolve-economy.ts';
import { APPEAL } from '../../../scenario/resolve-proposals.ts';
import type {
  ResolvedEconomy,
  ResolvedSpending,
  ResolvedTariff,
} from '../../../scenario/resolved-economy.ts';
import type { ResolvedFault } from '../../../scenario/faults/resolved-faults.ts';
import type { ResolvedGovernance } from '../../../scenario/resolved-governance.ts';
import type { ResolvedCluster, ResolvedScenario } from '../../../scenario/resolved.ts';
import { diceFor } from '../random-streams.ts';

/** What people pay under a storm, by cluster. */
export type Economies = Readonly<Record<string, ResolvedEconomy>>;

export interface Money {
  readonly economies?: Economies;
  readonly parameters?: Partial<Parameters>;
}

/** Gateways of a cluster, mostly all, have full disks for so long that answers come too late: nobody is to pay for these. */
export function drawFullDisks(
  { clusters, nodes, durationUs }: ResolvedScenario,
  seed: number,
): ResolvedFault[] {
  const draw = diceFor(seed, 'fullDisks');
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
/** A month of clusters that pay one another: see trade.ts. */
const LEAST_MONTH_US = 30 * SECOND_US;
/** Nodes hear of a tariff so long after it is announced at most. */
const HEARD_US = 10 * SECOND_US;
const MOST_TARIFFS = 5;

/**
 * Under a quarter of the seeds people pay where they do not in the story, with days and months so short that many pass. Where they do they
 * pay otherwise under three of four seeds: small quotas, prices that rise by steps, tariffs that follow one another and ask too much, and
 * operators who spend what they may not.
 */
export function drawMoney(scenario: ResolvedScenario, seed: number): Money {
  const money = drawPrices(scenario, seed);
  // Under two thirds of the seeds operators mistype payments and reverse them.
  const mistakesPpm = diceFor(seed, 'mistakes')(2) * 40 * PERCENT_PPM;
  if (money.economies === undefined || mistakesPpm === 0) return money;
  const economies = Object.entries(money.economies).map(([name, one]) => [name, { ...one, mistakesPpm }]);
  return { ...money, economies: Object.fromEntries(economies) as Economies };
}

function drawPrices(scenario: ResolvedScenario, seed: number): Money {
  const { workloads, durationUs } = scenario;
  const draw = diceFor(seed, 'money');
  const isUsual = draw(3) === 0;
  const clusters = scenario.clusters.map((one) => withoutLate(one, durationUs));
  if (clusters.every(({ economy }) => economy === undefined))
    return isUsual && workloads.length > 0 ? drawFresh(clusters, draw) : {};
  if (!isUsual) return drawDear({ ...scenario, clusters }, draw);
  return { economies: economiesOf(clusters, (economy) => economy) };
}

/** A storm may be shorter than the story: tariffs that would come later are no part of it. */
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

function drawFresh(clusters: readonly ResolvedCluster[], draw: Dice): Money {
  const billingDayUs = (5 + draw(25)) * SECOND_US;
  const billingMonthUs = billingDayUs * (1 + draw(5));
  const usual = usualEconomy();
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

function drawDear({ clusters, peerings, durationUs }: ResolvedScenario, draw: Dice): Money {
  const billingDayUs = (5 + draw(15)) * SECOND_US;
  const isTrading = peerings.some(({ price }) => price !== undefined);
  const billingMonthUs = Math.max(isTrading ? LEAST_MONTH_US : 0, billingDayUs * (1 + draw(3)));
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
  for (let i = 1; i <= MOST_TARIFFS; i++) {
    const last = tariffs[tariffs.length - 1];
    const fromUs = Math.max(last.fromUs, noticeUs + HEARD_US) + (1 + draw(19)) * SECOND_US;
    if (fromUs >= untilUs) break;
    tariffs.push({
      ...drawChange(last, draw),
      name: `storm-${i}`,
      fromUs,
      announcedUs: fromUs - noticeUs - HEARD_US,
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

/** One that is reached by who asks a few times, and divides badly. */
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

/** The next one: a little dearer mostly, and now and then by more than people must put up with, or with fewer requests free. */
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

/** Some of it is nothing that a cluster may spend money on, or signed by too few. */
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

/** The clusters of a story, where people pay so. */
export function withMoney(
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

/** Where operators decide together they propose each tariff when it is announced. */
function withTariffs(governance: ResolvedGovernance, { tariffs }: ResolvedEconomy): ResolvedGovernance {
  const { fromUs, tracks, proposals } = governance;
  const track = tracks.find((one) => doesDecide(one, numberOfChange('tariff')));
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
    appeal: APPEAL,
    changes: [{ what: 'tariff' as const, name, value: 1 }],
    position: [0, 0] as const,
    wantedBy: [],
    unwantedBy: [],
  }));
  return {
    ...governance,
    proposals: [...known, ...added].sort((left, right) => left.atUs - right.atUs),
  };
}
