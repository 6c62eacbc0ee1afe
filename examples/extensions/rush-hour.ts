import { defineExtension } from 'watershed';

export default defineExtension({
  demandModels: {
    'rush-hour': {
      parameters: { from: 30, until: 60, factor: 3 },
      gap({ time, meanGap }, { parameters: { from, until, factor }, random }) {
        const isRush = time >= from && time < until;
        return random.exponential(isRush ? meanGap / factor : meanGap);
      },
    },
  },
  routingPolicies: {
    'at-random': {
      choose: ({ candidates }, { random }) => random.pick(candidates),
    },
  },
  metrics: {
    fast: {
      meaning: 'Requests answered within the limit',
      unit: '%',
      parameters: { limit: 2 },
      measure({ requests }, { parameters }) {
        const fast = requests.filter((one) => one.outcome === 'OK' && one.latency! <= parameters.limit);
        return { numerator: fast.length, denominator: requests.length };
      },
    },
  },
});
