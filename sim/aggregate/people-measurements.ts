/**
 * The metrics of people's service and bills. A policy can change who subscribes and what they send, so the metrics of
 * everyone come first, and each of the others names its `coverage`.
 */
import { mean, proportion, type Measurement } from '../record/measurement.ts';
import { sumsOver, type Outcomes, type RunRecords } from './records.ts';

type Sums = (field: Exclude<keyof Outcomes, 'income' | 'paid'>) => number;

/** A fixed set of people. `prefix` starts the names of its metrics. */
interface Population {
  readonly prefix: string;
  readonly who: string;
  readonly sum: Sums;
}

const SUBSCRIBED = 'subscription rate, %';
const SUBSCRIBED_AT_END = 'subscribed at the end, %';
const SENT = 'demand sent, %';

/** Returns a ratio that is not a proportion. A unit of `%` multiplies it by 100. */
export function ratio(
  name: string,
  unit: string,
  numerator: number,
  denominator: number,
  meaning: string,
  per: string,
): Measurement {
  const value = denominator === 0 ? null : ((unit === '%' ? 100 : 1) * numerator) / denominator;
  return mean(name, value, { unit, numerator, denominator, meaning, per });
}

function withCoverage(coverage: string, one: Measurement): Measurement {
  return { ...one, metric: { ...one.metric, coverage } };
}

/** `hasUnequalUse` adds the metrics of light and heavy users. */
export function measurePeople(
  { months, quintiles, cohorts }: Omit<RunRecords, 'votes'>,
  currency: string,
  hasUnequalUse: boolean,
): Measurement[] {
  const sum = sumsOver(months);
  const atEnd = sumsOver(cohorts);
  const closing = sumsOver(months.filter(({ month }) => month === months.at(-1)!.month));
  const everyone: Population = {
    prefix: '',
    who: 'all people',
    sum: (field) => (field === 'personMonths' || field === 'subscriberMonths' ? atEnd(field) : sum(field)),
  };
  const byIncome = (quintiles.length > 0 ? ['poorest', 'richest'] : []).map((name, i) => ({
    prefix: `${name} `,
    who: `the ${name} quintile`,
    sum: sumsOver(quintiles.filter(({ quintile }) => quintile === 1 + 4 * i)),
  }));
  const byUse = (hasUnequalUse ? ['light', 'heavy'] : []).map((name, i) => ({
    prefix: `${name}-use `,
    who: `the quintile with the ${i === 0 ? 'lowest' : 'highest'} demand`,
    sum: sumsOver(cohorts.filter(({ useQuintile }) => useQuintile === 1 + 4 * i)),
  }));
  const byGroup = [...new Set(cohorts.flatMap(({ group }) => group || []))].map((name) => ({
    prefix: `${name}: `,
    who: `the group ${name}`,
    sum: sumsOver(cohorts.filter(({ group }) => group === name)),
  }));
  // A rate over many people varies little between seeds, so it does not need the interval for rare events.
  const churn = ratio(
    'monthly churn, %',
    '%',
    sum('left'),
    sum('subscribers'),
    'Subscribers who leave in a month',
    'subscriber-months',
  );
  const answered = proportion('answered, %', sum('answered'), sum('sent'), {
    meaning: 'Requests that were answered',
    per: 'requests sent',
  });
  const inArrears = proportion('in arrears, %', closing('inArrears'), closing('subscribers'), {
    meaning: 'Subscribers who have debt at the end of the run',
    per: 'subscribers in the last month',
  });
  return [
    ...[everyone, ...byIncome, ...byUse, ...byGroup].flatMap((one) => measurePopulation(one, currency)),
    proportion(SUBSCRIBED_AT_END, atEnd('subscribers'), atEnd('people'), {
      meaning: 'People who have a subscription at the end of the run',
      per: 'people',
    }),
    ratio(
      `debt per person, ${currency}`,
      currency,
      Math.round(closing('debt') * 100) / 100,
      atEnd('people'),
      'Unpaid bills at the end of the run, including those of former subscribers',
      'people',
    ),
    proportion(SENT, sum('sent'), sum('demand'), {
      meaning: 'Requests sent, as a share of those that all people would send if all were free',
      per: 'requests demanded',
    }),
    withCoverage(SENT, answered),
    ...[everyone, ...byIncome].map(measureServed),
    withCoverage(SUBSCRIBED, churn),
    ...[everyone, ...byUse, ...byGroup].map(({ prefix, who, sum }) =>
      withCoverage(
        prefix + SUBSCRIBED,
        ratio(
          `${prefix}monthly bill, ${currency}`,
          currency,
          sum('charged'),
          sum('subscriberMonths'),
          `Mean monthly bill of ${who}, while subscribed`,
          'subscriber-months',
        ),
      ),
    ),
    ...byIncome.map(({ prefix, who, sum }) =>
      withCoverage(
        prefix + SUBSCRIBED,
        ratio(
          `${prefix}pay, % of income`,
          '%',
          sum('paid'),
          sum('income'),
          `Payments of ${who}`,
          'income while subscribed',
        ),
      ),
    ),
    withCoverage(SUBSCRIBED_AT_END, inArrears),
  ];
}

function measurePopulation({ prefix, who, sum }: Population, currency: string): Measurement[] {
  const per = 'person-months';
  const surplus = `Value of the answers minus charges for ${who}, per person and month. Former subscribers count as 0`;
  return [
    proportion(`${prefix}demand met, %`, sum('answered'), sum('demand'), {
      meaning: `Answers as a share of the requests that ${who} would send if all were free. Former subscribers count as unserved`,
      per: 'requests demanded',
    }),
    ratio(
      `${prefix}consumer surplus, ${currency}`,
      currency,
      sum('surplus'),
      sum('personMonths'),
      surplus,
      per,
    ),
    proportion(prefix + SUBSCRIBED, sum('subscriberMonths'), sum('personMonths'), {
      meaning: `Share of ${who} with a subscription, averaged over the months`,
      per,
    }),
  ];
}

function measureServed({ prefix, who, sum }: Population): Measurement {
  const served = proportion(`${prefix}served, %`, sum('answered'), sum('wanted'), {
    meaning: `Answers as a share of the requests that ${who} would send if all were free, only while subscribed`,
    per: 'requests wanted',
  });
  return withCoverage(prefix + SUBSCRIBED, served);
}
