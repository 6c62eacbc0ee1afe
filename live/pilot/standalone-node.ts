/** Follows a node of the federation that runs outside the launcher, because its owner restarted it with `node start`. */
import type { IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { streamAdmin } from '../folder/admin-socket.ts';
import type { ReportMessage } from '../recording/report-messages.ts';

const POLL_MS = 500;

export interface StandaloneEvents {
  onFound(): void;
  onMessage(message: ReportMessage): void;
  onLost(): void;
}

/** Reports each process that runs the node in a folder, until `signal` is aborted. Never rejects. */
export async function followStandalone(
  folder: string,
  startedWallUs: number,
  events: StandaloneEvents,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    // A node with another protocol number cannot work with the others, so it counts as down.
    const reports = await streamAdmin(folder, `/reports?startedWallUs=${startedWallUs}`, signal).catch(
      () => null,
    );
    if (reports !== null && !signal.aborted) {
      events.onFound();
      await readReports(reports, events);
      if (!signal.aborted) events.onLost();
    }
    await sleep(POLL_MS, undefined, { ref: false });
  }
}

/** Resolves when the stream has ended, for whatever reason. */
function readReports(input: IncomingMessage, events: StandaloneEvents): Promise<void> {
  createInterface({ input })
    .on('line', (line) => events.onMessage(JSON.parse(line) as ReportMessage))
    // The connection breaks if the node is killed. Its last, incomplete line is then dropped.
    .on('error', () => undefined);
  return new Promise((resolve) => input.once('close', resolve));
}
