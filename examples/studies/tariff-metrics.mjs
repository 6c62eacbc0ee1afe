// A metric for docs/studies/tariffs.md.
import { defineExtension } from 'watershed';

export default defineExtension({
  aggregateMetrics: {
    'poorest-subscribed': {
      unit: '%',
      meaning: 'People in the poorest quintile who have a subscription at the end',
      measure: ({ quintiles: [poorest] }) => ({
        numerator: poorest.subscribers,
        denominator: poorest.people,
      }),
    },
  },
});
