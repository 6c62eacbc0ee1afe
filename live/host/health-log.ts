/** Logs changes of a node's readiness, disk, trust level, upstreams and open votes, and warns daily about documents and certificates that expire soon. */
import type { Logger } from 'pino';
import type { LiveNode } from '../node/live-node.ts';
import { describeReach, readinessOf } from '../node/readiness.ts';
import { DAY_MS, daysLeft, isDue, type Expiry } from '../client/expiry.ts';
import { ownTrust, TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { isStarted } from '../../core/membership/members.ts';
import type { Upstream } from '../upstream/upstream.ts';
import { VoteLog } from './vote-log.ts';
import { archiveOf, councilArchiveOf } from '../ops/decision-height.ts';

const CHECK_MS = 1_000;
/** Every node is alone for a moment after it boots, which deserves no warning. */
const JOIN_MS = 3_000;

export class HealthLog {
  private readonly live: LiveNode;
  private readonly log: Logger;
  private readonly onFailed: (error: Error) => void;
  private readonly listExpiries: () => readonly Expiry[];
  private readonly votes: readonly VoteLog[];
  private timer: NodeJS.Timeout | undefined;
  private startedMs = 0;
  private warnedMs = -Infinity;
  private last = '';
  private wasStalled = false;
  private conflicting: string[] = [];
  private level: number | null = null;

  constructor(
    live: LiveNode,
    log: Logger,
    onFailed: (error: Error) => void,
    listExpiries: () => readonly Expiry[],
  ) {
    this.listExpiries = listExpiries;
    this.onFailed = onFailed;
    this.live = live;
    this.log = log;
    this.votes = [archiveOf, councilArchiveOf].map((read) => new VoteLog(live, log, read));
  }

  start(): void {
    this.startedMs = performance.now();
    this.timer ??= setInterval(() => this.check(), CHECK_MS).unref();
    for (const upstream of this.live.upstreams.values()) this.watchUpstream(upstream);
    this.check();
  }

  close(): void {
    clearInterval(this.timer);
  }

  private check(): void {
    this.live.room.look().catch(this.onFailed);
    this.logStall();
    this.logReadiness();
    this.logTrust();
    this.logConflicts();
    for (const votes of this.votes) votes.check();
    if (performance.now() - this.warnedMs < DAY_MS) return;
    this.warnedMs = performance.now();
    for (const expiry of this.listExpiries().filter(isDue)) {
      const days = daysLeft(expiry);
      this.log.warn(
        { days },
        `${expiry.what} ${days < 0 ? 'has expired' : `expires in ${days} days`}; ${expiry.remedy}`,
      );
    }
  }

  private watchUpstream(upstream: Upstream): void {
    upstream.watch(({ state, problem }) => {
      const { model, server } = upstream.config;
      const condition = state === 'down' ? 'unusable' : state;
      if (problem !== null) return this.log.warn({ model }, `the upstream is ${condition}: ${problem}`);
      this.log.info({ model, server, ...upstream.abilities }, 'the upstream is up');
    });
  }

  private logStall(): void {
    const isStalled = this.live.disk.stalledMs !== null;
    if (isStalled && !this.wasStalled) this.log.error('the disk is stalled; writes wait until it responds');
    if (!isStalled && this.wasStalled) this.log.info('the disk responds again');
    this.wasStalled = isStalled;
  }

  private logConflicts(): void {
    const { conflicts } = this.live.transport.instances;
    for (const conflict of conflicts.filter(({ id }) => !this.conflicting.includes(id)))
      this.log.error(conflict, 'two running nodes use one key; stop the copy');
    this.conflicting = conflicts.map(({ id }) => id);
  }

  private logTrust(): void {
    const { driver } = this.live;
    if (!isStarted(driver.node)) return;
    const before = this.level;
    const level = ownTrust(driver.node, driver.readClocks());
    this.level = level;
    if (before === null || before === level) return;
    const change = `the trust level changed from ${TRUST_LEVELS[before]} to ${TRUST_LEVELS[level]}`;
    if (level > before) this.log.info(change);
    else this.log.warn(`${change}; an operator can see why with \`watershed trust show\``);
  }

  private logReadiness(): void {
    const readiness = readinessOf(this.live);
    const { phase, reason, unreached } = readiness;
    if (phase === 'draining') return;
    if (phase === 'isolated' && performance.now() - this.startedMs < JOIN_MS) return;
    const state = reason ?? describeReach(readiness);
    if (state === this.last) return;
    this.last = state;
    if (reason !== null) this.log.warn(`not ready: ${reason}`);
    else if (unreached.length > 0) this.log.warn(`ready, with ${state}`);
    else this.log.info({ members: readiness.members.alive }, 'ready');
  }
}
