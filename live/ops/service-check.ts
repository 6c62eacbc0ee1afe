/** The part of the diagnosis that asks whether the cluster serves its members. It runs only on demand. */
import { resolve } from 'node:path';
import type { Express } from 'express';
import { HOST_TYPES } from '../../core/economy/api-keys/state.ts';
import { subscriptionOf } from '../../core/economy/ledger/accounts.ts';
import { isTrialJob } from '../../core/inference/trial-jobs.ts';
import { isStarted } from '../../core/membership/members.ts';
import {
  NO_CAPABLE_NODE,
  NO_ELIGIBLE_NODE,
  OK,
  REJECTION_CODES,
  TRUST_TOO_LOW,
  UNKNOWN_MODEL,
} from '../../core/schema/outcomes.ts';
import { because, explain } from '../../core/wording/reason.ts';
import { sendError } from '../http/base/http-replies.ts';
import type { RequestOutcome } from '../http/inference/gateway-user.ts';
import type { LiveNode } from '../node/live-node.ts';
import { listRefusedMembers } from '../node/refused-members.ts';
import { CapacityLog, type CapacityReport } from './capacity-log.ts';
import { checkCouncil, checkPeerings, checkPodHosts } from './cluster-checks.ts';
import { SERVICE_PATH, viewCluster, type ClusterView } from './cluster-view.ts';
import { archiveOf, councilArchiveOf } from './decision-height.ts';
import { checkRoutes, routeModels, type ModelRoute } from './model-routes.ts';
import { listIrreplaceableHosts } from '../node/removal-effects.ts';
import { checkPaths } from './path-checks.ts';
import { warning, type Problem } from './problem.ts';
import { reuseRecent } from './recent.ts';
import { checkPodLimits } from './pod-limit-checks.ts';
import { findRemovalSteps, type RemovalSteps } from './removal-steps.ts';
import { MEMBER_TRUST, reportService, type ServiceSettings } from './service-report.ts';
import { labelOf } from './governance-report.ts';
import { checkLog, type LogView } from './validator-checks.ts';
import { checkRollback } from './rollback-checks.ts';
import { checkMajorities } from './majority-checks.ts';

/** Limits the work that other nodes and clients can cause. */
const REUSE_MS = 1_000;
/** A peered cluster's refusal is reported for this long, unless a request succeeds. */
const REFUSAL_MS = 15 * 60_000;
const LASTING_REFUSALS: readonly number[] = [NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, TRUST_TOO_LOW];

export interface Diagnosis {
  readonly routes: readonly ModelRoute[];
  readonly problems: readonly Problem[];
  readonly olderHosts?: readonly string[];
  readonly capacity?: CapacityReport;
  readonly removal?: RemovalSteps;
}

interface Refusal {
  readonly cluster: string;
  /** Null if the cluster has stopped offering the model. */
  readonly reason: string | null;
  readonly untilMs: number;
}

export class ServiceCheck {
  private readonly live: LiveNode;
  private readonly readSettings: () => ServiceSettings;
  /** By model. A peered cluster does not disclose its nodes, so only its refusals show that it cannot serve members. */
  private readonly refusals = new Map<string, Refusal>();
  /** The cluster that last served each model. A peering that imports all models has no other record of a dropped one. */
  private readonly providers = new Map<string, string>();
  private readonly capacity = new CapacityLog((person) =>
    subscriptionOf(this.live.driver.node, person, Date.now() * 1_000) === null
      ? null
      : this.live.ids.idOf(person),
  );

  constructor(live: LiveNode, readSettings: () => ServiceSettings) {
    this.live = live;
    this.readSettings = readSettings;
    const recentView = reuseRecent(REUSE_MS, () => this.readView());
    live.listRoutes = async (terms) => {
      const view = await recentView();
      return view === null ? [] : routeModels(view, terms);
    };
  }

