/** Reads a named time series, and keeps the points that apply during the run. */
import { formatDuration } from '../../../formats/units.ts';
import type { WorkloadContext } from '../places/workload-context.ts';
import type { Item } from '../sections.ts';
import { describeSpan, simulatedUs, type Clock } from './clock.ts';
import { Range } from './column-range.ts';
import { numberColumn } from '../../../formats/csv/csv-numbers.ts';
import { numberOptions, timeColumn, withUnits } from '../../../formats/csv/csv-times.ts';
import { readCsv } from '../../../formats/csv/csv.ts';
import { DataError, quoted } from '../../../formats/csv/data-error.ts';
import type { Series } from './data-schema.ts';
import { Columns, footerNotes } from './names.ts';
import type { ResolvedSeries } from './resolved-data.ts';

const TIME_NAMES = withUnits(['time', 'timestamp', 'datetime', 'datetime utc', 'date', 'hour', 't']);
const MAX_REPEATS = 1_000_000;

interface Point {
  readonly line: number;
  readonly atUs: number;
  readonly value: number;
}

/** Returns null after an error. */
export function resolveSeries(
  { name: seriesName, place, value: series }: Item<Series>,
  clock: Clock,
  { problems, durationUs }: WorkloadContext,
): ResolvedSeries | null {
  // An error in the file that sets the clock would cause a misleading one here.
  if (series === null || problems.list.length > 0) return null;
  return problems.data.readEither(place, series, (content, name) => {
    const note = (text: string): void => void problems.notes.push(`${name}: ${text}`);
    const columns = new Columns({ time: TIME_NAMES, value: ['value', seriesName] }, series.columns);
    const table = readCsv(content, { headerNames: columns.headerNames });
    const time = columns.required(table, 'time');
    const isPair = table.columns.length === 2 && series.columns?.value === undefined;
    const column = isPair ? 1 - time : columns.required(table, 'value');
    const times = timeColumn(table, time, series);
    const values = numberColumn(table, column, { ...numberOptions(series), optional: true });
    const timeline = clock.align(times, series, note);
    const points = table.rows
      .map(({ line }, i) => ({ line, atUs: simulatedUs(timeline, times.us[i]), value: values[i] }))
      .filter(({ value }) => !Number.isNaN(value))
      .sort((a, b) => a.atUs - b.atUs);
    if (points.length === 0)
      throw new DataError(0, 'every value is empty; name another column under "columns"');
    if (points.length < values.length)
      note(`the previous value stands in for ${values.length - points.length} of ${values.length} values`);
    points.forEach(({ line, atUs, value }, i) => {
      if (i > 0 && points[i - 1].atUs === atUs && points[i - 1].value !== value)
        throw new DataError(line, `line ${points[i - 1].line} has another value for this time; keep one`);
    });
    problems.data.onColumns(name, [
      `time: column ${quoted(table.columns[time])}, ${new Range().add(times.us).describeTimes(times)}`,
      `${seriesName}: column ${quoted(table.columns[column])}, ${new Range().add(values).describe()}`,
      describeSpan(timeline, new Range().add(times.us)),
    ]);
    problems.notes.push(...footerNotes(table, name));
    if (series.repeat !== undefined) {
      const repeatUs = Math.ceil(series.repeat / timeline.speed);
      const repeats = Math.floor(durationUs / repeatUs);
      if (repeats > MAX_REPEATS)
        throw new DataError(
          0,
          `the series would repeat ${repeats} times, and the limit is ${MAX_REPEATS}; raise "repeat"`,
        );
      return repeated(points, repeatUs);
    }
    const first = points[0];
    const last = points.at(-1)!;
    // The last point is taken to last as long as the one before it.
    const endUs = 2 * last.atUs - (points.at(-2)?.atUs ?? -Infinity);
    if (first.atUs >= durationUs || endUs <= 0)
      throw new DataError(0, 'no row is inside the run; set "start" to the time at which the run begins');
    if (first.atUs > timeline.fromUs)
      note(`the first value also applies before ${formatDuration(first.atUs)}`);
    if (endUs < durationUs) note(`the last value applies from ${formatDuration(Math.max(0, last.atUs))} on`);
    return clipped(points, durationUs);
  });
}

function repeated(points: readonly Point[], repeatUs: number): ResolvedSeries {
  const beyond = points.find(({ atUs }) => atUs - points[0].atUs > repeatUs);
  if (beyond !== undefined)
    throw new DataError(beyond.line, 'this row is after the first period; increase "repeat"');
  const shiftUs = Math.ceil(points[0].atUs / repeatUs) * repeatUs;
  const twice = [shiftUs, shiftUs - repeatUs].flatMap((us) =>
    points.map((point) => ({ ...point, atUs: point.atUs - us })),
  );
  return { ...clipped(twice, repeatUs), repeatUs };
}

function clipped(points: readonly Point[], untilUs: number): ResolvedSeries {
  const first = points.findLast(({ atUs }) => atUs <= 0) ?? points[0];
  const inside = points.filter(({ atUs }) => atUs > 0 && atUs < untilUs);
  const byTime = new Map([{ ...first, atUs: 0 }, ...inside].map(({ atUs, value }) => [atUs, value]));
  return { atUs: [...byTime.keys()], values: [...byTime.values()] };
}
