import type { PlannedFault } from '../../sim/record/frame.ts';
import type { Fate } from '../../sim/world/watcher.ts';

/** Why a message was not delivered. */
export const LOSS_REASONS: Readonly<Record<Fate, string>> = {
  cut: 'network partition',
  lost: 'packet loss',
  'queue full': 'the link’s queue was full',
  down: 'the receiver was down',
  'inbox full': 'the receiver’s inbox was full',
  'other version': 'incompatible protocol version',
  forged: 'forged sender',
  'buffer full': 'the receiver’s memory for pod data was full',
  damaged: 'its pod data was damaged on the sender’s disk',
  withheld: 'the Byzantine receiver discarded it',
};

/** What each kind of fault does, where its name does not say so. */
const EFFECTS: Readonly<Record<string, string>> = {
  cut: 'A network partition drops all messages between the two sides.',
  hold: 'The network holds back the messages between the two sides, and delivers them when the fault ends.',
  cutLink: 'A link of the topology fails. Its traffic takes another path, if one remains.',
  heal: 'All faults on links end.',
  crash: 'The nodes lose their memory and unsynced writes. They restart when the fault ends.',
  restore: 'When the fault ends, the nodes restart from a backup of their disks that was made at its start.',
  wipe: 'The nodes crash, lose their disks and restart with the same identity.',
  pause: 'The nodes freeze, and their incoming messages are queued.',
  slowNode: 'The nodes’ processors and accelerators run at a fraction of their speed.',
  otherVersion: 'The nodes restart with another wire format, which the other nodes reject.',
  clock: 'The nodes’ clocks drift or jump.',
  tornWrite: 'A crash corrupts the write that it interrupts.',
  lostWrite: 'A crash loses writes that the disk had reported as synced.',
  bitRot: 'Records on the nodes’ disks are corrupted.',
  damage: 'Chunks or keys of pods become unreadable. The nodes notice only when they read them.',
  stalledDisk: 'The nodes’ disk operations are delayed.',
  wrongAccelerator: 'The nodes’ accelerators return output that is not derived from the prompt.',
};

/** Explains a fault's effect in up to two sentences. */
export function describeEffect({ kind, label }: PlannedFault): string[] {
  if (!Object.hasOwn(EFFECTS, kind)) return [];
  const [, point] = / (before-ack|before-sync)$/.exec(label) ?? [];
  if (point === undefined) return [EFFECTS[kind]];
  const when =
    point === 'before-ack' ? 'after it is synced, but before it is acknowledged' : 'before it is synced';
  return [EFFECTS[kind], `The crash happens at a disk write, ${when}.`];
}
