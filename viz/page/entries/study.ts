/** The page of a study or an aggregate run. Its data is embedded in the file, or comes from the server. */
import '../colours.css';
import '../download/download.css';
import '../study/study.css';
import '../study/board.css';
import type { AggregatePair } from '../../figures/aggregate-pair.ts';
import type { AggregateRun } from '../../figures/aggregate-charts.ts';
import type { Board } from '../../figures/board.ts';
import type { Viewer } from '../../figures/rerun-state.ts';
import type { StudyData } from '../../figures/study-data.ts';
import { element } from '../elements.ts';
import { readEmbeddedFiles } from '../source/embedded-files.ts';
import { followResults } from '../source/follow-results.ts';
import { showAggregatePair, showAggregateRun } from '../study/aggregate-page.ts';
import { showBoard } from '../study/board-page.ts';
import { ask } from '../study/run-panel.ts';
import { showStudy } from '../study/study-page.ts';

async function show(root: HTMLElement): Promise<void> {
  const [embedded] = Object.values(await readEmbeddedFiles()) as (Uint8Array | undefined)[];
  if (embedded === undefined) await followResults();
  const run = embedded === undefined ? new URLSearchParams(location.search).get('run') : null;
  const data = (
    embedded === undefined
      ? await ask(run === null ? 'results' : `results/${encodeURIComponent(run)}`)
      : JSON.parse(new TextDecoder().decode(embedded))
  ) as StudyData | AggregateRun | AggregatePair | Board;
  if (data.kind === 'aggregate') showAggregateRun(root, data, run !== null);
  else if (data.kind === 'board') showBoard(root, data);
  else if (data.kind === 'pair') showAggregatePair(root, data);
  else showStudy(root, data, embedded === undefined ? ((await ask('viewer')) as Viewer) : null);
}

const root = document.body.appendChild(element('main', 'results'));
void show(root)
  .catch((error: Error) =>
    root.replaceChildren(element('h1', '', 'The results cannot be shown'), element('p', '', error.message)),
  )
  .then(() => (document.documentElement.dataset['ready'] = 'true'));
