import { defineExtension } from 'watershed';

export default defineExtension({
  scalingPolicies: {
    // Keeps `occupancy` of the slots in use. It grows at once, and shrinks after `hold` seconds of lower demand.
    'follow-load': {
      parameters: { occupancy: 0.6, hold: 30 },
      scale({ nodes, target }, { time, state, parameters: { occupancy, hold } }) {
        const load = nodes.reduce((sum, { running, queued, slots }) => sum + (running + queued) / slots, 0);
        const needed = Math.max(1, Math.ceil(load / occupancy));
        if (needed >= target) state.holdUntil = time + hold;
        return time < state.holdUntil ? Math.max(needed, target) : needed;
      },
    },
  },
});
