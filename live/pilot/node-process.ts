/**
 * Entry point of a node's process. The launcher passes the node's folder as the argument. The node stops cleanly on
 * SIGTERM, on request, or when the launcher exits.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import {
  NOTE_EXPIRED,
  NOTE_OUTCOME,
  NOTE_POD_ABSENCE,
  NOTE_POD_OVERRIDE,
  NOTE_READY,
  NOTES,
  type Noted,
} from '../../core/schema/kinds.ts';
import { READY } from '../../core/node/node-state.ts';
import { certificateOf } from '../../core/membership/affiliation.ts';
import { hasType } from '../../core/schema/manifest.ts';
import { ERROR_CODES, STAGES, REJECTION_REASONS } from '../../core/schema/outcomes.ts';
import type { StoryStep } from '../../sim/record/frame.ts';
import { refusalOf } from '../../core/schema/notes.ts';
import { CONFIG_FILE, type LiveConfig } from '../node/config.ts';
import { GatewayUser, type RequestOutcome } from '../http/gateway-user.ts';
import { createHttp } from '../http/http.ts';
import { nameOf, requestIdOf } from '../http/http-replies.ts';
import { openUser } from '../base/identity.ts';
import { LiveNode } from '../node/live-node.ts';
import { openLog } from '../base/log.ts';
import { viewOf } from '../node/node-view.ts';
import { PodRequests } from '../http/pod-requests.ts';
import { DecisionReports } from './decision-reports.ts';
import type { FromNode, ToNode } from './process-messages.ts';

const REPORT_MS = 1_000;
/** Messages about requests wait this long, so that the launcher wakes up once for many of them. */
const BATCH_MS = 50;
const DAY_MS = 24 * 3_600_000;
/** A node warns daily when its admission expires within this many days. */
const WARN_DAYS = 60;
/** Exit codes from sysexits: EX_SOFTWARE and EX_CONFIG. */
const EXIT_FAILED = 70;
const EXIT_NOT_STARTED = 78;

const folder = process.argv[2];
if (folder === undefined || process.send === undefined)
  throw new Error('this program must be started by `watershed live`, with a node folder as its argument');
const config = JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')) as LiveConfig;
const log = openLog(join(folder, 'node.log'), { pid: process.pid, node: config.name });
let live: LiveNode | null = null;
let user: GatewayUser | null = null;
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
    live.start(message.addresses);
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
  let visitors: PodRequests | null = null;
  live = await LiveNode.open(path, config, {
    onNoted,
    onFailed: fail,
    onUnwritten: ({ message: reason }) => log.warn({ reason }, 'cannot write the journal; retrying later'),
    onUnloadable: (model, reason) => log.warn({ model, reason }, 'cannot load a model; retrying'),
    onPutBack: () => log.warn('the folder is a restored backup or a copy; rejoining as after an absence'),
  });
  if (hasType(live.driver.node.config.manifest, 'gateway')) {
    const asking = (user = new GatewayUser(live, openUser(path), onEnded));
    live.user = asking;
    const { calls } = asking.owner;
    const pending = (visitors = new PodRequests(live));
    live.visitors = {
      receive: (envelope) => pending.receive(envelope) || asking.hear(envelope) || calls.receive(envelope),
      close: () => pending.close(),
    };
  }
  live.handler = createHttp(live, user, visitors, (error) =>
    log.error({ error: String((error as Error).stack) }, 'a request over HTTP failed'),
  );
  const { port } = live;
  log.info({ port, bootCount: live.bootCount, provider: config.provider }, 'listening');
  send({ type: 'listening', port });
  setInterval(report, REPORT_MS).unref();
  setInterval(warnOfExpiry, DAY_MS).unref();
}

function warnOfExpiry(): void {
  const certificate = live === null ? null : certificateOf(live.driver.node);
  if (certificate === null) return;
  const days = Math.floor((certificate.untilWallUs / 1_000 - Date.now()) / DAY_MS);
  if (days >= 0 && days < WARN_DAYS)
    log.warn({ days }, 'the admission expires soon; the operators must renew it');
}

function onNoted(envelope: Envelope, wallUs: number): void {
  const noted = envelope.body as Noted;
  if (noted.note === NOTE_READY) {
    log.info('ready');
    warnOfExpiry();
    send({ type: 'ready' });
    report();
  }
  const liar = live?.liarIn(envelope) ?? null;
  if (liar !== null) log.warn({ liar }, 'a peer sent invalid model data and will not be asked again');
  if (noted.note === NOTE_EXPIRED && noted.chosen === envelope.from)
    log.error('the admission has expired; the node is outside its cluster until the operators renew it');
  if (noted.note === NOTE_POD_ABSENCE) log.warn({ status: 'watershed pod hosts' }, noted.why);
  if (noted.note === NOTE_POD_OVERRIDE) log.warn({ operator: live?.ids.idOf(noted.chosen) }, noted.why);
  if (live === null || noted.note > NOTE_OUTCOME) return;
  const node = live;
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
  log.info({ request: requestIdOf(live, ending), model, outcome, servedBy, server }, 'request ended');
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
  live.room.look();
  send({
    type: 'report',
    state: node.phase === READY ? 'up' : 'starting',
    load: node.compute?.jobs.length ?? 0,
    open: user?.openCount ?? 0,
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
    await live?.stop();
    log.info('stopped');
  } finally {
    sendBatch();
    process.exit(exitCode);
  }
}
