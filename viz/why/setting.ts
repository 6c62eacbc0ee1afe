import type { Fact } from '../../sim/record/frame.ts';
import { at, listOf } from './format.ts';

/** Since when a node goes by what it does in one thing, by which decision, and what it was before. */
export function tellSetting(node: string, setting: string, changes: readonly Fact[]): string[] {
  const own = changes.filter(({ subject }) => subject === setting);
  if (own.length === 0) {
    const others = [...new Set(changes.map(({ subject }) => subject))];
    return [
      `No decision has changed ${setting} at ${node}: it is what the node was configured with, or told by whoever runs it.`,
      ...(others.length === 0 ? [] : [`Decisions have changed ${listOf(others)} there.`]),
    ];
  }
  const [last, ...before] = own.toReversed();
  return [
    `${setting} at ${node} since ${at(last!.timeUs)}: ${last!.why}.`,
    ...before.map(({ timeUs, why }) => `  before, since ${at(timeUs)}: ${why}`),
  ];
}

/** The last word on each thing that decisions have changed at a node. */
export function tellSettings(changes: readonly Fact[]): string[] {
  const last = new Map(changes.map((change) => [change.subject, change]));
  return [...last.values()].map(({ subject, timeUs, why }) => `${subject} since ${at(timeUs)}: ${why}.`);
}
