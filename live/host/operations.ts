/**
 * A running node's services for operators.
 *
 * - Monitoring: metrics-listener.ts serves health checks and the metrics of host-metrics.ts.
 * - Diagnosis: service-check.ts collects each member's service-report.ts.
 * - Dashboard: dashboard-routes.ts logs operators in, and cluster-recorder.ts polls each member's activity-feed.ts.
 * - `watershed live`: launcher-feed.ts sends the node's reports to the launcher.
 * - Export: survey.ts collects each member's traffic-log.ts, and scenario-export.ts writes the scenario.
 *
 * A member gives its other reports only to a node that shows an operator's grant (grant.ts).
 */
import type { Express, Request, Response } from 'express';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { NOTED } from '../../core/schema/kinds.ts';
import { isOperatorInOffice } from '../../core/trust/authority.ts';
import type { Authenticator } from '../http/access/authenticator.ts';
import type { RequestOutcome } from '../http/inference/gateway-user.ts';
import { sendError } from '../http/base/http-replies.ts';
import { jsonReader } from '../http/base/json-body.ts';
import type { Metrics } from '../http/metrics.ts';
import { peerIdOf } from '../net/peer-tls.ts';
import type { LiveNode } from '../node/live-node.ts';
import { ActivityFeed } from '../recording/activity-feed.ts';
import { DashboardRoutes } from '../recording/dashboard-routes.ts';
import { LauncherFeed, type Follower } from '../recording/launcher-feed.ts';
import { GRANT_HEADER, readGrant, type Grant } from '../ops/grant.ts';
import { addHostMetrics, addProblemMetrics, type Expiring } from '../ops/host-metrics.ts';
import type { ServiceSettings } from '../ops/service-report.ts';
import { membersOf } from '../ops/neighbours.ts';
import { MAX_SURVEYED, measure, surveyCluster } from '../recording/survey.ts';
import { TrafficLog } from '../recording/traffic-log.ts';
import { warning } from '../ops/problem.ts';
import { reuseRecent } from '../ops/recent.ts';
import { ServiceCheck, type Diagnosis } from '../ops/service-check.ts';

/** The metrics and the dashboard share a diagnosis for this long. */
const DIAGNOSIS_MS = 10_000;

export interface OperationsHost {
  diagnose(): Promise<Diagnosis>;
  readSettings(): ServiceSettings;
  countOpen(): number;
  listExpiring(): readonly Expiring[];
  onError(error: unknown): void;
}

export class Operations {
  readonly live: LiveNode;
  private readonly host: OperationsHost;
  readonly feed: ActivityFeed;
  readonly service: ServiceCheck;
  private readonly diagnose: () => Promise<Diagnosis>;
  private readonly traffic = new TrafficLog();
  private readonly dashboard: DashboardRoutes;
  private readonly launcherFeeds = new Set<LauncherFeed>();
  private metrics: Metrics | null = null;

  constructor(live: LiveNode, host: OperationsHost) {
    this.live = live;
    this.host = host;
    this.feed = new ActivityFeed(live, () => host.countOpen());
    this.service = new ServiceCheck(live, () => host.readSettings());
    this.diagnose = reuseRecent(DIAGNOSIS_MS, () =>
      host.diagnose().catch(({ message }: Error) => ({
        routes: [],
        problems: [warning('process', `The diagnosis failed: ${message}`, 'Run `watershed node status`.')],
      })),
    );
    this.dashboard = new DashboardRoutes(live, this.feed, (error) => host.onError(error));
  }

  mount(app: Express, authenticator: Authenticator, metrics: Metrics): void {
    const { live, feed, traffic, dashboard } = this;
    this.metrics = metrics;
    addHostMetrics(metrics.registry, live, () => this.host.listExpiring());
    addProblemMetrics(metrics.registry, this.diagnose);
    this.service.mount(app);
    dashboard.mount(app, this.diagnose);
    const readBody = jsonReader(1024);
    app.post('/v1/dashboard/logins', readBody, (request, response) => {
      const grant = this.admitGrant(authenticator, request, response);
      if (grant !== null) response.json({ token: dashboard.sessions.invite(grant) });
    });
    app.delete('/v1/dashboard/logins', (request, response) => {
      const operator = this.admitOperator(authenticator, request, response);
      if (operator !== null) response.json({ ended: dashboard.sessions.end(operator) });
    });
    app.post('/v1/survey', readBody, async (request, response) => {
      const grant = this.admitGrant(authenticator, request, response);
      if (grant === null) return;
      if (membersOf(live).length < MAX_SURVEYED) response.json(await surveyCluster(live, traffic, grant));
      else
        sendError(
          response,
          413,
          'TOO_LARGE',
          `only clusters of at most ${MAX_SURVEYED} nodes can be exported`,
        );
    });
    app.get('/v1/reports/activity', (request, response) => {
      const { after } = request.query;
      if (this.admitHolder(request, response))
        response.json(feed.read(typeof after === 'string' ? after : ''));
    });
    app.get('/v1/reports/money', async (request, response) => {
      if (this.admitHolder(request, response)) response.json(await feed.readMoney());
    });
    app.get('/v1/reports/measurements', async (request, response) => {
      if (this.admitHolder(request, response)) response.json(await measure(live, traffic));
    });
  }

  readMetrics(): Promise<string> | undefined {
    return this.metrics?.read();
  }

  /** Sends the node's reports to a launcher, until `unfollow` is called or the node stops. */
  follow(follower: Follower): LauncherFeed {
    const feed = new LauncherFeed(this.live, () => this.host.countOpen(), follower);
    this.launcherFeeds.add(feed);
    return feed;
  }

  unfollow(feed: LauncherFeed): void {
    if (this.launcherFeeds.delete(feed)) feed.close();
  }

  onNoted(envelope: Envelope<typeof NOTED>, wallUs: number): void {
    for (const feed of this.launcherFeeds) feed.onNoted(envelope, wallUs);
    this.feed.onNoted(envelope, wallUs);
  }

  onEnded(ending: RequestOutcome): void {
    this.traffic.add(ending);
    this.service.onEnded(ending);
    this.feed.onEnded(ending);
    for (const feed of this.launcherFeeds) feed.onEnded(ending);
  }

  async close(): Promise<void> {
    await this.dashboard.close();
    this.feed.close();
    for (const feed of this.launcherFeeds) this.unfollow(feed);
  }

  /** Returns the id of the operator who signed the request, or null after sending an error. An anonymous port has no route policy. */
  private admitOperator(authenticator: Authenticator, request: Request, response: Response): string | null {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return null;
    if (isOperatorInOffice(this.live.driver.node.config, call.person)) return this.live.ids.idOf(call.person);
    sendError(response, 403, 'NOT_ADMITTED', 'this route is only for operators in office');
    return null;
  }

  private admitGrant(authenticator: Authenticator, request: Request, response: Response): Grant | null {
    const operator = this.admitOperator(authenticator, request, response);
    if (operator === null) return null;
    const grant = readGrant(this.live, (request.body as { grant?: unknown } | undefined)?.grant);
    if (grant?.operator === operator && grant.holder === this.live.identity.id) return grant;
    sendError(
      response,
      400,
      'BAD_REQUEST',
      'grant: expected your own unexpired grant for this node; check your clock',
    );
    return null;
  }

  private admitHolder(request: Request, response: Response): boolean {
    const grant = readGrant(this.live, request.get(GRANT_HEADER));
    if (grant !== null && grant.holder === peerIdOf(request.socket)) return true;
    sendError(response, 403, 'NOT_ADMITTED', 'reports need a grant from an operator in office');
    return false;
  }
}
