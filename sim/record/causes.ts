/** The parts of a recording's header that let the dashboard name the causes of an outcome. */
import { createInvariants } from '../invariants/all.ts';
import type { ResolvedFault } from '../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { FrameHeader, GuaranteeText, PlannedFault } from './frame.ts';

export function describeSides(fault: ResolvedFault): Pick<PlannedFault, 'sides'> {
  if ((fault.kind !== 'cut' && fault.kind !== 'hold') || fault.only !== undefined) return {};
  const { bothWays, more = [] } = fault;
  return { sides: [fault, ...more].map(({ from, to }) => ({ from, to, bothWays })) };
}

export function describeByzantine({
  malice: adversaries = [],
}: ResolvedScenario): Pick<FrameHeader, 'byzantine'> {
  const byzantine = adversaries.map(({ node, as, fromUs, untilUs, region }) => ({
    node,
    role: as,
    fromUs,
    untilUs,
    claimedRegion: region,
  }));
  return byzantine.length === 0 ? {} : { byzantine };
}

export function describeGuarantees({ expectations }: ResolvedScenario): GuaranteeText[] {
  const expected: readonly string[] = expectations.always ?? [];
  // The constructors only store the lineage, and these instances check nothing.
  return createInvariants(null as never, true)
    .filter(({ tier }) => tier === 'guarantee')
    .map(({ name, promise }) => ({
      name,
      statement: promise,
      ...(expected.includes(name) ? { isExpected: true as const } : {}),
    }));
}