  mount(app: Express): void {
    const read = reuseRecent(REUSE_MS, async () => reportService(this.live, this.readSettings()));
    app.get(SERVICE_PATH, async (_request, response) => {
      if (isStarted(this.live.driver.node)) response.json(await read());
      else sendError(response, 503, 'NOT_READY', 'this node is not a member now');
    });
  }

  /** Returns null unless the node is a member. */
  private async readView(): Promise<ClusterView | null> {
    const { live } = this;
    if (!isStarted(live.driver.node) || live.isRefused) return null;
    return viewCluster(live, reportService(live, this.readSettings()));
  }

  async run(): Promise<Diagnosis> {
    const { live } = this;
    const view = await this.readView();
    if (view === null) return { routes: [], problems: [] };
    const folder = resolve(live.folder);
    const routes = routeModels(view);
    const archive = archiveOf(live);
    const log: LogView | null = archive && {
      ...view,
      archive,
      labelOf: (operator) => labelOf(live, operator),
    };
    const council = councilArchiveOf(live)?.chain;
    const problems = [
      ...checkRollback(live, view, folder),
      ...checkRoutes(view, routes),
      ...this.checkRefusals(view, routes),
      ...this.capacity.check(performance.now()),
      ...checkPaths(view),
      ...checkMajorities(view, live.names, folder),
      ...checkPodHosts(view),
      ...checkPodLimits(view),
      ...checkPeerings(view),
      ...(log ? checkLog(log, folder) : []),
      ...(council?.rules.council ? checkCouncil(view, council) : []),
    ];
    const jobs = live.driver.node.compute?.jobs.filter((job) => !isTrialJob(job)) ?? [];
    const capacity = this.capacity.report(jobs, performance.now());
    return {
      routes,
      problems,
      capacity,
      olderHosts: listRefusedMembers(live, HOST_TYPES).sort(),
      removal: findRemovalSteps(view, log, folder, listIrreplaceableHosts(live)),
    };
  }

  onEnded(outcome: RequestOutcome): void {
    this.capacity.add(outcome, performance.now());
    const { code, answer, refused } = outcome;
    const { model, minTrust, regions } = outcome.question;
    const { manifest } = this.live.driver.node.config;
    const untilMs = performance.now() + REFUSAL_MS;
    if (answer !== null) this.providers.set(model, answer.cluster);
    const provider = this.providers.get(model);
    if (code === UNKNOWN_MODEL && provider !== undefined)
      this.refusals.set(model, { cluster: provider, reason: null, untilMs });
    if (minTrust !== MEMBER_TRUST) return;
    if (code === OK) this.refusals.delete(model);
    const abroad = refused?.rejected.find(({ cluster }) => cluster !== manifest.cluster);
    if (abroad === undefined || !LASTING_REFUSALS.includes(code)) return;
    if (regions.join() !== (this.readSettings().defaultRegions ?? [manifest.region]).join()) return;
    const reason = explain(because(REJECTION_CODES[abroad.reason]!));
    this.refusals.set(model, { cluster: abroad.cluster, reason, untilMs });
  }

  private *checkRefusals({ peerings }: ClusterView, routes: readonly ModelRoute[]): Generator<Problem> {
    for (const [model, { cluster, reason, untilMs }] of this.refusals) {
      const route = routes.find((one) => one.model === model);
      const stillApplies =
        reason === null
          ? route === undefined && peerings.some(({ name }) => name === cluster)
          : route?.via.includes(cluster) === true;
      if (performance.now() > untilMs || !stillApplies) this.refusals.delete(model);
      else
        yield warning(
          'routing',
          `The last request of a member for ${model} failed in ${cluster}: ${reason ?? 'that cluster no longer offers it'}.`,
          `Ask the operators of ${cluster} to run \`watershed node status\`, and whether ${reason === null ? 'they have retired the model' : 'this cluster has unpaid bills'}.`,
        );
    }
  }
}
