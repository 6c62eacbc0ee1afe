import { z } from 'zod';
import { WORLD_EVENTS } from '../../base/world-events.ts';
import {
  countField,
  durationField,
  mapField,
  NAME,
  quantilesField,
  patternField,
} from '../../../formats/fields.ts';

/** Maximum number of repetitions of a fault. `MAX_FLAPS` limits the state changes of a flapping fault. */
export const MAX_REPEATS = 1_000;
export const MAX_FLAPS = 100_000;
const LEAST_TURN_US = 100_000;

const EVENTS = Object.keys(WORLD_EVENTS);
const EXACT_EVENT = `an event such, e.g. node.down or node.down(france/helper-1); the events are ${EVENTS.join(', ')}`;
const eventField = patternField(
  `The event that triggers the fault: ${EVENTS.map((event) => `${event} (${WORLD_EVENTS[event as keyof typeof WORLD_EVENTS].about})`).join('; ')}.`,
  /^[a-z]+\.[a-z]+( ?\([^()]+\))?$/,
  EXACT_EVENT,
);

const turnField = (about: string) => {
  const turn = durationField(about, LEAST_TURN_US, Number.MAX_SAFE_INTEGER, 'at least 100ms');
  return z
    .union([turn, quantilesField('Quantiles of the duration.', turn, 'a list')], {
      error: 'a time of at least 100ms, e.g. 3s, or a list of them at evenly spaced quantiles, from 0 to 1',
    })
    .meta({
      description: `${about} A list gives evenly spaced quantiles, which are sampled for each period.`,
    });
};

const positive = (about: string) => durationField(about, 1, Number.MAX_SAFE_INTEGER, 'more than 0s');

export const faultTimes = {
  name: patternField(
    'A name that other faults can use in `after`.',
    NAME,
    'a name in lower-case letters, digits and hyphens, e.g. atlantic',
  ).optional(),
  at: durationField(
    'Start time. With `after`, the time at which the fault starts waiting (default 0s).',
  ).optional(),
  for: positive('Duration of the fault. Default: until the end of the run.').optional(),
  every: positive(
    'Interval between the starts of a repeating fault. It is also the default for `at`.',
  ).optional(),
  times: countField('Number of occurrences. Requires `every`.', 1, MAX_REPEATS).optional(),
  until: positive(
    'Time at which the fault stops repeating. Requires `every`. Default: the end of the run.',
  ).optional(),
  after: z
    .union(
      [
        eventField,
        mapField('A triggering event with a delay or an occurrence number.', {
          event: eventField,
          delay: durationField('Delay from the event to the fault. Default 0s.').optional(),
          nth: countField(
            'The occurrence of the event that triggers the fault. Default 1.',
            1,
            1_000_000,
          ).optional(),
        }),
      ],
      { error: EXACT_EVENT },
    )
    .meta({
      description: 'Starts the fault after an event. If the event never occurs, the fault never fires.',
    })
    .optional(),
  flap: mapField('Switches the fault on and off repeatedly, starting with on (down).', {
    down: turnField('Duration of each period in which the fault is active.'),
    up: turnField('Duration of each period in which the fault is inactive.'),
  }).optional(),
  mustFire: z
    .boolean({ error: 'true or false' })
    .meta({
      description: 'Whether the run is vacuous unless the fault fires and affects something. Default false.',
    })
    .optional(),
};
