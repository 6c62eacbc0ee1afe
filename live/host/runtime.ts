/** Runs a node with its HTTP routes, console and log, for both `watershed node start` and `watershed live`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { isDrained } from '../../core/joining/leaving.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { CleanStop, hasUnstoredState, STOP_POLL_US, STORE_POLLS } from '../../core/node/clean-stop.ts';
import {
  ANSWER,
  DRAIN,
  NOTE_EXPIRED,
  NOTE_POD_ABSENCE,
  NOTE_POD_DAMAGED,
  NOTE_POD_OVERRIDE,
  NOTE_READY,
  type NOTED,
} from '../../core/schema/kinds.ts';
import { hasType } from '../../core/schema/manifest.ts';
import { ERROR_CODES, STAGES } from '../../core/schema/outcomes.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { openUser } from '../base/identity.ts';
import { logOrder } from '../base/log.ts';
import { BoardReplica } from '../cluster/board-replica.ts';
import { routeCluster } from '../cluster/routes.ts';
import { GatewayUser, type RequestOutcome } from '../http/inference/gateway-user.ts';
import { describeFailure, nameOf, requestIdOf } from '../http/base/http-replies.ts';
import { createHttp } from '../http/http.ts';
import { PodRequests } from '../http/pods/pod-requests.ts';
import { checkUserPort, UserListener } from '../http/access/user-listener.ts';
import type { LiveConfig } from '../node/config.ts';
import { LiveConsole } from '../node/console.ts';
import { LiveNode } from '../node/live-node.ts';
import type { Expiring } from '../ops/host-metrics.ts';
import type { Diagnosis } from '../ops/service-check.ts';
import { Operations } from './operations.ts';
import { expiriesOfNode, type Expiry } from './expiry.ts';
import { HealthLog } from './health-log.ts';
import { routeResubmissions } from '../http/cluster/resubmission-http.ts';
import { routeVouches } from './vouching.ts';
import { codeOf, explain } from '../../core/wording/reason.ts';
import type { ScrubEvents } from '../devices/folder-scrub.ts';
import { checkCopy, checkRecoverable, Recovery } from './recovery.ts';

export interface RuntimeEvents {
  readonly scrub?: ScrubEvents;
  /** Called when the node has stopped on an error. The process should exit. */
  onFailed(error: Error): void;
  /** Returns the whole diagnosis. Without it, the metrics and the dashboard show only the cluster's problems. */
  diagnose?(): Promise<Diagnosis>;
  /** Returns the hub and local models in node.yaml. */
  listModels?(): readonly string[];
  onLoading?(model: string, seconds: number): void;
  onNoted?(envelope: Envelope, wallUs: number): void;
}

/** A further port of the node, which lives as long as the runtime. */
export interface Listener {
  close(): void | Promise<void>;
  /** Called on SIGHUP with the sections as they now stand in node.yaml. If it throws, the error is logged. */
  reload?(config: Pick<LiveConfig, 'users'>): void | Promise<void>;
}

export class NodeRuntime {
  readonly live: LiveNode;
  readonly log: Logger;
  readonly console: LiveConsole;
  readonly operations: Operations;
  /** Null except on a gateway. */
  readonly user: GatewayUser | null = null;
  readonly visitors: PodRequests | null = null;
  /** The user port, if the node has one. */
  users: UserListener | null = null;
  /** Resolves when the core has booted and accepts commands. */
  readonly booted: Promise<void>;
  private readonly events: RuntimeEvents;
  private readonly listeners: Listener[] = [];
  private readonly health: HealthLog;
  private readonly recovery: Recovery;
  private onBooted = (): void => undefined;

