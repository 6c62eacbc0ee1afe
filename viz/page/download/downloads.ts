import { buttonOf, element } from '../elements.ts';
import type { Store } from '../store.ts';
import { standaloneSvg, type Figure } from './standalone-svg.ts';
import { csvOf, type Cell } from '../../../formats/csv-writer.ts';

export interface ChartData {
  /** Column names in snake case, with units, e.g. `time_s`. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

/** Where a chart's data comes from. */
export interface Origin {
  /** The start of the file names, e.g. `quickstart-1`. */
  readonly fileStem: string;
  /** The last line of the figure, e.g. `quickstart, seed 1, digest a1ed9d216f0d71d5`. */
  readonly caption: string;
}

export interface DownloadableChart {
  /** Names the chart in file names and button labels, e.g. `latency`. */
  readonly name: string;
  readonly origin: Origin;
  /** Both functions are called on a click, and describe the chart as it is shown at that time. */
  figure(): Figure;
  data(): ChartData;
}

export function originOf({ header, summary }: Pick<Store, 'header' | 'summary'>): Origin {
  const { name, seed, source } = header;
  if (source !== 'run') return { fileStem: name, caption: `${name}, live federation` };
  const digest = summary === null ? 'unfinished run' : `digest ${summary.digest}`;
  return { fileStem: `${name}-${seed}`, caption: `${name}, seed ${seed}, ${digest}` };
}

/** Creates the buttons that download a chart as SVG and as CSV. The caller places them beside the chart. */
export function drawDownloads(chart: DownloadableChart): HTMLElement {
  const { name, origin } = chart;
  const buttonFor = (format: string, type: string, content: () => string): HTMLElement => {
    const button = buttonOf('', { test: `download-${name}-${format}` }, `↓ ${format.toUpperCase()}`);
    button.title = `Download the ${name} chart as ${format.toUpperCase()}`;
    button.addEventListener('click', () => saveFile(`${origin.fileStem}-${name}.${format}`, type, content()));
    return button;
  };
  return element(
    'div',
    'downloads',
    buttonFor('svg', 'image/svg+xml', () => standaloneSvg(chart.figure(), origin.caption)),
    buttonFor('csv', 'text/csv', () => {
      const { columns, rows } = chart.data();
      return csvOf([columns, ...rows]);
    }),
  );
}

/** Makes the browser save text as a file. */
export function saveFile(name: string, type: string, content: string): void {
  const link = element('a', '');
  link.download = name.replace(/[^\p{L}\p{N}._-]+/gu, '-');
  link.href = URL.createObjectURL(new Blob([content], { type }));
  link.click();
  // Some browsers read the blob only after the user has chosen a folder.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
