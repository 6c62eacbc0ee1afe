/** Serves the cluster's dashboard to logged-in operators. Only `node start` loads this module before the first login. */
import type { IncomingMessage } from 'node:http';
import type { NextFunction, Request, Response, Router } from 'express';
import { mountLiveView, type MountedView } from '../../viz/server.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { ActivityFeed } from './activity-feed.ts';
import { routeAskTargets } from './ask-targets.ts';
import { ClusterRecorder } from './cluster-recorder.ts';
import type { Grant } from '../ops/grant.ts';
import { FRAME_PERIOD_MS } from './live-recorder.ts';
import { SessionWriter } from './session-writer.ts';

export { loadLivePage } from '../../viz/page-folder.ts';

/** The recording ends this long after the last request from a browser. */
const IDLE_MS = 15 * 60_000;

export interface DashboardHost {
  readonly live: LiveNode;
  readonly feed: ActivityFeed;
  /** Returns the grant of any valid session. */
  findGrant(): Grant | null;
  isLoggedIn(request: IncomingMessage): boolean;
  /** Called when the dashboard's history cannot be stored. The dashboard keeps working. */
  onUnrecorded(error: unknown): void;
  /** Called when the dashboard has closed, with the error that closed it, if any. */
  onClosed(error?: unknown): void;
}

export class Dashboard {
  private readonly host: DashboardHost;
  private readonly recorder: ClusterRecorder;
  private readonly asking: Router;
  private view: MountedView | null = null;
  private writer: SessionWriter | null = null;
  private timer: NodeJS.Timeout | undefined;
  private usedMs = performance.now();

  static async open(host: DashboardHost, grant: Grant): Promise<Dashboard> {
    const dashboard = new Dashboard(host);
    try {
      await dashboard.recorder.start(grant);
    } catch (error) {
      await dashboard.close();
      throw error;
    }
    dashboard.timer = setInterval(() => dashboard.tick(), FRAME_PERIOD_MS).unref();
    return dashboard;
  }

  private constructor(host: DashboardHost) {
    this.host = host;
    this.asking = routeAskTargets(host.live, host.feed);
    this.recorder = new ClusterRecorder(host.live, host.feed, (source) => {
      void this.writer?.close();
      this.writer = new SessionWriter(source, host.live.folder, (error) => host.onUnrecorded(error));
      this.view?.close();
      this.view = mountLiveView(source, (request) => host.isLoggedIn(request));
    });
  }

  handle(request: Request, response: Response, next: NextFunction): void {
    this.usedMs = performance.now();
    this.asking(request, response, () => this.view!.app(request, response, next));
  }

  async close(error?: unknown): Promise<void> {
    clearInterval(this.timer);
    this.recorder.close();
    this.view?.close();
    this.host.onClosed(error);
    await this.writer?.close();
  }

  private tick(): void {
    const grant = this.host.findGrant();
    if (grant === null || performance.now() - this.usedMs > IDLE_MS) return void this.close();
    try {
      this.recorder.tick(grant);
    } catch (error) {
      // A fault in the dashboard must not stop the node.
      void this.close(error);
    }
  }
}
