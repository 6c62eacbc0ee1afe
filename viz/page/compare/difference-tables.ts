/** The tables of settings and results that differ between two runs. */
import type { Pair } from '../../../sim/run/divergence.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import type { SettingDifference } from '../../../sim/scenario/differences.ts';
import { findShift } from '../../../sim/study/denominators.ts';
import { markShift, SHIFT_LEGEND } from '../../figures/shifts.ts';
import type { Failures } from '../../data/failures.ts';
import { listVotes } from '../../pair/main-effect.ts';
import { listWinners } from '../../words/contrasts.ts';
import { labelOf, PLACE_LABELS, PLACES } from '../../words/outcomes.ts';
import { element } from '../elements.ts';
import { labelOfOutcome, labelOfPodOutcome } from '../outcomes-chart.ts';
import type { Store } from '../store.ts';
import { tableOf, type Cell, type Column } from '../table.ts';
import type { Fate } from '../../../sim/world/watcher.ts';
import { LOSS_REASONS } from '../../words/faults.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';
import { measureServing } from '../../../sim/record/serving-measurements.ts';

const MAX_ROWS = 200;
const ABSENT = '–';

export function drawSettings(settings: readonly SettingDifference[] | null): HTMLElement {
  if (settings === null)
    return panelOf('settings', 'Settings', [], [], 'A run has no readable scenario.json.');
  const rows = settings
    .slice(0, MAX_ROWS)
    .map(({ setting, a, b }) => [breakablePath(setting), a ?? ABSENT, b ?? ABSENT]);
  const rest = settings.length - rows.length;
  const note =
    settings.length === 0
      ? 'Both runs have the same scenario and seed.'
      : rest > 0
        ? `${rest} more settings differ.`
        : '';
  const columns = ['Setting', 'A', 'B'].map((heading) => ({ heading }));
  return panelOf('settings', 'Settings that differ', columns, rows, note);
}

