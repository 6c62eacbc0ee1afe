import { spawn } from 'node:child_process';
import { ViewError } from '../../viz/data/view.ts';
import { PortTaken, type ServedView } from '../../viz/server.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';

/** Starts a server, prints its URL after `title`, and closes it on Ctrl-C. Returns the exit code. */
export async function serveUntilStopped(
  title: string,
  options: { readonly port: number; readonly open?: boolean },
  start: () => Promise<ServedView>,
): Promise<number> {
  let served: ServedView;
  try {
    served = await start();
  } catch (error) {
    if (!(error instanceof ViewError)) throw error;
    printError(error.message + (error instanceof PortTaken ? '; use --port 0 to pick a free port' : ''));
    return USAGE;
  }
  console.log(`${title}: ${served.url}   (Ctrl-C to stop)`);
  if (options.open === true) openBrowser(served.url);
  await untilStopped();
  await served.close();
  return 0;
}

function openBrowser(url: string): void {
  const [command, ...rest] =
    process.platform === 'darwin'
      ? ['open']
      : process.platform === 'win32'
        ? ['cmd', '/c', 'start', '']
        : ['xdg-open'];
  const child = spawn(command, [...rest, url], { stdio: 'ignore', detached: true });
  // Ignore failure on machines without a desktop: the URL has already been printed.
  child.on('error', () => undefined);
  child.unref();
}

function untilStopped(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
}
