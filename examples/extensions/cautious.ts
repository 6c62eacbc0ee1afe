import { defineExtension } from 'watershed';

export default defineExtension({
  voterBehaviours: {
    cautious: {
      parameters: { margin: 1 },
      vote({ utility }, { parameters }) {
        if (Math.abs(utility) < parameters.margin) return 'abstain';
        return utility > 0 ? 'yes' : 'no';
      },
    },
  },
});
