// A commercial rival offers a flat plan. The longer it has been the cheaper choice, the likelier a subscriber switches.
import { defineExtension } from 'watershed';

export default defineExtension({
  churnBehaviours: {
    rival: {
      parameters: { price: 13, from: 13, pull: 0.005 },
      churn({ isSubscribed, bill }, { parameters: { price, from, pull }, month, person, state }) {
        const isRivalCheaper = month >= from && price < bill;
        state[person!] = isRivalCheaper ? (state[person!] ?? 0) + 1 : 0;
        if (!isSubscribed) return isRivalCheaper ? 0 : 0.05;
        return Math.min(1, pull * state[person!]);
      },
    },
  },
});
