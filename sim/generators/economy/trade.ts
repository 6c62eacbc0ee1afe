import { SECOND_US } from '../../../core/kernel/time.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type {
  ResolvedPaying,
  ResolvedPeering,
  ResolvedPrice,
  ResolvedScenario,
} from '../../scenario/resolved.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import { randomStream } from '../base/random-streams.ts';

/** The price and the payment behaviour of all peerings. */
export interface Trade {
  readonly price: ResolvedPrice;
  readonly pays: readonly [ResolvedPaying, ResolvedPaying];
}

interface Traded {
  readonly trade?: Trade;
  readonly parameters?: Partial<Parameters>;
  /** Price changes. */
  readonly orders?: readonly ResolvedOrder[];
  /** Link faults between the bridges of one cluster. */
  readonly faults?: readonly ResolvedFault[];
}

type Dice = (most: number) => number;

const MAX_MICROS = 1_000_000;
/** The shortest billing month. Bridges remember settlements for three months, which must outlast a request's retries. */
const MIN_MONTH_US = 30 * SECOND_US;
const PERCENT_PPM = 10_000;

/** In a quarter of the seeds, makes clusters pay each other in short months. They pay on time, late or too little. */
export function drawTrade(scenario: ResolvedScenario, seed: number): Traded {
  const { peerings, parameters, durationUs } = scenario;
  const { billingMonthUs } = parameters;
  const isMonthTooShort = billingMonthUs > 0 && billingMonthUs < MIN_MONTH_US;
  const draw = randomStream(seed, 'trade');
  if (peerings.some(({ price }) => price !== undefined)) return drawDispute(scenario, draw);
  if (peerings.length === 0 || isMonthTooShort || draw(3) > 0) return {};
  const monthUs = MIN_MONTH_US + draw(30) * SECOND_US;
  const price = { currency: 'EUR', micros: [draw(MAX_MICROS), 1 + draw(MAX_MICROS)] } as const;
  const pays = [drawPaying(durationUs, draw), drawPaying(durationUs, draw)] as const;
  const orders = drawPriceChanges(scenario, draw);
  // Some peerings stay free until their first price change.
  const isFree = orders.length > 0 && draw(1) === 0;
  return {
    ...(isFree ? {} : { trade: { price, pays } }),
    orders,
    parameters: {
      // Keep the month length if the billing generator has set one.
      ...(billingMonthUs === 0 ? { billingMonthUs: monthUs } : {}),
      debtDueUs: draw(30) * SECOND_US,
      debtNoticeUs: draw(30) * SECOND_US,
    },
  };
}

function drawPaying(durationUs: number, draw: Dice): ResolvedPaying {
  return {
    afterUs: draw(1) * draw(60) * SECOND_US,
    fromUs: draw(2) === 0 ? draw(durationUs / SECOND_US) * SECOND_US : 0,
    sharePpm: draw(2) === 0 ? draw(100) * PERCENT_PPM : 100 * PERCENT_PPM,
    hasCorrections: true,
  };
}

/** Changes the price of about half of the peerings up to four times. A quarter of the new prices are zero. */
function drawPriceChanges({ peerings, durationUs }: ResolvedScenario, draw: Dice): ResolvedOrder[] {
  const drawMicros = (): number => (draw(3) === 0 ? 0 : 1 + draw(2 * MAX_MICROS));
  return peerings.flatMap(({ between, exports, maxInFlight, price }) =>
    Array.from({ length: draw(1) * (1 + draw(3)) }, (): ResolvedOrder => ({
      kind: 'peer',
      atUs: draw(Math.floor(durationUs / 2)),
      between,
      exports,
      untilUs: null,
      maxInFlight,
      price: { currency: price?.currency ?? 'EUR', micros: [drawMicros(), drawMicros()] },
    })),
  );
}

/**
 * Provokes disputes between clusters that already pay each other. Prices change while answers are in flight, and one
 * cluster's bridges miss each other's usage records for months.
 */
function drawDispute(scenario: ResolvedScenario, draw: Dice): Traded {
  const { peerings, nodes, durationUs } = scenario;
  const untilUs = Math.floor(durationUs / 2);
  const pays = [drawPaying(durationUs, draw), drawPaying(durationUs, draw)] as const;
  const [{ price }] = peerings.filter((peering) => peering.price !== undefined);
  const orders = drawPriceChanges(scenario, draw);
  const bridges = nodes.filter(({ types }) => types.includes('bridge'));
  const isolated = bridges[draw(bridges.length - 1)];
  const others = bridges.filter(
    ({ name, cluster }) => cluster === isolated.cluster && name !== isolated.name,
  );
  const between = { from: [isolated.name], to: others.map(({ name }) => name), bothWays: true };
  const span = { atUs: draw(Math.floor(untilUs / 3)), untilUs, ...between };
  const faults: readonly ResolvedFault[] = [
    [],
    [{ kind: 'cut' as const, ...span }],
    // Alternatively, delay the bridges' messages and drop half of them.
    [
      { kind: 'loss' as const, ppm: 500_000, ...span },
      { kind: 'delay' as const, addUs: SECOND_US + draw(SECOND_US), ...span },
    ],
  ][others.length === 0 ? 0 : draw(2)];
  return { ...(draw(1) === 0 ? {} : { trade: { price: price!, pays } }), orders, faults };
}

export function withTrade(peerings: readonly ResolvedPeering[], trade: Trade): ResolvedPeering[] {
  return peerings.map((peering) => ({ ...peering, ...trade }));
}
