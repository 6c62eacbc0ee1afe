import { z } from 'zod';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import {
  probabilityField,
  choiceField,
  countField,
  durationField,
  flagField,
  mapField,
  shareField,
} from '../../../formats/fields.ts';
import { EXACT_NODES, nodesField } from '../places/place-fields.ts';
import { CRASH_POINTS } from './resolved-node-faults.ts';
import { parseDuration } from '../../../formats/units.ts';

const which = nodesField('The affected nodes.');

/** A field that accepts either node names or a map with `nodes` and further options. */
const nodesOrMap = <T extends z.ZodRawShape>(about: string, how: T) =>
  z
    .union([which, mapField(about, { nodes: which, ...how })], {
      error: `${EXACT_NODES}, or a map of nodes, ${Object.keys(how).join(', ')}`,
    })
    .meta({ description: about });

const shareOfSpeed = shareField(
  'The reduced speed, e.g. a share of the normal speed.',
  1,
  1_000_000,
  'a share above 0%, at most 100%',
);

const EXACT_JUMP = 'a positive or negative time of at most 7d, e.g. -30s';
const MAX_JUMP_US = 7 * 86_400_000_000;
/** A duration that may be negative, parsed to µs. */
const jumpField = (about: string) =>
  z
    .string({ error: EXACT_JUMP })
    .transform((text, context): number => {
      const us = parseDuration(text.replace(/^-/, ''));
      if (us !== null && us <= MAX_JUMP_US) return text.startsWith('-') ? 0 - us : us;
      context.issues.push({ code: 'custom', input: text, message: EXACT_JUMP });
      return z.NEVER;
    })
    .meta({ description: about });

const EXACT_DRIFT = `from -${MAX_DRIFT_PPM}ppm to ${MAX_DRIFT_PPM}ppm`;
const driftField = (about: string) =>
  z
    .string({ error: EXACT_DRIFT })
    .transform((text, context): number => {
      const ppm = /^-?\d{1,3}ppm$/.test(text) ? Number.parseInt(text, 10) : NaN;
      if (Math.abs(ppm) <= MAX_DRIFT_PPM) return ppm;
      context.issues.push({ code: 'custom', input: text, message: EXACT_DRIFT });
      return z.NEVER;
    })
    .meta({ description: about });

export const nodeFaultFields = {
  crash: nodesOrMap('Stops the nodes, which lose their memory. They restart when the fault ends.', {
    point: choiceField(
      'Delays the crash until the next write: before its sync, or before its acknowledgement. With `drained`, a node that gets a drain order stops cleanly, once its requests have ended.',
      CRASH_POINTS,
    ),
  }).optional(),
  wipe: nodesField('Crashes the nodes and erases their disks. They restart with the same id.').optional(),
  restore: nodesOrMap(
    'Backs up the disks when the fault starts. When it ends, the nodes crash and restart from that backup.',
    { salvage: flagField('Also voids all earlier consents and API keys, as a salvage does.') },
  ).optional(),
  restart: nodesField('Restarts the nodes.').optional(),
  pause: nodesField('Freezes the nodes. Incoming messages are queued.').optional(),
  slowNode: mapField('Slows down the nodes.', { nodes: which, to: shareOfSpeed }).optional(),
  otherVersion: mapField('Restarts the nodes with another wire format version.', {
    nodes: which,
    version: countField('The affected nodes.', 0, 255),
  }).optional(),
  clock: mapField('Skews the clocks of the nodes.', {
    nodes: which,
    drift: driftField('Drift of the monotonic clock. Default 0ppm.').optional(),
    offset: jumpField('Offset of the wall clock while the fault is active. Default 0s.').optional(),
    step: jumpField('Permanent jump of the wall clock when the fault starts. Default 0s.').optional(),
  }).optional(),
  tornWrite: nodesField('A write that is interrupted by a crash leaves a corrupt record.').optional(),
  lostWrite: nodesField(
    'Disks acknowledge syncs without performing them, so a crash loses those writes.',
  ).optional(),
  bitRot: nodesField('Corrupts the stored records.').optional(),
  damage: nodesOrMap('Silently damages the stored chunks of pods, or their keys.', {
    chunks: probabilityField('Share of the chunks. Default 100%, or 0% if keys is set.').optional(),
    keys: probabilityField('Share of the keys. Default 0%.').optional(),
    untilRestart: flagField(
      'Ends the damage at the next boot, as after a late mount. Default false.',
    ).optional(),
  }).optional(),
  fullDisk: nodesField('Disks reject all writes.').optional(),
  stalledDisk: nodesOrMap('Delays disk operations, by default until the fault ends.', {
    by: durationField('The delay of each disk operation.', 1, 3_600_000_000, 'a time from 1us to 1h'),
  }).optional(),
  outOfMemory: nodesField('Accelerators run out of memory.').optional(),
  slowAccelerator: mapField('Slows down the accelerators.', {
    nodes: which,
    to: shareOfSpeed,
  }).optional(),
  failingAccelerator: mapField('Accelerators fail random jobs.', {
    nodes: which,
    chance: probabilityField('Probability per envelope or job.'),
  }).optional(),
  wrongAccelerator: mapField('Accelerators return output that is not derived from the prompt.', {
    nodes: which,
    chance: probabilityField('Probability per envelope or job.'),
  }).optional(),
};
