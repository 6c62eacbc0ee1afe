import { counted } from '../../../formats/quantity-text.ts';
import type { ByzantineNode, FrameHeader } from '../../../sim/record/frame.ts';
import { describeBehaviour } from '../../words/byzantine.ts';
import { formatClock } from '../../words/clock.ts';
import { labelOfCluster, shortNodeName } from '../../words/sentences.ts';
import { findIsolated } from '../partitions.ts';
import type { ShownFault } from '../store.ts';
import { COUNTER_LABELS } from '../../../core/wording/tables/membership.ts';
import type { Evidence } from './evidence.ts';
import { listOf, nodeLink, say, formatTimes, type Phrase, type Topic } from '../sentence.ts';

/** A fault's link seeks to this long after its start, when its effects are visible. */
const VISIBLE_US = 1_000_000;
const MAX_LABEL_LENGTH = 70;

/** Names a fault and its time span, as a noun phrase. */
export function nameFault(header: FrameHeader, fault: ShownFault): Phrase {
  const { atUs, untilUs, sides, label, name = label } = fault;
  const subject = { kind: 'fault', name: String(fault.number) };
  const target = { view: 'map', atUs: atUs + VISIBLE_US, subject };
  const until = untilUs === null ? 'the end' : formatClock(untilUs);
  const span = untilUs === atUs ? `at ${formatClock(atUs)}` : `${formatClock(atUs)} to ${until}`;
  if (sides?.length !== 1) {
    const text = name.length > MAX_LABEL_LENGTH ? `${name.slice(0, MAX_LABEL_LENGTH)}…` : name;
    return say`the fault “${{ text, ...target }}” (${span})`;
  }
  const link = { text: sides[0].bothWays ? 'network partition' : 'one-way network partition', ...target };
  const isolated = findIsolated(header, fault).map((node) => nodeLink(header, node, target.atUs));
  if (isolated.length > 0) return say`a ${link} (${span}) that cut off ${listOf(isolated)}`;
  const [from, to] = [sides[0].from, sides[0].to].map((side) =>
    listOf(side.map((one) => shortNodeName(labelOfCluster(header, one)))),
  );
  return say`a ${link} (${span}) that separated ${from} from ${to}`;
}

export function describeByzantine(header: FrameHeader, byzantine: ByzantineNode, atUs: number): Phrase {
  const node = nodeLink(header, byzantine.node, atUs);
  return say`${node} is a Byzantine (malicious) node: it ${describeBehaviour(header, byzantine)}.`;
}

/** Describes the Byzantine nodes of a run in which they caused no violation. */
export function byzantineTopic({ header, summary, happenings }: Evidence): Topic | null {
  const [first, ...others] = header.byzantine ?? [];
  if (first === undefined || (summary?.breaches ?? []).length > 0) return null;
  const acts = (summary?.malice ?? []).reduce((sum, { affected }) => sum + affected, 0);
  const rejected = Object.entries(summary?.refused ?? {}).sort((left, right) => right[1] - left[1]);
  const atUs = happenings.find(({ kind, atUs: at }) => kind === 'trust' && at >= first.fromUs)?.atUs;
  const who = others.length === 0 ? 'It' : `It and ${counted(others.length, 'other Byzantine node')}`;
  const reasons = listOf(
    rejected.slice(0, 2).map(([reason, count]) => say`${count} as “${COUNTER_LABELS[reason] ?? reason}”`),
  );
  const response = rejected.length === 0 ? [] : say`; of all messages in the run, nodes rejected ${reasons}`;
  return {
    matter: 'incident',
    what: describeByzantine(header, first, first.fromUs + VISIBLE_US),
    why: summary === null ? [] : [say`${who} misbehaved ${formatTimes(acts)}${response}.`],
    opening: { view: 'map', atUs: atUs ?? first.fromUs + VISIBLE_US },
  };
}

/** Describes the injected faults, or says that there were none. Every run has this topic. */
export function faultsTopic({ header, faults, endUs }: Evidence): Topic {
  const size = `${counted(header.nodes.length, 'node')} in ${counted(header.clusters.length, 'cluster')}`;
  const ran = say`${size} ran until ${formatClock(endUs)}`;
  const [first] = faults.toSorted((left, right) => left.atUs - right.atUs);
  const count = faults.length === 1 ? '' : `${faults.length} faults, starting with `;
  const what =
    first === undefined
      ? say`${ran} without injected faults.`
      : say`${ran} with ${count}${nameFault(header, first)}.`;
  return { matter: 'setup', isMinor: true, what, why: [], opening: { view: 'map' } };
}
