import type { Fact } from '../../sim/record/frame.ts';
import { at, listOf } from './format.ts';

/** Explains one setting at a node: its value, the decision that set it, and its earlier values. */
export function explainSetting(node: string, setting: string, changes: readonly Fact[]): string[] {
  const own = changes.filter(({ subject }) => subject === setting);
  if (own.length === 0) {
    const others = [...new Set(changes.map(({ subject }) => subject))];
    return [
      `No decision has changed ${setting} at ${node}: the node uses the value that its operator configured.`,
      ...(others.length === 0 ? [] : [`Decisions have changed ${listOf(others)} there.`]),
    ];
  }
  const [last, ...before] = own.toReversed();
  return [
    `${setting} at ${node} since ${at(last!.timeUs)}: ${last!.why}.`,
    ...before.map(({ timeUs, why }) => `  previously, from ${at(timeUs)}: ${why}`),
  ];
}

/** Lists the latest value of each setting that decisions have changed at a node. */
export function describeSettings(changes: readonly Fact[]): string[] {
  const last = new Map(changes.map((change) => [change.subject, change]));
  return [...last.values()].map(
    ({ subject, timeUs, why }) => `${nameSetting(subject)} since ${at(timeUs)}: ${why}.`,
  );
}

/** A parameter is recorded by its name, and any other setting as its kind followed by its target. */
const KINDS: Readonly<Record<string, string>> = {
  join: 'following the decisions of',
  ready: 'readiness for the protocol capability',
  protocol: 'the protocol capability',
  export: 'the export of',
  peering: 'the peering with',
  limit: 'the limit',
  track: 'the voting rule',
};

function nameSetting(subject: string): string {
  const [, kind = '', target] = /^(\w+) (.+)$/.exec(subject) ?? [];
  if (!Object.hasOwn(KINDS, kind)) return subject;
  // The target of `join` ends with the hash of a charter.
  return `${KINDS[kind]} ${kind === 'join' ? target.split('@')[0] : target}`;
}
