// Metrics for docs/studies/tariffs.md. The surplus metrics count former subscribers as 0, so a tariff cannot look
// better by driving people away.
import { defineExtension } from 'watershed';

const sum = (rows, field) => rows.reduce((total, row) => total + row[field], 0);
const ratio = (rows, field, per) => ({ numerator: sum(rows, field), denominator: sum(rows, per) });
const inQuintile = ({ quintiles }, number) => quintiles.filter(({ quintile }) => quintile === number);

function surplusOf(run, number) {
  const { numerator, denominator } = ratio(inQuintile(run, number), 'surplus', 'people');
  return { numerator, denominator: denominator * run.months.at(-1).month };
}

export default defineExtension({
  aggregateMetrics: {
    'poorest-surplus': {
      unit: 'EUR',
      meaning: 'Consumer surplus of the poorest quintile, per person and month',
      measure: (run) => surplusOf(run, 1),
    },
    'richest-surplus': {
      unit: 'EUR',
      meaning: 'Consumer surplus of the richest quintile, per person and month',
      measure: (run) => surplusOf(run, 5),
    },
    'poorest-subscribed': {
      unit: '%',
      meaning: 'People in the poorest quintile who have a subscription at the end',
      measure: (run) => ratio(inQuintile(run, 1), 'subscribers', 'people'),
    },
  },
});
