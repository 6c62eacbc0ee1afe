/**
 * The launcher: runs a scenario on one machine, with one process and one ordinary node folder per node. layout.ts prepares the
 * folders, node-child.ts supervises each node-process.ts, and ../recording/live-recorder.ts feeds the dashboard.
 * standalone-node.ts follows a node that has been restarted with `node start`.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Logger } from 'pino';
import type { Billing } from '../../core/economy/billing/calendar.ts';
import type { FrameHeader } from '../../sim/record/frame.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import { undoTracePieces } from '../../sim/base/stream-pieces.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { FrameSource } from '../../viz/data/frame-source.ts';
import { isFull } from '../base/durable-file.ts';
import { removeFederationFile, writeFederationFile } from './federation-file.ts';
import { LiveMoney } from '../recording/live-money.ts';
import { FRAME_PERIOD_MS, LiveRecorder } from '../recording/live-recorder.ts';
import { SessionWriter } from '../recording/session-writer.ts';
import { flushLog, openLog } from '../base/log.ts';
import { NodeChild } from './node-child.ts';
import type { NodeView } from '../node/node-view.ts';
import { layOut, type PreparedNode, type LayoutOptions } from './layout.ts';
import { keepReserve, withReserve } from '../devices/reserve.ts';
import { listDamagedLogs } from '../devices/record-log.ts';
import { checkStoredFormat } from '../devices/stored-format.ts';
import type { NodeReport, ReportMessage } from '../recording/report-messages.ts';
import { renewAdmissions } from './local-operators.ts';
import { callAdmin } from '../folder/admin-socket.ts';
import { lockFolder } from '../base/folder-lock.ts';
import { reuseRecent } from '../ops/recent.ts';
import { diagnoseFederation } from './diagnosis.ts';
import { followStandalone } from './standalone-node.ts';

export interface FederationOptions extends LayoutOptions {
  /** Delay before a crashed node is restarted. By default it is not restarted. */
  readonly restartAfterMs?: number;
  /** Called when a node's process exits unexpectedly. */
  readonly onLost?: (name: string, reason: string) => void;
  /** Called when a node that exited is running again. `isStandalone` is as in `RunningNode`. */
  readonly onBack?: (name: string, isStandalone: boolean) => void;
  /** Called every ten seconds while a node loads a model. */
  readonly onLoading?: (name: string, model: string, seconds: number) => void;
  /** Aborts the start, and stops any nodes that have started. */
  readonly signal?: AbortSignal;
}

export interface RunningNode {
  readonly name: string;
  readonly cluster: string;
  readonly types: readonly string[];
  readonly folder: string;
  readonly url: string;
  /** The process id, which is also written to the file `pid` in the node's folder. */
  readonly pid: number;
  /** True while the launcher's own process for this node runs. */
  readonly isRunning: boolean;
  /** True while `watershed node start` runs the node instead. Its user port then needs a key, and `url` does not apply. */
  readonly isStandalone?: boolean;
  /** While the disk is full, the node serves reads and refuses writes. */
  readonly isDiskFull: boolean;
  /** Paths of the damaged record logs that were preserved in its folder when it last started. */
  readonly damagedLogs?: readonly string[];
  /** The node's latest report, about a second old at most. Null while it is not running. */
  readonly view: NodeView | null;
}

export interface Federation {
  readonly nodes: readonly RunningNode[];
  readonly gatewayUrls: readonly string[];
  readonly source: FrameSource;
  /** Kills a node's process with SIGKILL. */
  kill(name: string): Promise<void>;
  /** Restarts a node that is not running. */
  restart(name: string): Promise<void>;
  /** Renews admissions that expire within this time. The default, as in the daily check, is half their lifetime. */
  renew(withinMs?: number): Promise<void>;
  /** Stops all processes within about 4 s, cleanly where possible. It is safe to call this twice. */
  stop(): Promise<void>;
}

