import { describePieces } from '../../../sim/base/stream-pieces.ts';
import { element, headingOf, messageOf, textOf } from '../elements.ts';
import { drawEvent } from '../event-rows.ts';
import type { RunSummary, Store } from '../store.ts';
import { paragraphOf } from './members.ts';
import { counted, formatNumber } from '../../../formats/quantity-text.ts';

type Counted = readonly [name: string, count: NonNullable<RunSummary['invariants']>[string]];

export function titleOfVerdict({ summary }: Store, name: string): string {
  return summary?.invariants?.[name] === undefined ? `Verdict: ${summary?.verdict ?? 'none'}` : name;
}

/** Explains the verdict: the violations, and the invariants that the run exercised. An invariant's name selects only that one. */
export function drawVerdict(store: Store, name: string): HTMLElement[] {
  const { summary, happenings } = store;
  if (summary === null) return [paragraphOf('This run has no verdict, because it did not finish.')];
  const all: Counted[] = Object.entries(summary.invariants ?? {});
  const violations = happenings.filter(({ kind }) => kind === 'violation');
  const chosen = all.find(([one]) => one === name);
  if (chosen !== undefined) {
    const own = violations.filter(({ text }) => text.split(/[ :]/, 1)[0] === name);
    return [listOf([drawInvariant(store, chosen), ...own.map(drawEvent)])];
  }
  const tested = all.filter(([, { checked }]) => checked > 0);
  const checks = tested.reduce((sum, [, { checked }]) => sum + checked, 0);
  const guarantees = tested.filter(([, { tier }]) => tier === 'guarantee');
  const others = tested.filter((one) => !guarantees.includes(one));
  const untested = all.filter(([, { checked, tier }]) => checked === 0 && tier === 'guarantee');
  const names = (heading: string, those: readonly Counted[]): HTMLElement[] =>
    those.length === 0
      ? []
      : [headingOf(heading, those.length), messageOf(those.map(([one]) => one).join(', '))];
  return [
    paragraphOf(
      `The run exercised ${tested.length} of ${all.length} invariants, and checked them ${formatNumber(checks)} times.`,
    ),
    ...(summary.fast?.omits ?? []).map((omission) => paragraphOf(`Fast mode omitted ${omission}.`)),
    ...[...(summary.warnings ?? []), ...describePieces(summary)].map((text) => paragraphOf(text)),
    // `reasons` starts with the violations, which are listed below.
    ...(summary.reasons ?? [])
      .slice(violations.length)
      .filter((reason) => summary.warnings?.includes(reason) !== true)
      .map((reason) => paragraphOf(reason)),
    listOf([
      ...(violations.length === 0 ? [] : [headingOf('First violations', violations.length)]),
      ...violations.map(drawEvent),
      ...(guarantees.length === 0 ? [] : [headingOf('Guarantees exercised', guarantees.length)]),
      ...guarantees.map((one) => drawInvariant(store, one)),
      ...names(guarantees.length === 0 ? 'Invariants exercised' : 'Internal checks exercised', others),
      ...names('Guarantees not exercised', untested),
    ]),
  ];
}

function listOf(rows: readonly HTMLElement[]): HTMLElement {
  return element('ol', 'rows entry-rows', ...rows);
}

function drawInvariant({ header, summary }: Store, [name, { checked, violated }]: Counted): HTMLElement {
  const statement = header.guarantees?.find((one) => one.name === name)?.statement ?? '';
  const isLost = summary?.beyondModel?.losses.some(({ invariant }) => invariant === name) === true;
  const passed = isLost ? 'lost beyond the fault model' : `held in ${counted(checked, 'check')}`;
  const result = violated === 0 ? passed : `failed ${formatNumber(violated)} of ${counted(checked, 'check')}`;
  const sentence = statement === '' ? '' : `${statement[0].toUpperCase()}${statement.slice(1)}.`;
  return element(
    'li',
    violated === 0 ? 'invariant' : 'invariant violated',
    textOf('entry-name', name),
    textOf('entry-note', result),
    textOf('entry-detail', sentence),
  );
}
