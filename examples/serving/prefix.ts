import { defineExtension } from 'watershed';

export default defineExtension({
  routingPolicies: {
    // Prefers the node that last got this prompt's first block, unless it has `slack` more requests than the idlest.
    'by-prefix': {
      parameters: { slack: 4 },
      choose({ candidates, prefix }, { state, parameters }) {
        const idlest = candidates.reduce((best, one) => (one.inFlight < best.inFlight ? one : best));
        const [block] = prefix;
        if (block === undefined) return idlest;
        const last = candidates.find(({ node }) => node === state[block]);
        const chosen = last && last.inFlight < idlest.inFlight + parameters.slack ? last : idlest;
        state[block] = chosen.node;
        return chosen;
      },
    },
  },
});
