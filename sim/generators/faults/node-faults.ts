import fc from 'fast-check';
import type { FaultWithDuration } from '../../scenario/faults/resolved-faults.ts';
import { WRITE_POINTS, type ResolvedNodeFault } from '../../scenario/faults/resolved-node-faults.ts';
import {
  momentOf,
  MS_US,
  nodesOf,
  placeIn,
  ppmOf,
  spanOf,
  flappingSpanOf,
  type FaultGenerator,
  type FaultTargets,
  type FaultGroup,
  type Span,
} from '../base/fault-targets.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

type LastingFault = Extract<ResolvedNodeFault, FaultWithDuration>;
type FaultOf<F extends LastingFault> = F extends unknown ? Omit<F, 'nodes' | keyof FaultWithDuration> : never;

/** Applies a lasting fault to random nodes of a type, or of any type. */
function onNodes(
  disruption: fc.Arbitrary<FaultOf<LastingFault>>,
  type: string | null = null,
  timesOf: (targets: FaultTargets) => fc.Arbitrary<Span> = flappingSpanOf,
): FaultGenerator {
  return (targets) => {
    const nodes = nodesOf(targets, type);
    if (nodes === null) return null;
    return fc
      .tuple(timesOf(targets), nodes, disruption)
      .map(([times, affected, what]) => [{ ...what, ...times, nodes: affected } as LastingFault]);
  };
}

/** Applies a disk fault with a restart, because booting uses the disk. In half of the cases, a second restart interrupts it. */
function onBoot(disruption: fc.Arbitrary<FaultOf<LastingFault>>): FaultGenerator {
  return (targets) =>
    fc
      .tuple(
        spanOf(targets),
        nodesOf(targets)!,
        disruption,
        fc.nat(1_000_000),
        fc.nat(3 * MS_US),
        fc.boolean(),
      )
      .map(([span, nodes, what, placePpm, soonUs, isTwice]) => {
        const atUs = placeIn(span, placePpm);
        const againUs = Math.min(atUs + soonUs, span.untilUs - 1);
        const again = isTwice ? [{ kind: 'restart' as const, atUs: againUs, nodes }] : [];
        return [{ ...what, ...span, nodes } as LastingFault, { kind: 'restart', atUs, nodes }, ...again];
      });
}

const kind = <K extends LastingFault['kind']>(name: K): fc.Arbitrary<{ readonly kind: K }> =>
  fc.constant({ kind: name });

/** The fraction of normal speed. */
const toPpm = ppmOf(500_000, 10_000);

/**
 * The protocol assumes that clocks differ by at most 30 s (R5.3-3). Each wall clock is therefore off by at most 15 s
 * and gets at most one fault (see `limitClockFaults`). Monotonic clocks drift less than the allowed 200 ppm.
 */
const MAX_CLOCK_OFFSET_US = 15_000_000;
const MAX_DRIFT_PPM = 150;

const clock: fc.Arbitrary<FaultOf<Extract<LastingFault, { kind: 'clock' }>>> = fc
  .tuple(
    fc.integer({ min: -MAX_DRIFT_PPM, max: MAX_DRIFT_PPM }),
    fc.integer({ min: -MAX_CLOCK_OFFSET_US, max: MAX_CLOCK_OFFSET_US }),
    fc.boolean(),
  )
  .map(([driftPpm, offUs, isStep]) => ({
    kind: 'clock',
    driftPpm,
    offsetUs: isStep ? 0 : offUs,
    stepUs: isStep ? offUs : 0,
  }));

const crash: FaultGenerator = (targets) =>
  fc.oneof(
    { weight: 2, arbitrary: onNodes(kind('crash'))(targets)! },
    {
      weight: 1,
      arbitrary: onBoot(fc.constantFrom(...WRITE_POINTS).map((point) => ({ kind: 'crash', point })))(
        targets,
      )!,
    },
  );

/** Maximum downtime while a disk is replaced. */
const MAX_REPLACING_MS = 10_000;