/** Each node is a process. Use the simulator for larger federations. */
const MAX_NODES = 64;
const RENEWAL_CHECK_MS = 24 * 3_600_000;
const MONEY_MS = 5_000;
/** Open dashboards share a diagnosis for this long. */
const DIAGNOSIS_MS = 2_000;
const PID_FILE = 'pid';
const MAX_RESTART_MS = 60_000;

/** Starts all nodes and waits until they are ready. If a node fails, stops them all and rejects with the cause. */
export async function startFederation(
  scenario: ResolvedScenario,
  options: FederationOptions,
): Promise<Federation> {
  if (scenario.extensions !== undefined)
    throw new Error('extensions run only in simulations; load the scenario without them');
  try {
    return await startIn(
      { ...scenario, parameters: { ...scenario.parameters, ...undoTracePieces(scenario) } },
      options,
    );
  } catch (error) {
    if (!isFull(error)) throw error;
    const message = `${options.folder}: the disk is full; free some space so that the nodes can start. Their data is unchanged`;
    throw new Error(message, { cause: error });
  }
}

async function startIn(scenario: ResolvedScenario, options: FederationOptions): Promise<Federation> {
  if (scenario.nodes.length > MAX_NODES)
    throw new Error(`${scenario.nodes.length} nodes: a live federation has at most ${MAX_NODES}`);
  // Check the stored formats now. A node checks its own folder only after its configuration has been replaced.
  const nodes = join(options.folder, 'nodes');
  if (existsSync(nodes)) for (const name of readdirSync(nodes)) checkStoredFormat(join(nodes, name));
  const release = withReserve(options.folder, () => lockFolder(options.folder));
  let federation: LiveFederation;
  try {
    federation = await LiveFederation.create(scenario, options, release);
  } catch (error) {
    release();
    throw error;
  }
  const abort = (): void => void federation.stop();
  options.signal?.addEventListener('abort', abort);
  try {
    await federation.start();
    return federation;
  } catch (error) {
    await federation.stop();
    throw error;
  } finally {
    options.signal?.removeEventListener('abort', abort);
  }
}

interface Member extends PreparedNode {
  child: NodeChild | null;
  isKilled: boolean;
  isStandalone: boolean;
  /** Ends the search for a process that `node start` has started in the node's folder. */
  following: AbortController | null;
  damagedLogs: readonly string[];
  /** The latest report, or null if the node is not running or has not reported yet. */
  report: NodeReport | null;
}

class LiveFederation implements Federation {
  private readonly members: readonly Member[];
  private readonly recorder: LiveRecorder;
  private isStopping = false;
  private readonly onLost: (name: string, reason: string) => void;
  private readonly onLoading: FederationOptions['onLoading'];
  private readonly onBack: NonNullable<FederationOptions['onBack']>;
  private readonly release: () => void;
  private readonly log: Logger;
  private readonly folder: string;
  private readonly restartAfterMs: number | null;
  private readonly renewals = setInterval(() => void this.renew(), RENEWAL_CHECK_MS).unref();
  private readonly money: LiveMoney;
  private readonly writer: SessionWriter;

  static async create(
    scenario: ResolvedScenario,
    options: FederationOptions,
    release: () => void,
  ): Promise<LiveFederation> {
    const members = (await layOut(scenario, options)).map((one): Member => ({
      ...one,
      child: null,
      isKilled: false,
      isStandalone: false,
      following: null,
      damagedLogs: [],
      report: null,
    }));
    const header: FrameHeader = {
      ...headerOf(scenario),
      source: 'live',
      startedWallMs: Date.now(),
      hasDiagnosis: true,
      faults: [],
      periodUs: FRAME_PERIOD_MS * 1_000,
    };
    const recorder = new LiveRecorder(
      header,
      members.map(({ id }) => id),
    );
    return new LiveFederation(members, recorder, options, scenario.parameters, release);
  }