/** Allows line breaks between the parts of a path. */
function breakablePath(path: string): HTMLElement {
  return element('span', '', ...path.split(/(?=[.[])/).flatMap((part) => [part, element('wbr', '')]));
}

interface Result {
  readonly value: number | string | null;
  /** The value in a run that lacks this result. */
  readonly absent?: 0;
  readonly unit?: string;
  readonly denominator?: number | undefined;
}

export function drawResults(stores: Pair<Store>): HTMLElement {
  // Both runs need the same label for an error code, so that its counts share a row.
  const failures = {
    requests: stores.flatMap((store) => store.failures?.requests ?? []),
    pods: stores.flatMap((store) => store.failures?.pods ?? []),
  };
  const [a, b] = stores.map(({ summary }) =>
    summary === null ? null : resultsOf(summary as Summary, failures),
  );
  if (a === null || b === null)
    return panelOf(
      'results',
      'Results',
      [],
      [],
      `Run ${a === null ? 'A' : 'B'} has no summary, so its results are unknown.`,
    );
  const rows: Cell[][] = [];
  // Insert the results that only B has after their predecessor, so that related rows stay together.
  const names = [...a.keys()];
  let place = 0;
  for (const name of b.keys()) {
    if (a.has(name)) place = names.indexOf(name) + 1;
    else names.splice(place++, 0, name);
  }
  let legend = '';
  for (const name of names) {
    const { absent = null, unit = '' } = a.get(name) ?? b.get(name)!;
    const [left, right] = [a, b].map((results) => results.get(name)?.value ?? absent);
    if (left === right) continue;
    const change = typeof left === 'number' && typeof right === 'number' ? right - left : null;
    const signed =
      change === null ? '' : `${change > 0 ? '+' : ''}${format(change, unit === '%' ? 'pp' : unit)}`;
    const shift = findShift(undefined, [a.get(name)?.denominator, b.get(name)?.denominator]);
    if (shift !== undefined) legend = `${SHIFT_LEGEND}. `;
    rows.push([name, format(left, unit), format(right, unit), markShift(shift, signed)]);
  }
  const columns = [
    { heading: 'Result' },
    ...['A', 'B', 'B − A'].map((heading) => ({ heading, isNumber: true as const })),
  ];
  const note =
    rows.length === 0
      ? 'The results are the same.'
      : 'Small differences between two single runs can be chance. watershed compare tests them over many seeds.';
  return panelOf('results', 'Results that differ', columns, rows, legend + note);
}

/** Lists a run's results by their label. A field that the run did not record has no value. */
function resultsOf(
  summary: Partial<Summary> & Pick<Summary, 'verdict' | 'requests'>,
  failures: Failures,
): Map<string, Result> {
  const results = new Map<string, Result>([['Verdict', { value: summary.verdict }]]);
  const measure = (name: string, value: Result['value'] | undefined, unit = '', denominator?: number): void =>
    void results.set(name, { value: value ?? null, unit, denominator });
  const count = (name: string, value = 0): void => void results.set(name, { value, absent: 0 });
  const countAll = (label: (key: string) => string, counts: Readonly<Record<string, number>> = {}): void =>
    Object.entries(counts).forEach(([key, value]) => count(label(key), value));
  const { requests } = summary;
  for (const [name, { violated }] of Object.entries(summary.invariants ?? {}))
    count(`Violations of ${name}`, violated);
  measure('Simulated time', (summary.simulatedUs ?? 0) / 1_000_000, 's');
  count('Requests', requests.total);
  const ended = requests.total - requests.open;
  if (requests.open > 0) count('Still open at the end', requests.open);
  measure('Answered', ended === 0 ? null : (100 * requests.ok) / ended, '%', ended);
  countAll((code) => `Failed: ${labelOfOutcome({ failures }, code)}`, requests.errors);
  for (const rank of ['p50', 'p95', 'p99'] as const)
    measure(`Latency, ${rank === 'p50' ? 'median' : rank}`, summary.latencyMs?.[rank], 'ms', requests.ok);
  for (const rank of ['p50', 'p95'] as const)
    measure(
      `Time to first token, ${rank === 'p50' ? 'median' : rank}`,
      summary.firstTokenMs?.[rank],
      'ms',
      summary.firstTokenMs?.count,
    );
  for (const { metric, value, denominator } of summary.serving === undefined
    ? []
    : measureServing(summary.serving.total)) {
    const [name] = metric.name.split(',');
    if (!name.startsWith('time to first token'))
      measure(name[0].toUpperCase() + name.slice(1), value, metric.unit, denominator);
  }
  for (const place of PLACES) count(`Served ${PLACE_LABELS[place]}`, requests.servedBy[place]);
  countAll((how) => `Pod requests: ${labelOfPodOutcome({ failures }, how)}`, summary.pods?.ended);
  countAll((how) => `Agents: ${labelOf(how)}`, summary.agents?.ended);
  for (const vote of listVotes(summary)) {
    measure(`Proposal ${vote.proposal} in ${vote.body}`, vote.outcome);
    if (vote.elected !== undefined) measure(`Winners of ${vote.proposal} in ${vote.body}`, listWinners(vote));
  }
  // Later months replace earlier ones.
  for (const { cluster, cashMicros, currency } of summary.money ?? [])
    measure(`Final cash of ${cluster}`, cashMicros / 1_000_000, currency);
  for (const { name, value, unit, denominator } of summary.metrics ?? [])
    measure(name, value, unit, denominator);
  count(
    'Messages sent',
    Object.values(summary.messages ?? {}).reduce((sum, one) => sum + one, 0),
  );
  countAll((fate) => `Messages lost: ${LOSS_REASONS[fate as Fate] ?? fate}`, summary.dropped);
  return results;
}

function format(value: Result['value'], unit: string): string {
  if (typeof value !== 'number') return value ?? ABSENT;
  return `${formatFigure(value)} ${unit}`.trim();
}

function panelOf(
  test: string,
  caption: string,
  columns: readonly Column[],
  rows: readonly Cell[][],
  note: string,
): HTMLElement {
  const table = rows.length === 0 ? element('h3', '', caption) : tableOf(caption, columns, rows);
  const panel = element('div', `panel ${test}`, table, ...(note === '' ? [] : [element('p', 'note', note)]));
  panel.dataset['test'] = test;
  // The panel scrolls, so keyboard users must be able to focus it.
  panel.tabIndex = 0;
  panel.role = 'group';
  panel.setAttribute('aria-label', caption);
  return panel;
}
