/** Sends one node's reports to `watershed live`: over the IPC channel of a child process, or over the admin socket. */
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { NOTED } from '../../core/schema/kinds.ts';
import type { RequestOutcome } from '../http/inference/gateway-user.ts';
import type { LiveNode } from '../node/live-node.ts';
import { DecisionReports } from './decision-reports.ts';
import { NodeReports } from './node-reports.ts';
import type { ReportMessage } from './report-messages.ts';

const REPORT_MS = 1_000;

export interface Follower {
  send(message: ReportMessage): void;
  /** Called when the feed has closed, e.g. because the node has stopped. */
  onClosed?(): void;
}

export class LauncherFeed {
  private readonly live: LiveNode;
  private readonly countOpen: () => number;
  private readonly follower: Follower;
  private readonly reports: NodeReports;
  private readonly timer = setInterval(() => this.report(), REPORT_MS).unref();
  private decided: DecisionReports | null = null;

  constructor(live: LiveNode, countOpen: () => number, follower: Follower) {
    this.live = live;
    this.countOpen = countOpen;
    this.follower = follower;
    this.reports = new NodeReports(live);
  }

  /** Starts to report decisions, whose times count from the federation's start. */
  setStart(startedWallUs: number): void {
    this.decided = new DecisionReports(this.live, startedWallUs);
  }

  /** Sends the node's status now. The feed also does this once a second. */
  report(): void {
    const { reports, decided, follower } = this;
    follower.send(reports.status(this.countOpen(), decided?.height ?? null));
    const standing = reports.takeStanding();
    if (standing !== null) follower.send({ type: 'standing', standing });
    const decisions = decided?.takeNews() ?? null;
    if (decisions !== null) follower.send({ type: 'decisions', decisions });
  }

  onNoted(envelope: Envelope<typeof NOTED>, wallUs: number): void {
    const message = this.reports.noted(envelope, wallUs);
    if (message !== null) this.follower.send(message);
  }

  onEnded(ending: RequestOutcome): void {
    this.follower.send(this.reports.ended(ending));
  }

  close(): void {
    clearInterval(this.timer);
    this.follower.onClosed?.();
  }
}