  private constructor(
    members: readonly Member[],
    recorder: LiveRecorder,
    { folder, onLost, onBack, onLoading, restartAfterMs }: FederationOptions,
    billing: Billing,
    release: () => void,
  ) {
    this.folder = folder;
    this.restartAfterMs = restartAfterMs ?? null;
    removeFederationFile(folder);
    this.members = members;
    this.recorder = recorder;
    this.onLost = onLost ?? (() => undefined);
    this.onLoading = onLoading;
    this.onBack = onBack ?? (() => undefined);
    this.release = release;
    this.log = openLog(join(folder, 'federation.log'));
    this.money = new LiveMoney(billing, recorder.startedWallUs, () =>
      this.nodes.map((node) => ({
        ...node,
        read: () => callAdmin(node.folder, 'GET', '/money', undefined, MONEY_MS),
      })),
    );
    recorder.source.readMoney = () => this.money.read();
    recorder.source.readProblems = reuseRecent(DIAGNOSIS_MS, () =>
      diagnoseFederation(
        this.nodes.map((node, i) => ({
          ...node,
          id: members[i]!.id,
          models: recorder.source.header.nodes[i]!.models,
          isStopped: !hasProcess(node),
        })),
      ),
    );
    this.writer = new SessionWriter(recorder.source, resolve(folder), (error) =>
      this.log.warn({ reason: String(error) }, 'the dashboard could not be recorded'),
    );
  }

  get source(): FrameSource {
    return this.recorder.source;
  }

  get nodes(): RunningNode[] {
    return this.members.map(({ spec, folder, url, child, isStandalone, report, damagedLogs }) => ({
      name: spec.name,
      cluster: spec.cluster,
      types: spec.types,
      folder,
      url,
      pid: child?.pid ?? 0,
      isRunning: child?.isRunning ?? false,
      isStandalone,
      isDiskFull: report?.isDiskFull ?? false,
      damagedLogs,
      view: report?.view ?? null,
    }));
  }

  get gatewayUrls(): string[] {
    return this.members.filter(({ spec }) => spec.types.includes('gateway')).map(({ url }) => url);
  }

  async start(): Promise<void> {
    await Promise.all(this.members.map((member) => this.open(member)));
    if (this.isStopping) throw new Error('the start was aborted');
    await Promise.all(this.members.map((member) => this.boot(member)));
    withReserve(this.folder, () => writeFederationFile(this.folder, this.nodes));
    keepReserve(this.folder);
    this.log.info({ nodes: this.members.length }, 'every node is ready');
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    clearInterval(this.renewals);
    await this.writer.readLastMoney();
    for (const { following } of this.members) following?.abort();
    await Promise.all(this.members.map(({ child }) => child?.stop()));
    removeFederationFile(this.folder);
    this.recorder.close();
    await this.writer.close();
    this.log.info('stopped');
    await flushLog(this.log);
    this.release();
  }

  async kill(name: string): Promise<void> {
    const member = this.find(name);
    this.log.info({ node: name }, 'killed');
    const { child } = member;
    member.isKilled = true;
    await child?.kill();
  }

  async restart(name: string): Promise<void> {
    const member = this.find(name);
    if (member.child?.isRunning === true || member.isStandalone) throw new Error(`${name} is running`);
    await this.open(member);
    await this.boot(member);
  }

  async renew(withinMs?: number): Promise<void> {
    const running = this.nodes.filter(hasProcess);
    for (const cluster of new Set(running.map((node) => node.cluster))) {
      const folders = running.filter((node) => node.cluster === cluster).map(({ folder }) => folder);
      try {
        const count = await renewAdmissions(this.folder, folders, withinMs && withinMs * 1_000);
        if (count > 0) this.log.info({ cluster, count }, 'admissions renewed');
      } catch (error) {
        this.log.error({ cluster, reason: (error as Error).message }, 'cannot renew the admissions');
      }
    }
  }

