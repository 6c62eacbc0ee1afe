import { defineExtension } from 'watershed';

export default defineExtension({
  scalingPolicies: {
    // Keeps `occupancy` of the slots or of the KV cache in use, whichever is fuller.
    // It grows at once, and shrinks after `hold` seconds of lower demand.
    'follow-load': {
      parameters: { occupancy: 0.6, hold: 30 },
      scale({ nodes, target }, { time, state, parameters: { occupancy, hold } }) {
        let load = 0;
        for (const { running, queued, slots, memoryLoad = 0 } of nodes)
          load += Math.max((running + queued) / slots, memoryLoad);
        const needed = Math.max(1, Math.ceil(load / occupancy));
        if (needed >= target) state.holdUntil = time + hold;
        return time < state.holdUntil ? Math.max(needed, target) : needed;
      },
    },
  },
});
