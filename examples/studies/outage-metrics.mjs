// Metrics for docs/studies/outage-and-vote.md.
import { defineExtension } from 'watershed';

const sum = (rows, field) => rows.reduce((total, row) => total + row[field], 0);

export default defineExtension({
  aggregateMetrics: {
    'second-rise': {
      unit: '%',
      meaning: 'Whether the second vote, the first after the outage, passed',
      measure: ({ votes }) => ({ numerator: Number(votes[1]?.outcome === 'passed'), denominator: 1 }),
    },
    rises: {
      meaning: 'Proposals that passed',
      measure: ({ votes }) => votes.filter(({ outcome }) => outcome === 'passed').length,
    },
    'later-unmet': {
      meaning: "Unmet requests per 100 of everyone's demand, from the third year on",
      measure({ months }) {
        const later = months.filter(({ month }) => month > 24);
        return 100 * (1 - sum(later, 'answered') / sum(later, 'demand'));
      },
    },
    'later-failures': {
      meaning: 'Failed requests per 100 sent, from the third year on',
      measure({ months }) {
        const later = months.filter(({ month }) => month > 24);
        return 100 * (1 - sum(later, 'answered') / sum(later, 'sent'));
      },
    },
  },
});
