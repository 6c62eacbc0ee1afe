import { labelOf } from '../../sim/study/metric.ts';
import { columnOf } from '../../sim/study/results.ts';
import type { Study } from '../../sim/study/study.ts';
import { clip, COLUMNS, escapeControls } from '../terminal/lines.ts';
import { formatFigure } from '../../formats/quantity-text.ts';
import { formatWidth } from './study-warnings.ts';
import { clearProgressLine } from '../terminal/progress-line.ts';

/** Minimum time between two updates of the line. */
const UPDATE_MS = 250;

/** A line of progress on stderr, if that is a terminal. */
export class StatusLine {
  private shownMs = -Infinity;

  /** Calls `describe` only if an update is due. */
  show(describe: () => string): void {
    if (!process.stderr.isTTY || performance.now() - this.shownMs < UPDATE_MS) return;
    // The cursor returns to the start, so that an error message overwrites the line.
    process.stderr.write(`\r${clip(escapeControls(describe()), COLUMNS - 1)}\x1b[K\r`);
    this.shownMs = performance.now();
  }

  clear(): void {
    clearProgressLine();
  }
}

/** Describes the finished runs, the elapsed time, and the latest width or else a first mean. */
export function describeProgress(study: Study, spentMs: number, nextShare = 0): string {
  const { done, total, precision } = study.progress;
  const next = nextShare > 0 ? ` (next: ${Math.min(99, Math.floor(100 * nextShare))} %)` : '';
  const counts = `${done} of ${total} runs${next}, ${(spentMs / 1000).toFixed(0)} s`;
  if (precision !== null)
    return `${counts}  width ${formatWidth(precision.widest)} at ${precision.seeds} seeds, target ${precision.width}`;
  const runs = study.resultsOf(study.variants.length - 1);
  const metric = runs.find(Boolean)?.metrics.find(({ kind }) => kind === 'proportion');
  const values = metric === undefined ? [] : columnOf(runs, metric).filter((value) => value !== null);
  if (values.length === 0) return counts;
  return `${counts}  ${labelOf(metric!)} ${formatFigure(values.reduce((sum, value) => sum + value) / values.length)}`;
}
