import { defineExtension } from 'watershed';

export default defineExtension({
  routingPolicies: {
    // Picks the cleanest grid among the clusters with room. Each cluster's carbon series has the cluster's name.
    greenest: {
      chooseCluster({ clusters }, { series }) {
        const ranked = [...clusters].sort((a, b) => series(a.cluster) - series(b.cluster));
        return ranked.find(({ isBusy }) => !isBusy) ?? ranked[0];
      },
    },
  },
});