  /** Starts a node's process and waits until it listens. */
  private async open(member: Member): Promise<void> {
    member.following?.abort();
    this.setState(member, 'starting');
    const child = new NodeChild(member, (message) => {
      if (message.type === 'loading') this.onLoading?.(member.spec.name, message.model, message.seconds);
      else if (message.type !== 'listening' && message.type !== 'ready' && message.type !== 'failed')
        this.takeReport(member, message);
    });
    member.child = child;
    writePid(member.folder, child.pid);
    this.log.info({ node: member.spec.name, process: child.pid }, 'started');
    member.isKilled = false;
    void child.exited.then((inOrder) => {
      member.report = null;
      // The recording ends with the nodes' last state, and not with an outage.
      if (this.isStopping) return;
      this.setState(member, 'down');
      this.awaitReturn(member);
      if (member.isKilled || !child.wasReady) return;
      this.reportLoss(member, child.reason ?? (inOrder ? 'it was told to stop' : 'its process ended'));
      if (this.restartAfterMs !== null) this.restartLater(member, this.restartAfterMs);
    });
    await child.waitFor('listening');
  }

  /** Follows the node whenever `node start` runs it, until the launcher starts it again or stops. */
  private awaitReturn(member: Member): void {
    const { name } = member.spec;
    member.following = new AbortController();
    const events = {
      onFound: () => {
        member.isStandalone = true;
        this.log.info({ node: name }, 'a node runs outside the launcher');
        this.onBack(name, true);
      },
      onMessage: (message: ReportMessage) => this.takeReport(member, message),
      onLost: () => {
        member.isStandalone = false;
        this.setState(member, 'down');
        this.reportLoss(member, 'its process ended');
      },
    };
    void followStandalone(member.folder, this.recorder.startedWallUs, events, member.following.signal);
  }

  private takeReport(member: Member, message: ReportMessage): void {
    if (message.type === 'report') member.report = message;
    if (message.type === 'ended') this.money.lifelines.take(member.spec.cluster, message, message.priority);
    this.recorder.onMessage(this.members.indexOf(member), message);
  }

  private setState(member: Member, state: 'starting' | 'down'): void {
    member.report = null;
    this.recorder.onState(this.members.indexOf(member), state);
  }

  private reportLoss({ spec: { name } }: Member, reason: string): void {
    this.log.error({ node: name, reason }, 'a node was lost');
    this.onLost(name, reason);
  }

  /** Restarts with exponential backoff, because a full disk or an occupied port may be temporary. */
  private restartLater({ spec: { name } }: Member, afterMs: number, message = ''): void {
    const timer = setTimeout(() => {
      if (this.isStopping) return;
      this.restart(name).then(
        () => this.onBack(name, false),
        ({ message: reason }: Error) => {
          if (reason !== message) this.log.error({ node: name, reason }, 'a node failed to restart');
          this.restartLater(this.find(name), Math.min(MAX_RESTART_MS, 2 * afterMs), reason);
        },
      );
    }, afterMs);
    timer.unref();
  }

  private async boot(member: Member): Promise<void> {
    if (this.isStopping || member.child === null) return;
    const isReady = member.child.waitFor('ready');
    member.child.send({ type: 'start', startedWallUs: this.recorder.startedWallUs });
    await isReady;
    member.damagedLogs = listDamagedLogs(member.folder);
  }

  private find(name: string): Member {
    const member = this.members.find(({ spec }) => spec.name === name);
    if (member === undefined) throw new Error(`no node is called ${name}`);
    return member;
  }
}

function hasProcess({ isRunning, isStandalone = false }: RunningNode): boolean {
  return isRunning || isStandalone;
}

/** Removes the old pid file even if the new one cannot be written, so that a reused pid is never killed by mistake. */
function writePid(folder: string, pid: number): void {
  const path = join(folder, PID_FILE);
  rmSync(path, { force: true });
  try {
    writeFileSync(path, `${pid}\n`);
  } catch {
    rmSync(path, { force: true });
  }
}