/** Two or three nodes lose their disks in turn, as far apart as possible, so that each loss can be repaired first. */
const wipedInTurn: FaultGenerator = ({ nodes, fromUs, untilUs }) => {
  const hosts = nodes.filter(({ types }) => types.includes('pod-host'));
  const names = (hosts.length > 1 ? hosts : nodes).map(({ name }) => name);
  if (names.length < 2) return null;
  return fc
    .tuple(
      fc.shuffledSubarray(names, { minLength: 2, maxLength: Math.min(3, names.length) }),
      fc.integer({ min: 1, max: MAX_REPLACING_MS }),
    )
    .map(([wiped, lengthMs]): FaultGroup => {
      const gapUs = Math.floor((untilUs - fromUs) / wiped.length);
      return wiped.map((name, i) => {
        const atUs = fromUs + i * gapUs;
        return { kind: 'wipe', atUs, untilUs: atUs + Math.min(lengthMs * MS_US, gapUs), nodes: [name] };
      });
    });
};

const wipe: FaultGenerator = (targets) => {
  const any = onNodes(kind('wipe'))(targets)!;
  const inTurn = wipedInTurn(targets);
  return inTurn === null ? any : fc.oneof({ weight: 2, arbitrary: any }, { weight: 1, arbitrary: inTurn });
};

/** Corrupts a disk, and then restarts the node so that it reads the damage. */
const bitRot: FaultGenerator = (targets) =>
  fc.tuple(spanOf(targets), nodesOf(targets)!).map(([{ atUs, untilUs }, nodes]): FaultGroup => [
    { kind: 'bitRot', atUs, nodes },
    { kind: 'restart', atUs: Math.max(atUs, untilUs - 1), nodes },
  ]);

const damage: FaultGenerator = (targets) => {
  const hosts = nodesOf(targets, 'pod-host');
  if (hosts === null) return null;
  return fc
    .tuple(momentOf(targets), hosts, ppmOf(1_000_000, 100_000), fc.constantFrom(0, 500_000))
    .map(([atUs, nodes, chunksPpm, keysPpm]): FaultGroup => [
      { kind: 'damage', atUs, nodes, chunksPpm, keysPpm },
    ]);
};

const version = fc.integer({ min: 0, max: 254 }).map((drawn) => (drawn >= PROTOCOL ? drawn + 1 : drawn));

export const NODE_FAULT_GENERATORS: Readonly<Record<ResolvedNodeFault['kind'], FaultGenerator>> = {
  crash,
  wipe,
  restore: onNodes(kind('restore')),
  restart: (targets) =>
    fc.tuple(momentOf(targets), nodesOf(targets)!).map(([atUs, nodes]) => [{ kind: 'restart', atUs, nodes }]),
  pause: onNodes(kind('pause')),
  slowNode: onNodes(toPpm.map((share) => ({ kind: 'slowNode', toPpm: share }))),
  otherVersion: onNodes(version.map((other) => ({ kind: 'otherVersion', version: other }))),
  // Clock faults never flap, because repeated steps would add up.
  clock: onNodes(clock, null, spanOf),
  tornWrite: onBoot(kind('tornWrite')),
  lostWrite: onBoot(kind('lostWrite')),
  bitRot,
  damage,
  fullDisk: onBoot(kind('fullDisk')),
  stalledDisk: onBoot(
    fc.option(fc.integer({ min: 1, max: 10_000 * MS_US })).map((byUs) => ({ kind: 'stalledDisk', byUs })),
  ),
  outOfMemory: onNodes(kind('outOfMemory'), 'compute'),
  slowAccelerator: onNodes(
    toPpm.map((share) => ({ kind: 'slowAccelerator', toPpm: share })),
    'compute',
  ),
  failingAccelerator: onNodes(
    ppmOf(1_000_000).map((ppm) => ({ kind: 'failingAccelerator', ppm })),
    'compute',
  ),
  wrongAccelerator: onNodes(
    ppmOf(1_000_000).map((ppm) => ({ kind: 'wrongAccelerator', ppm })),
    'compute',
  ),
};
