import { defineExtension } from 'watershed';

export default defineExtension({
  invariants: {
    'prompt-answers': {
      parameters: { limit: 10 },
      onRequest({ outcome, latency }, { parameters }) {
        if (outcome !== 'OK' || latency! <= parameters.limit) return true;
        return `the answer took ${latency!.toFixed(1)} s`;
      },
    },
  },
});
