import { defineExtension } from 'watershed';

const MAX_ATTEMPTS = 8;

export default defineExtension({
  retryPolicies: {
    'at-once': {
      retry: ({ attempt }) => (attempt < MAX_ATTEMPTS ? 0 : null),
    },
    // Exponential backoff with full jitter.
    backoff: {
      parameters: { base: 2, cap: 30 },
      retry({ attempt }, { parameters: { base, cap }, random }) {
        if (attempt >= MAX_ATTEMPTS) return null;
        return random.next() * Math.min(cap, base * 2 ** (attempt - 1));
      },
    },
  },
});