  /** Opens the node's devices and ports without booting it. Rejects as `LiveNode.open` does. */
  static async open(
    folder: string,
    config: LiveConfig,
    log: Logger,
    events: RuntimeEvents,
  ): Promise<NodeRuntime> {
    // Opening the node migrates its folder, which a start that fails on a port must not do.
    await checkUserPort(config);
    const live = await LiveNode.open(folder, config, {
      // The core emits no notes before `start`, and by then `runtime` is assigned.
      onNoted: (envelope, wallUs) => runtime.onNoted(envelope, wallUs),
      onFailed: (error) => events.onFailed(error),
      onUnwritten: ({ message: reason }) => log.warn({ reason }, 'cannot write the journal; retrying later'),
      onJournalEnded: (neededBytes) =>
        log.warn(
          `the journal ends until the next start, because this host has too many pods for a snapshot; to keep journaling, set \`journals\` in node.yaml to more than ${Math.ceil(neededBytes / 1e6)}MB`,
        ),
      onUnloadable: (model, reason) => log.warn({ model, reason }, 'cannot load a model; retrying'),
      onLoading: (model, seconds) => {
        log.info({ model, seconds }, 'still loading a model');
        events.onLoading?.(model, seconds);
      },
      scrub: events.scrub ?? {},
      checkLoss: (loss) => checkRecoverable(folder, loss),
      checkCopy: () => checkCopy(folder),
      onMigrating: (progress) => log.info(progress),
      onPutBack: () => log.warn('the folder is a restored backup or a copy; rejoining as after an absence'),
    });
    const runtime: NodeRuntime = new NodeRuntime(live, log, events);
    try {
      await runtime.listen();
    } catch (error) {
      await runtime.stop();
      throw error;
    }
    return runtime;
  }

  private constructor(live: LiveNode, log: Logger, events: RuntimeEvents) {
    this.live = live;
    this.log = log;
    this.events = events;
    this.console = new LiveConsole(live);
    this.health = new HealthLog(
      live,
      log,
      (error) => events.onFailed(error),
      () => this.expiries,
    );
    this.recovery = new Recovery(live, log, (error) => events.onFailed(error));
    this.operations = new Operations(live, {
      diagnose: () => events.diagnose?.() ?? this.operations.service.run(),
      readSettings: () => ({
        defaultRegions: this.users?.config.defaultRegions,
        models: events.listModels?.() ?? [],
      }),
      countOpen: () => this.user?.openCount ?? 0,
      listExpiring: () => this.expiring,
      onError: (error) => log.error({ error: String((error as Error).stack) }, 'the dashboard failed'),
    });
    this.addListener(this.operations);
    this.booted = new Promise((resolve) => (this.onBooted = resolve));
    if (!hasType(live.driver.node.config.manifest, 'gateway')) return;
    const user = new GatewayUser(live, openUser(live.folder), (outcome) => this.onEnded(outcome));
    const visitors = new PodRequests(live);
    this.user = live.user = user;
    this.visitors = visitors;
    live.visitors = {
      receive: (envelope) =>
        visitors.receive(envelope) || user.hear(envelope) || user.owner.calls.receive(envelope),
      close: () => visitors.close(),
    };
  }

  /** Installs the HTTP routes and opens the further listeners. */
  private async listen(): Promise<void> {
    const { live, log } = this;
    const onError = (error: unknown): void =>
      log.error({ error: String((error as Error).stack) }, 'a request over HTTP failed');
    const cluster = BoardReplica.open(live, this.console, log);
    if (cluster !== null) this.addListener(cluster);
    void this.booted.then(() => cluster?.start());
    live.handler = createHttp(live, this.user, this.visitors, onError, [
      this.operations,
      { mount: (app) => routeCluster(app, live) },
      { mount: (app, authenticator) => routeResubmissions(app, live, authenticator, this.console) },
      { mount: (app, authenticator) => routeVouches(app, this, authenticator) },
    ]);
    log.info({ port: live.port, bootCount: live.bootCount, provider: live.config.provider }, 'listening');
    if (live.config.users === undefined) return;
    this.users = await UserListener.open(live, live.config.users, log);
    this.addListener(this.users);
    if (cluster !== null) cluster.users = this.users;
  }

  addListener(listener: Listener): void {
    this.listeners.push(listener);
  }

  /** Returns false if a listener could not apply the change. */
  async reload(config: Pick<LiveConfig, 'users'>): Promise<boolean> {
    let isApplied = true;
    for (const listener of this.listeners) {
      try {
        await listener.reload?.(config);
      } catch (error) {
        isApplied = false;
        this.log.error({ reason: (error as Error).message }, 'a listener keeps its previous settings');
      }
    }
    return isApplied;
  }

