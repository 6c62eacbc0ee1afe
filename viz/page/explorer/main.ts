/** The policy explorer. Its scenario and its worker are embedded in the file, or come from the playground. */
import '../colours.css';
import '../download/download.css';
import '../study/study.css';
import './explorer.css';
import type { Plan } from '../../explorer/plan.ts';
import { decodeOwnFiles, fetchStart, type OpenedScenario } from '../../playground-start.ts';
import { element } from '../elements.ts';
import { ExplorerPage } from './explorer-page.ts';
import type { ExplorerStart, Reply } from './messages.ts';
import { Runner } from './runner.ts';
import { readEmbeddedFiles } from '../source/embedded-files.ts';

/** The playground names a built-in scenario in the URL, or sends the editor's text to this page in a frame. */
async function readPlayground(): Promise<ExplorerStart> {
  const name = new URLSearchParams(location.search).get('scenario') ?? '';
  if (name === '' && window !== parent)
    return await new Promise((resolve) =>
      addEventListener('message', ({ origin, data }: MessageEvent<ExplorerStart>) => {
        if (origin === location.origin) resolve(data);
      }),
    );
  const { builtIn } = await fetchStart();
  if (!Object.hasOwn(builtIn, name))
    throw new Error(`the playground has no scenario "${name}"; check the link`);
  return { draft: { name, text: builtIn[name], files: builtIn } };
}

async function readStart(): Promise<[ExplorerStart, workerUrl: string]> {
  const files = await readEmbeddedFiles();
  if (!('worker.js' in files)) return [await readPlayground(), 'explorer-worker.js'];
  const [json, plan, script] = ['start.json', 'plan.json', 'worker.js'].map((name) =>
    new TextDecoder().decode(files[name]),
  );
  const opened = JSON.parse(json) as OpenedScenario;
  const draft = { name: opened.name, text: opened.text, files: decodeOwnFiles(opened) };
  return [
    { draft, plan: JSON.parse(plan) as Plan },
    URL.createObjectURL(new Blob([script], { type: 'text/javascript' })),
  ];
}

function showFailure(reason: string): void {
  root.replaceChildren(
    element('main', 'results', element('h1', '', 'The explorer cannot run'), element('p', '', reason)),
  );
}

async function show(): Promise<void> {
  const [start, workerUrl] = await readStart();
  const worker = new Worker(workerUrl);
  worker.onerror = ({ message }) =>
    showFailure(message || 'the simulator could not be loaded; reload the page');
  worker.onmessage = ({ data }: MessageEvent<Reply<Plan>>) => {
    if ('error' in data) showFailure(data.error);
    else new ExplorerPage(root, data.result, new Runner(worker, data.result, start.original !== undefined));
  };
  worker.postMessage(start);
}

const root = document.body.appendChild(
  element('div', 'explorer', element('p', 'results', 'Running the baseline…')),
);
show().catch((error: Error) => showFailure(error.message));
