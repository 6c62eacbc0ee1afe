/**
 * Entry point of a node's process. The launcher passes the node's folder as the argument. The node stops cleanly on
 * SIGTERM, on request, or when the launcher exits.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { NOTE_OUTCOME, NOTE_READY, NOTES, type Noted } from '../../core/schema/kinds.ts';
import { READY } from '../../core/node/node-state.ts';
import { ERROR_CODES, STAGES, REJECTION_REASONS } from '../../core/schema/outcomes.ts';
import type { StoryStep } from '../../sim/record/frame.ts';
import { refusalOf } from '../../core/schema/notes.ts';
import { CONFIG_FILE, type LiveConfig } from '../node/config.ts';
import { createAdminApp } from '../host/admin-routes.ts';
import { AdminError, listenAdmin } from '../host/admin-socket.ts';
import { NodeRuntime } from '../host/runtime.ts';
import type { RequestOutcome } from '../http/gateway-user.ts';
import { nameOf } from '../http/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import { openLog } from '../base/log.ts';
import { viewOf } from '../node/node-view.ts';
import { readinessOf } from '../node/readiness.ts';
import { DecisionReports } from './decision-reports.ts';
import type { FromNode, ToNode } from './process-messages.ts';

const REPORT_MS = 1_000;
/** Messages about requests wait this long, so that the launcher wakes up once for many of them. */
const BATCH_MS = 50;
/** A booted node waits this long for another member, so that its health check passes once the launcher has started. */
const JOIN_MS = 3_000;
/** Exit codes from sysexits: EX_SOFTWARE and EX_CONFIG. */
const EXIT_FAILED = 70;
const EXIT_NOT_STARTED = 78;

const folder = process.argv[2];
if (folder === undefined || process.send === undefined)
  throw new Error('this program must be started by `watershed live`, with a node folder as its argument');
const config = JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')) as LiveConfig;
const log = openLog(join(folder, 'node.log'), { pid: process.pid, node: config.name });
let live: LiveNode | null = null;
let runtime: NodeRuntime | null = null;
let closeAdmin = (): void => undefined;
let decided: DecisionReports | null = null;
let isStopping = false;
const batch: FromNode[] = [];
/** The sent and dropped counts at the last report, by peer id. */
const lastSent = new Map<string, [number, number]>();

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
  else if (live !== null) {
    decided = new DecisionReports(live, message.startedWallUs);
    runtime?.start(message.addresses);
  }
});
process.on('uncaughtException', (error) => fail(error));

try {
  await open(folder);
} catch (error) {
  log.fatal({ reason: (error as Error).message }, 'the node failed to start');
  send({ type: 'failed', message: (error as Error).message });
  await stop('startup failed', EXIT_NOT_STARTED);
}

async function open(path: string): Promise<void> {
  runtime = await NodeRuntime.open(path, config, log, { onNoted, onEnded, onFailed: fail });
  ({ live } = runtime);
  const reopen = (): Promise<void> =>
    Promise.reject(new AdminError('`watershed live` manages this node; change its scenario instead'));
  try {
    closeAdmin = await listenAdmin(
      path,
      createAdminApp({ folder: path, identity: live.identity, log, runtime, reopen }),
    );
  } catch (error) {
    log.warn({ reason: (error as Error).message }, 'the node runs without an admin socket');
  }
  send({ type: 'listening', port: live.port });
  setInterval(report, REPORT_MS).unref();
}

async function reportReady(node: LiveNode): Promise<void> {
  const endMs = performance.now() + JOIN_MS;
  while (readinessOf(node).phase === 'isolated' && performance.now() < endMs) await sleep(BATCH_MS);
  send({ type: 'ready' });
  report();
}

function onNoted(envelope: Envelope, wallUs: number): void {
  const noted = envelope.body as Noted;
  if (live === null) return;
  const node = live;
  if (noted.note === NOTE_READY) void reportReady(node);
  if (noted.note > NOTE_OUTCOME) return;
  sendLater({
    type: 'note',
    request: `${node.ids.idOf(envelope.origin)}/${envelope.originBoot}/${envelope.n}`,
    step: {
      wallUs,
      node: config.name,
      what: NOTES[noted.note] as StoryStep['what'],
      stage: STAGES[noted.stage]!,
      about: noted.chosen === envelope.from ? null : nameOf(node, noted.chosen),
      refusal: refusalOf(noted),
      struck: noted.struck.map(({ peer, cluster, reason }) => ({
        node: nameOf(node, peer),
        cluster,
        reason: REJECTION_REASONS[reason]!,
      })),
    },
  });
}

function onEnded(ending: RequestOutcome): void {
  if (live === null) return;
  const { person, boot, n, question, askedWallUs, endedWallUs, answer, refused, priority } = ending;
  const outcome = ERROR_CODES[ending.code]!;
  const servedBy = answer === null ? null : STAGES[answer.stage]!;
  const server = answer === null ? null : nameOf(live, answer.servedBy);
  const request = `${live.ids.idOf(person)}/${boot}/${n}`;
  const detail = refused?.detail ?? '';
  const { model } = question;
  const computedUs = answer?.computedUs ?? null;
  const story = { request, askedWallUs, endedWallUs, model, outcome, servedBy, server, detail };
  sendLater({ type: 'ended', story, priority, computedUs });
}

function report(): void {
  if (live === null || isStopping) return;
  const traffic: [string, number, number][] = [];
  for (const [id, { sent, dropped }] of live.transport.sentTo) {
    const [sentBefore, droppedBefore] = lastSent.get(id) ?? [0, 0];
    if (sent > sentBefore || dropped > droppedBefore)
      traffic.push([id, sent - sentBefore, dropped - droppedBefore]);
    lastSent.set(id, [sent, dropped]);
  }
  const { node } = live.driver;
  send({
    type: 'report',
    state: node.phase === READY ? 'up' : 'starting',
    load: node.compute?.jobs.length ?? 0,
    open: runtime?.user?.openCount ?? 0,
    isDiskFull: live.room.isFull,
    view: viewOf(node, live.names),
    decisions: decided?.height ?? null,
    isPriced: recordsOf(node).tariffs.length > 0,
    traffic,
  });
  const decisions = decided?.takeNews() ?? null;
  if (decisions !== null) send({ type: 'decisions', decisions });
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
  setTimeout(() => process.exit(exitCode), 3_000).unref();
  log.info({ reason, steps: live?.driver.steps ?? 0 }, 'stopping');
  try {
    closeAdmin();
    await runtime?.stop();
    log.info('stopped');
  } finally {
    sendBatch();
    process.exit(exitCode);
  }
}
