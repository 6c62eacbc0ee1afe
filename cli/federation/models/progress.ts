/** Progress of long transfers, on stderr. */
import { COLUMNS } from '../../terminal/lines.ts';
import { formatBytes } from '../../../formats/quantity-text.ts';

const BAR_COLUMNS = 24;
const REDRAW_MS = 100;
/** Interval between progress lines without a terminal, where each update adds a line. */
const LOG_MS = 5_000;

export class ProgressBar {
  private readonly label: string;
  private readonly format: (amount: number) => string;
  private shownMs = performance.now();
  private isDrawn = false;

  constructor(label: string, format = formatBytes) {
    this.format = format;
    this.label = label;
  }

  /** `total` is null if it is unknown, as for a pipe. */
  readonly show = (done: number, total: number | null): void => {
    const { isTTY, columns } = process.stderr;
    if (performance.now() - this.shownMs < (isTTY ? REDRAW_MS : LOG_MS)) return;
    this.shownMs = performance.now();
    const share = total === null ? 0 : done / total;
    const figures =
      total === null
        ? this.format(done)
        : `${Math.floor(100 * share)}%  ${this.format(done)} of ${this.format(total)}`;
    if (!isTTY) return console.error(`${this.label} ${figures}`);
    const bar = '#'.repeat(Math.floor(BAR_COLUMNS * share)).padEnd(BAR_COLUMNS, '-');
    process.stderr.write(`\r${`${this.label} [${bar}] ${figures}`.slice(0, (columns || COLUMNS) - 1)}\x1b[K`);
    this.isDrawn = true;
  };

  /** Erases the bar, so that the next message starts on a clean line. */
  clear(): void {
    if (this.isDrawn) process.stderr.write('\r\x1b[K');
    this.isDrawn = false;
  }
}
