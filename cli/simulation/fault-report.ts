/** The table of faults in the report of `run`. */
import { labelOfFault } from '../../sim/faults/faults.ts';
import type { Summary } from '../../sim/record/summary.ts';
import type { ResolvedFault } from '../../sim/scenario/resolved.ts';
import { clip, wrap, type Say, alignLeft } from '../terminal/lines.ts';
import { counted } from '../../formats/quantity-text.ts';

type Unit = readonly [one: string, many?: string];

const WIDTH = 80;
const MAX_LABEL_LENGTH = 100;
const NODE: Unit = ['node'];
const MESSAGE: Unit = ['message'];
const WRITE: Unit = ['write'];
const OPERATION: Unit = ['operation'];

/** The things that each kind of fault counts in `affected`. */
const UNITS: Partial<Record<ResolvedFault['kind'], Unit>> = {
  crash: NODE,
  wipe: NODE,
  restore: NODE,
  restart: NODE,
  pause: NODE,
  slowNode: NODE,
  clock: NODE,
  bitRot: ['disk'],
  damage: ['chunk or key', 'chunks or keys'],
  tornWrite: WRITE,
  lostWrite: WRITE,
  fullDisk: WRITE,
  stalledDisk: OPERATION,
  outOfMemory: OPERATION,
  slowAccelerator: OPERATION,
  failingAccelerator: OPERATION,
  wrongAccelerator: OPERATION,
  otherVersion: MESSAGE,
  cut: MESSAGE,
  hold: MESSAGE,
  loss: MESSAGE,
  duplicate: MESSAGE,
  delay: MESSAGE,
  slow: MESSAGE,
  reorder: MESSAGE,
  bandwidth: MESSAGE,
  cutLink: ['route or message', 'routes or messages'],
  heal: ['fault'],
};

export function printFaults({ faults }: Summary, planned: readonly ResolvedFault[], say: Say): void {
  if (faults.length === 0) return;
  const fired = faults.filter((fault) => fault.fired > 0);
  say('Faults');
  if (fired.length > 0) printFired(fired, planned, say);
  if (fired.length < faults.length)
    say(`  ${counted(faults.length - fired.length, 'fault')} never fired; see summary.json`);
  say();
}

function printFired(faults: Summary['faults'], planned: readonly ResolvedFault[], say: Say): void {
  const units = new Map(planned.map((fault) => [labelOfFault(fault), UNITS[fault.kind]]));
  const rows = faults.map((fault) => {
    const [one, many] = units.get(fault.label) ?? ['target'];
    return {
      time: formatPeriod(fault),
      label: clip(fault.label, MAX_LABEL_LENGTH),
      effect: counted(fault.affected, one, many),
    };
  });
  rows.unshift({ time: 'time', label: '', effect: 'affected' });
  const widthOf = (column: keyof (typeof rows)[number]): number =>
    rows.reduce((most, row) => Math.max(most, row[column].length), 0);
  const timeWidth = widthOf('time');
  const labelWidth = Math.min(widthOf('label'), WIDTH - timeWidth - widthOf('effect') - 6);
  for (const { time, label, effect } of rows) {
    const [first, ...rest] = wrap(label, labelWidth).map((part) => clip(part, labelWidth));
    say(`  ${time.padStart(timeWidth)}  ${alignLeft(first, labelWidth)}  ${effect}`);
    for (const part of rest) say(`${' '.repeat(timeWidth + 4)}${part}`);
  }
  if (planned.some(({ kind }) => kind === 'cutLink')) {
    say('  For cutLink, routes are the pairs of regions whose latency changed, and');
    say('  messages are those dropped for lack of a path. Requests are not counted.');
  }
}

function formatPeriod({ beganUs, endedUs }: Summary['faults'][number]): string {
  if (beganUs === null) return '–';
  const seconds = (us: number): number => Math.round(us / 10_000) / 100;
  if (endedUs === null) return `from ${seconds(beganUs)} s`;
  return seconds(endedUs) === seconds(beganUs)
    ? `at ${seconds(beganUs)} s`
    : `${seconds(beganUs)}–${seconds(endedUs)} s`;
}
