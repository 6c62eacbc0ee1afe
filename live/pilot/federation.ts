/** A whole pilot on one machine: each node of a scenario as a process of its own, with its own folder, key and port. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Logger } from 'pino';
import type { Billing } from '../../core/economy/billing/calendar.ts';
import type { FrameHeader } from '../../sim/record/frame.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import type { FrameSource } from '../../viz/data/frame-source.ts';
import { isFull } from '../base/durable-file.ts';
import { removeFederationFile, writeFederationFile } from './federation-file.ts';
import { lockFolder } from '../base/folder-lock.ts';
import { LiveMoney } from './live-money.ts';
import { FRAME_PERIOD_MS, LiveRecorder } from './live-recorder.ts';
import { openLog } from '../base/log.ts';
import { NodeChild } from './node-child.ts';
import type { NodeView } from '../node/node-view.ts';
import { foldersOf, layOut, writeConfig, type LaidOut, type LayoutOptions } from './layout.ts';
import { locateModels } from './model-locations.ts';
import { findPorts, HOST } from './ports.ts';
import { keepReserve, withReserve } from '../devices/reserve.ts';
import { listDamagedLogs } from '../devices/record-log.ts';
import { checkStoredFormat } from '../devices/stored-format.ts';
import type { NodeReport } from './process-messages.ts';
import { Renewals, type Renewable } from './renewals.ts';

export interface FederationOptions extends LayoutOptions {
  /** A node whose process has ended without being told to is started again after so long, in ms; without it, nobody does. */
  readonly restartAfterMs?: number;
  /** Told when a node's process has ended without being told to, and why if that is known. */
  readonly onLost?: (name: string, reason: string) => void;
  /** Told when it runs again. */
  readonly onBack?: (name: string) => void;
  /** Breaks off the start, and stops what has started. */
  readonly signal?: AbortSignal;
}

export interface RunningNode {
  readonly name: string;
  readonly cluster: string;
  readonly types: readonly string[];
  readonly folder: string;
  readonly url: string;
  /** Of its process; it stands in a file `pid` in its folder, too. */
  readonly pid: number;
  readonly isRunning: boolean;
  /** Its disk has no room: what it keeps can be read, and writes are refused. */
  readonly isDiskFull: boolean;
  /** Paths of the damaged record logs that were preserved in its folder when it last started. */
  readonly damagedLogs?: readonly string[];
  /** As it last said itself, while it runs; at most a second or so ago. */
  readonly view: NodeView | null;
}

export interface Federation {
  readonly nodes: readonly RunningNode[];
  readonly gatewayUrls: readonly string[];
  readonly source: FrameSource;
  /** Ends a node's process as a power cut would. */
  kill(name: string): Promise<void>;
  /** Starts a node again that was killed or has ended. */
  restart(name: string): Promise<void>;
  /** Renews admissions that run out within so long, in ms; without it those that are in the second half of their time, as is done each day. */
  renew(withinMs?: number): Promise<void>;
  /** Stops every process, in order where that is possible, within about 4 s. Calling it again does no harm. */
  stop(): Promise<void>;
}

/** One process a node: more is for the simulator. */
const MAX_NODES = 64;
const PID_FILE = 'pid';
const MAX_RESTART_MS = 60_000;

/**
 * Starts a federation, and resolves when every node is ready. Rejects, with nothing left running, and says which node
 * did not start and why: a missing provider or model, a port that is taken, a folder that cannot be used.
 */
export async function startFederation(
  scenario: ResolvedScenario,
  options: FederationOptions,
): Promise<Federation> {
  try {
    return await startIn(scenario, options);
  } catch (error) {
    if (!isFull(error)) throw error;
    const told = `${options.folder}: its disk is full, and nodes need some room to start. What they keep there is as it was`;
    throw new Error(told, { cause: error });
  }
}

