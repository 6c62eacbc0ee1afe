/**
 * Entry point of a node's process, whose arguments are the node's folder and name. It runs the folder as `node start`
 * does, and reports to the launcher. The node stops cleanly on SIGTERM, on request, or when the launcher exits.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Launch } from '../node/config.ts';
import { NodeHost } from '../host/node-host.ts';
import type { NodeRuntime } from '../host/runtime.ts';
import type { LiveNode } from '../node/live-node.ts';
import { flushLog, openLog } from '../base/log.ts';
import { readinessOf } from '../node/readiness.ts';
import type { LauncherFeed } from '../recording/launcher-feed.ts';
import type { ReportMessage } from '../recording/report-messages.ts';
import type { FromNode, ToNode } from './process-messages.ts';

/** Messages about requests wait this long, so that the launcher wakes up once for many of them. */
const BATCH_MS = 50;
/** A booted node waits this long for another member, so that its health check passes once the launcher has started. */
const JOIN_MS = 3_000;
/** Exit codes from sysexits: EX_SOFTWARE and EX_CONFIG. */
const EXIT_FAILED = 70;
const EXIT_NOT_STARTED = 78;

const [folder, name] = process.argv.slice(2);
if (folder === undefined || process.send === undefined)
  throw new Error('this program must be started by `watershed live`, with a node folder as its argument');
const log = openLog(join(folder, 'node.log'), { pid: process.pid, node: name });
let host: NodeHost | null = null;
let onStart = (_startedWallUs: number): void => undefined;
let feed: LauncherFeed | null = null;
let isStopping = false;
const batch: FromNode[] = [];

process.on('disconnect', () => void stop('the launcher exited', 0));
process.on('SIGTERM', () => void stop('SIGTERM', 0));
// Ctrl-C reaches the whole process group, but the launcher decides when to stop.
process.on('SIGINT', () => undefined);
// Closing the terminal must not kill the node either.
process.on('SIGHUP', () => undefined);
// Exceeding the file size limit should fail the write, not kill the process.
process.on('SIGXFSZ' as NodeJS.Signals, () => undefined);
process.on('message', (message: ToNode) => {
  if (message.type === 'stop') void stop('stop requested', 0);
  else if (message.type === 'open') void open(message.launch);
  else onStart(message.startedWallUs);
});
process.on('uncaughtException', (error) => fail(error));

async function open(launch: Launch): Promise<void> {
  try {
    host = new NodeHost(folder!, log, fail, { launch, onLoading, onListening });
    await host.start();
    if (!isStopping) await reportReady(host.runtime!.live);
  } catch (error) {
    log.fatal({ reason: (error as Error).message }, 'the node failed to start');
    send({ type: 'failed', message: (error as Error).message });
    await stop('startup failed', EXIT_NOT_STARTED);
  }
}

function onLoading(model: string, seconds: number): void {
  send({ type: 'loading', model, seconds });
}

/** Waits until all nodes listen, so that none of them misses its seeds. */
async function onListening({ operations }: NodeRuntime): Promise<void> {
  feed = operations.follow({ send: sendReport });
  send({ type: 'listening' });
  feed.setStart(await new Promise((resolve) => (onStart = resolve)));
}

async function reportReady(node: LiveNode): Promise<void> {
  const endMs = performance.now() + JOIN_MS;
  while (readinessOf(node).phase === 'isolated' && performance.now() < endMs) await sleep(BATCH_MS);
  send({ type: 'ready' });
  feed!.report();
}

function sendReport(message: ReportMessage): void {
  if (message.type === 'note' || message.type === 'ended') sendLater(message);
  else if (!isStopping) send(message);
}

function send(message: FromNode): void {
  batch.push(message);
  sendBatch();
}

function sendLater(message: FromNode): void {
  if (batch.push(message) === 1) setTimeout(sendBatch, BATCH_MS).unref();
}

function sendBatch(): void {
  for (const message of batch.splice(0)) if (process.connected) process.send!(message);
}

function fail(error: Error): void {
  log.fatal({ reason: error.message, stack: error.stack }, 'the node failed');
  send({ type: 'failed', message: error.message });
  void stop('it failed', EXIT_FAILED);
}

async function stop(reason: string, exitCode: number): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  // Exit even if the shutdown hangs.
  const exit = (): Promise<never> => flushLog(log).then(() => process.exit(exitCode));
  setTimeout(() => void exit(), 3_000).unref();
  log.info({ reason, steps: host?.runtime?.live.driver.steps ?? 0 }, 'stopping');
  try {
    await host?.stop();
  } finally {
    sendBatch();
    await exit();
  }
}
