/** A node's recent activity, which the node that serves a dashboard polls. It records nothing while nobody polls. */
import { z } from 'zod';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { NOTED } from '../../core/schema/kinds.ts';
import { INVALID_REQUEST, STAGES } from '../../core/schema/outcomes.ts';
import { hashBytes } from '../base/identity.ts';
import type { RequestOutcome } from '../http/inference/gateway-user.ts';
import { requestIdOf } from '../http/base/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import { decisionHeightOf } from '../ops/decision-height.ts';
import {
  amountSchema as amount,
  descriptionSchema,
  describe,
  idSchema,
  textSchema as text,
} from '../ops/neighbours.ts';
import { NodeReports } from './node-reports.ts';
import { standingOf, standingSchema } from './standing-report.ts';
import { Bookkeeper } from '../http/economy/bookkeeper.ts';
import { reportMoney, type MoneyReport } from './money-report.ts';

const STATUS_MS = 1_000;
/** Recording stops this long after the last poll. */
const IDLE_MS = 10_000;
const MAX_MESSAGES = 4_096;

const stage = z.enum(STAGES);
const messageSchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('report'),
    state: z.enum(['up', 'starting', 'down', 'paused']),
    load: amount,
    queued: amount,
    open: amount,
    isDiskFull: z.boolean(),
    view: z.object({
      members: z.array(amount).readonly().nullable(),
      directory: amount.nullable(),
      agents: z.array(amount).readonly(),
      opinions: z.array(z.tuple([idSchema, z.enum(['suspect', 'dead', 'left'])]).readonly()).readonly(),
      pods: z
        .object({
          held: amount,
          bytes: amount,
          short: amount,
          deleting: amount,
          missing: z.array(text).readonly(),
        })
        .nullable(),
    }),
    decisions: z.number().nullable(),
    isPriced: z.boolean(),
    traffic: z.array(z.tuple([idSchema, amount, amount]).readonly()).readonly(),
  }),
  z.object({
    type: z.literal('note'),
    request: text,
    step: z.object({
      wallUs: amount,
      node: text,
      what: z.enum(['opened', 'asked', 'struck', 'outcome']),
      stage,
      about: text.nullable(),
      refusal: text.nullable(),
      struck: z
        .array(z.object({ node: text, cluster: text, reason: text, code: text.exactOptional() }))
        .max(256)
        .readonly(),
    }),
  }),
  z.object({
    type: z.literal('ended'),
    story: z.object({
      request: text,
      askedWallUs: amount,
      endedWallUs: amount,
      firstTokenUs: amount.exactOptional(),
      waitedUs: amount.exactOptional(),
      model: text,
      outcome: z.string().regex(/^[A-Z_]{1,40}$/),
      servedBy: stage.nullable(),
      server: text.nullable(),
      detail: text,
      reason: z.unknown().exactOptional(),
    }),
    priority: z.int().nullable(),
    computedUs: amount.nullable(),
  }),
]);
export type FeedMessage = z.output<typeof messageSchema>;

export const pageSchema = z.object({
  /** The cursor for the next poll. */
  next: text,
  wallUs: amount,
  description: descriptionSchema,
  /** Absent if it is unchanged since the cursor. */
  standing: standingSchema.exactOptional(),
  messages: z.array(messageSchema).max(2 * MAX_MESSAGES),
});
export type FeedPage = z.output<typeof pageSchema>;

export class ActivityFeed {
  private readonly live: LiveNode;
  private readonly countOpen: () => number;
  private readonly reports: NodeReports;
  private readonly bookkeeper: Bookkeeper;
  private messages: FeedMessage[] = [];
  /** The number of messages that have been evicted from the buffer. */
  private dropped = 0;
  private readonly hiddenIds = new Map<string, string>();
  private polledMs = 0;
  private timer: NodeJS.Timeout | null = null;

  constructor(live: LiveNode, countOpen: () => number) {
    this.live = live;
    this.countOpen = countOpen;
    this.reports = new NodeReports(live);
    this.bookkeeper = new Bookkeeper(live);
  }

  readMoney(): Promise<MoneyReport> {
    return reportMoney(this.live, this.bookkeeper);
  }

  /** Returns the messages after a cursor, or no messages if the cursor is not from this boot. */
  read(cursor: string): FeedPage {
    this.polledMs = performance.now();
    if (this.timer === null) {
      // Skip the traffic from before the recording.
      this.reports.status(0, null);
      this.timer = setInterval(() => this.addStatus(), STATUS_MS).unref();
    }
    const { live, messages, dropped } = this;
    const [boot, count] = cursor.split('-').map(Number);
    const from = boot === live.bootNumber && Number.isInteger(count) ? count! - dropped : messages.length;
    // The cursor ends with a digest of the standing that the caller already has.
    const standing = standingOf(live);
    const digest = hashBytes(JSON.stringify(standing)).slice(0, 16);
    return {
      next: `${live.bootNumber}-${dropped + messages.length}-${digest}`,
      ...(standing === null || cursor.endsWith(digest) ? {} : { standing }),
      wallUs: Date.now() * 1_000,
      description: describe(live),
      messages: messages.slice(Math.max(0, from)),
    };
  }

  onNoted(envelope: Envelope<typeof NOTED>, wallUs: number): void {
    const message = this.timer === null ? null : this.reports.noted(envelope, wallUs);
    if (message === null) return;
    const about = envelope.body.chosen === envelope.origin ? 'a user' : message.step.about;
    this.add({ type: 'note', request: hideUser(message.request), step: { ...message.step, about } });
  }

  onEnded(ending: RequestOutcome): void {
    if (this.timer === null) return;
    const { story: trace, computedUs, priority } = this.reports.ended(ending);
    // A model's error message about an invalid request can quote the prompt.
    const { reason, ...rest } = trace;
    const why =
      ending.code === INVALID_REQUEST
        ? { detail: '' }
        : { detail: trace.detail.slice(0, 512), ...(reason !== undefined && { reason }) };
    const shown = { ...rest, request: hideUser(trace.request), ...why };
    this.add({ type: 'ended', story: shown, priority, computedUs });
    this.hiddenIds.set(requestIdOf(this.live, ending), shown.request.slice(shown.request.indexOf('/') + 1));
    if (this.hiddenIds.size > MAX_MESSAGES) this.hiddenIds.delete(this.hiddenIds.keys().next().value!);
  }

  /** Returns the hash that stands for a recent request of this gateway, given the id that its client received. */
  hiddenIdOf(requestId: string): string | undefined {
    return this.hiddenIds.get(requestId);
  }

  close(): void {
    clearInterval(this.timer ?? undefined);
    this.timer = null;
    this.dropped += this.messages.length;
    this.messages = [];
  }

  private addStatus(): void {
    if (performance.now() - this.polledMs > IDLE_MS) return this.close();
    const status = this.reports.status(this.countOpen(), decisionHeightOf(this.live));
    const traffic = status.traffic.filter(([id]) => this.live.transport.standingOf(id) !== 'stranger');
    this.add({ ...status, traffic });
  }

  private add(message: FeedMessage): void {
    if (this.messages.push(message) < 2 * MAX_MESSAGES) return;
    this.messages.splice(0, MAX_MESSAGES);
    this.dropped += MAX_MESSAGES;
  }
}

/** Replaces `USER/BOOT/N` with a digest, which is the same on every node that handles the request. */
function hideUser(request: string): string {
  return `user/${hashBytes(request).slice(0, 12)}`;
}