async function startIn(scenario: ResolvedScenario, options: FederationOptions): Promise<Federation> {
  if (scenario.nodes.length > MAX_NODES)
    throw new Error(`${scenario.nodes.length} nodes: a live federation has at most ${MAX_NODES}`);
  // Each node checks its own folder too, but by then its configuration has been replaced.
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

interface Member extends LaidOut {
  child: NodeChild | null;
  url: string;
  isKilled: boolean;
  damagedLogs: readonly string[];
  /** What its process said last; null while it does not run, or has not said anything. */
  report: NodeReport | null;
}

class LiveFederation implements Federation {
  private readonly members: readonly Member[];
  private readonly recorder: LiveRecorder;
  private isStopping = false;
  private readonly onLost: (name: string, reason: string) => void;
  private readonly onBack: (name: string) => void;
  private readonly release: () => void;
  private readonly log: Logger;
  private readonly folder: string;
  private readonly restartAfterMs: number | null;
  private readonly renewals: Renewals;
  private readonly money: LiveMoney;

  static async create(
    scenario: ResolvedScenario,
    options: FederationOptions,
    release: () => void,
  ): Promise<LiveFederation> {
    const folder = resolve(options.folder);
    const models = await locateModels(scenario, folder, options);
    const ports = await findPorts(foldersOf(scenario, folder), options.basePort);
    const members = layOut(scenario, folder, options, models, ports).map((one): Member => ({
      ...one,
      child: null,
      url: '',
      isKilled: false,
      damagedLogs: [],
      report: null,
    }));
    const header: FrameHeader = {
      ...headerOf(scenario),
      source: 'live',
      startedWallMs: Date.now(),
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
    { folder, onLost, onBack, restartAfterMs }: FederationOptions,
    billing: Billing,
    release: () => void,
  ) {
    this.folder = folder;
    this.restartAfterMs = restartAfterMs ?? null;
    removeFederationFile(folder);
    this.members = members;
    this.recorder = recorder;
    this.onLost = onLost ?? (() => undefined);
    this.onBack = onBack ?? (() => undefined);
    this.release = release;
    this.log = openLog(join(folder, 'federation.log'));
    this.renewals = new Renewals(resolve(folder), this.log, () => this.renewable);
    this.money = new LiveMoney(resolve(folder), billing, recorder.startedWallUs, () => this.nodes);
    recorder.source.readMoney = () => this.money.read();
  }

  get source(): FrameSource {
    return this.recorder.source;
  }

  get nodes(): RunningNode[] {
    return this.members.map(({ spec, folder, url, child, report, damagedLogs }) => ({
      name: spec.name,
      cluster: spec.cluster,
      types: spec.types,
      folder,
      url,
      pid: child?.pid ?? 0,
      isRunning: child?.isRunning ?? false,
      isDiskFull: report?.isDiskFull ?? false,
      damagedLogs,
      view: report?.view ?? null,
    }));
  }

  private get renewable(): Renewable[] {
    return this.members.map(({ config, id, url, report, spec: { cluster } }) => {
      const isMember = (report?.view.members ?? null) !== null;
      return { config, id, url, cluster, isMember };
    });
  }

  get gatewayUrls(): string[] {
    return this.members.filter(({ spec }) => spec.types.includes('gateway')).map(({ url }) => url);
  }

  async start(): Promise<void> {
    await Promise.all(this.members.map((member) => this.open(member)));
    if (this.isStopping) throw new Error('the start was broken off');
    // Others know it by its port: it gets the same one again.
    for (const { folder, config, url } of this.members)
      writeConfig(folder, { ...config, port: Number(new URL(url).port) });
    await Promise.all(this.members.map((member) => this.boot(member)));
    withReserve(this.folder, () => writeFederationFile(this.folder, this.nodes));
    keepReserve(this.folder);
    this.log.info({ nodes: this.members.length }, 'every node is ready');
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    this.renewals.close();
    await Promise.all(this.members.map(({ child }) => child?.stop()));
    removeFederationFile(this.folder);
    this.recorder.close();
    this.log.info('stopped');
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
    if (member.child?.isRunning === true) throw new Error(`${name} is running`);
    await this.open(member);
    await this.boot(member);
  }

  async renew(withinMs?: number): Promise<void> {
    await this.renewals.renew(this.renewable, withinMs);
  }

  /** Starts the process of a member, up to where it listens. */
  private async open(member: Member): Promise<void> {
    const place = this.members.indexOf(member);
    this.recorder.onState(place, 'starting');
    const child = new NodeChild(member.spec.name, member.folder, (message) => {
      if (message.type === 'report') member.report = message;
      if (message.type === 'ended') this.money.lifelines.take(member.spec.cluster, message);
      this.recorder.onMessage(place, message);
    });
    member.child = child;
    writePid(member.folder, child.pid);
    this.log.info({ node: member.spec.name, process: child.pid }, 'started');
    member.isKilled = false;
    void child.exited.then((inOrder) => {
      this.recorder.onState(place, 'down');
      member.report = null;
      if (this.isStopping || member.isKilled || !child.wasReady) return;
      const reason = child.reason ?? (inOrder ? 'it was told to stop' : 'its process ended');
      this.log.error({ node: member.spec.name, reason }, 'a node was lost');
      this.onLost(member.spec.name, reason);
      if (this.restartAfterMs !== null) this.restartLater(member, this.restartAfterMs);
    });
    const { port } = await child.waitFor('listening');
    member.url = `http://${HOST}:${port}`;
  }

  /** Tries again and again, each time after twice as long; its machine may be full, or its port taken for a while. */
  private restartLater({ spec: { name } }: Member, afterMs: number, told = ''): void {
    const timer = setTimeout(() => {
      if (this.isStopping) return;
      this.restart(name).then(
        () => this.onBack(name),
        ({ message: reason }: Error) => {
          if (reason !== told) this.log.error({ node: name, reason }, 'a node did not start again');
          this.restartLater(this.find(name), Math.min(MAX_RESTART_MS, 2 * afterMs), reason);
        },
      );
    }, afterMs);
    timer.unref();
  }

  private async boot(member: Member): Promise<void> {
    if (this.isStopping || member.child === null) return;
    const isReady = member.child.waitFor('ready');
    const addresses = Object.fromEntries(this.members.map(({ id, url }) => [id, url]));
    member.child.send({ type: 'start', addresses, startedWallUs: this.recorder.startedWallUs });
    await isReady;
    member.damagedLogs = listDamagedLogs(member.folder);
  }

  private find(name: string): Member {
    const member = this.members.find(({ spec }) => spec.name === name);
    if (member === undefined) throw new Error(`no node is called ${name}`);
    return member;
  }
}

/** Nobody is to end the process that had the number before: where there is no room for the new one, there is none. */
function writePid(folder: string, pid: number): void {
  const path = join(folder, PID_FILE);
  rmSync(path, { force: true });
  try {
    writeFileSync(path, `${pid}\n`);
  } catch {
    rmSync(path, { force: true });
  }
}