  /** Refuses new work and waits for the open work. Resolves to false if some was still open after `withinMs`, or on abort. */
  async drain(withinMs: number, signal?: AbortSignal): Promise<boolean> {
    const { live } = this;
    const endMs = performance.now() + withinMs;
    live.isDraining = true;
    const mayWait = (): boolean => performance.now() < endMs && signal?.aborted !== true;
    // A split batch still has requests to send, which a draining core would refuse.
    const batches = this.user?.batches;
    if (batches !== undefined) batches.isStopping = true;
    while ((batches?.openCount ?? 0) > 0 && mayWait()) await sleep(STOP_POLL_US / 1_000);
    this.console.ask(DRAIN, {}, () => true);
    const stop = new CleanStop();
    while (mayWait()) {
      await sleep(STOP_POLL_US / 1_000);
      const action = stop.poll(live.driver.node);
      if (action === 'store') this.console.ask(DRAIN, {}, () => true);
      else if (action === 'stop' && !this.isSendingAnswers) return true;
    }
    return isDrained(live.driver.node);
  }

  /** True while the bytes of an answer that the core has sent are still on their way to a node or a user. */
  private get isSendingAnswers(): boolean {
    return this.live.transport.carrier.grants.isServing(ANSWER) || this.users?.isFlushing === true;
  }

  async stop(): Promise<void> {
    this.health.close();
    this.recovery.close();
    await this.storeCounts();
    await this.live.stop();
    for (const listener of this.listeners.splice(0)) await listener.close();
  }

  /** Stores the token counts of API keys, also if no drain came before the stop, as under `watershed live`. */
  private async storeCounts(): Promise<void> {
    for (let polls = 0; polls < STORE_POLLS && hasUnstoredState(this.live.driver.node); polls++) {
      this.console.ask(DRAIN, {}, () => true);
      await sleep(STOP_POLL_US / 1_000);
    }
  }

  private get expiries(): Expiry[] {
    const documents = expiriesOfNode(this.live);
    const served = this.users?.servedCertificate;
    return served ? [...documents, served.expiry] : documents;
  }

  private get expiring(): Expiring[] {
    const documents = expiriesOfNode(this.live);
    const certificate = this.users?.certificate;
    if (!certificate) return documents;
    const { expiresMs: untilMs, lifetimeMs } = certificate;
    return [...documents, { what: 'the user port certificate', untilMs, lifetimeMs }];
  }

  private onNoted(envelope: Envelope<typeof NOTED>, wallUs: number): void {
    const { live, log } = this;
    const noted = envelope.body;
    if (noted.note === NOTE_READY) {
      this.health.start();
      this.recovery.start();
      this.onBooted();
    }
    const adversary = live.adversaryIn(envelope);
    if (adversary !== null)
      log.warn({ liar: adversary }, 'a peer sent invalid model data and will not be asked again');
    const isExpelled = noted.note === NOTE_EXPIRED && noted.chosen === envelope.from;
    if (isExpelled && !isRemoved(live.driver.node.config.genesis, envelope.from))
      log.error('the admission has expired; the node is outside its cluster until the operators renew it');
    if (noted.note === NOTE_POD_ABSENCE)
      log.warn({ status: 'watershed pod hosts', reason: codeOf(noted.why) }, explain(noted.why));
    if (noted.note === NOTE_POD_DAMAGED)
      log.warn({ pod: noted.model.slice(0, 12), reason: codeOf(noted.why) }, explain(noted.why));
    if (noted.note === NOTE_POD_OVERRIDE)
      logOrder(log, { operator: live.ids.idOf(noted.chosen), reason: codeOf(noted.why) }, explain(noted.why));
    this.operations.onNoted(envelope, wallUs);
    this.events.onNoted?.(envelope, wallUs);
  }

  private onEnded(ending: RequestOutcome): void {
    const { live } = this;
    const { question, answer, code } = ending;
    const servedBy = answer === null ? null : STAGES[answer.stage]!;
    const server = answer === null ? null : nameOf(live, answer.servedBy);
    const request = requestIdOf(live, ending);
    const outcome = ERROR_CODES[code]!;
    const why = answer === null ? describeFailure(live, ending.refused) : {};
    this.log.info({ request, model: question.model, outcome, servedBy, server, ...why }, 'request ended');
    this.operations.onEnded(ending);
  }
}
