import { defineExtension } from 'watershed';

export default defineExtension({
  invariants: {
    'second-chance': {
      parameters: { most: 1 },
      onRequest({ user, outcome }, { parameters, state }) {
        if (outcome === 'CANCELLED' || outcome === 'INVALID_REQUEST') return true;
        state[user] = outcome === 'OK' ? 0 : (state[user] ?? 0) + 1;
        return state[user] <= parameters.most || `${state[user]} requests of one user failed in a row`;
      },
    },
  },
});
