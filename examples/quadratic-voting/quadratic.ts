// Quadratic voting: casting n votes on a proposal costs n² credits.
import { defineExtension } from 'watershed';

export default defineExtension({
  votingRules: {
    quadratic: {
      parameters: { credits: 100 },

      // Each operator has the same credits for the month's proposals, and does best by casting votes in
      // proportion to its utilities. The ballot is a number of votes, negative for no.
      ballot({ utility, agenda }, { parameters }) {
        const length = Math.sqrt(agenda.reduce((sum, one) => sum + one * one, 0));
        return length === 0 ? 0 : (Math.sqrt(parameters.credits) * utility) / length;
      },

      count({ ballots }) {
        let yes = 0;
        let no = 0;
        for (const { ballot, weight } of ballots) {
          if (ballot > 0) yes += weight * ballot;
          else no -= weight * ballot;
        }
        return { yes, no, passed: yes > no };
      },
    },
  },
});
