/**
 * Tells a gateway whether its bills are complete, and fetches what they lack (R2-12).
 *
 * Any gateway may hold records of any account, so each gateway asks all others. It first compares the checksum of every
 * month that it keeps, and the other gateway resends the months that differ (catch-up-reports.ts). From then on, only the other's
 * queue of unacknowledged records can hold anything new, so a periodic question about that queue's age is enough.
 *
 * Records move between gateways whenever one restarts or changes its view of the live gateways. Each such event changes
 * that gateway's stamp, and a changed stamp makes every gateway compare again. completeness.ts evaluates the result.
 */
import { Step, type Feature } from '../../feature/feature.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { kindOf } from '../../schema/kinds.ts';
import { CONTROL } from '../../schema/message-classes.ts';
import { billingSumOf } from '../ledger/billing-sum.ts';
import { hasComparedLedger, requestLedgerSums } from '../ledger/gossip.ts';
import { usage } from './metering.ts';
import { sumOf } from './replication.ts';
import { gatewaysOf } from './state.ts';
import { ALL_DATES_US, reportTo } from './catch-up-reports.ts';
import {
  catchUpShape,
  MAX_LAG_US,
  questionShape,
  replyShape,
  viewOf,
  type CatchUp,
  type CatchUpStep,
  type Link,
  type Question,
  type Reply,
  type Report,
} from './catch-up-state.ts';

export const CATCH_UP = kindOf('DISCOVER', 34);
const CATCH_UP_REPLY = kindOf('ANNOUNCE', 35);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [CATCH_UP]: Question;
    [CATCH_UP_REPLY]: Reply;
  }
}

/** The interval between questions once a gateway has caught up, and the shortest one until then. */
const ROUND_US = 5 * SECOND_US;
const RETRY_US = SECOND_US / 2;

declare module '../../feature/node.ts' {
  interface FeatureStates {
    'catch-up': CatchUp;
  }
}

export const catchUp: Feature<CatchUp> = {
  name: 'catch-up',
  state: catchUpShape,
  messages: [
    {
      kind: CATCH_UP,
      operation: 'catch-up',
      direction: 'gateway → gateway',
      section: 'R2-12',
      body: questionShape,
      class: CONTROL,
      costUs: 100,
      sentBy: 'members',
      on: onQuestion,
    },
    {
      kind: CATCH_UP_REPLY,
      operation: 'catch-up',
      direction: 'gateway → gateway',
      section: 'R2-12',
      body: replyShape,
      class: CONTROL,
      costUs: 100,
      sentBy: 'members',
      on: onReply,
    },
  ],
  onReady(step) {
    if (step.node.features.ledger !== null) startCatchUp(step);
  },
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: askGateways,
  onLeaving({ state }) {
    if (state !== null) state.wasLeaving = true;
  },
  onGatewaysChanged(step) {
    if (step.state !== null) updateView(step, step.state);
  },
};

/** Starts the feature on a gateway. It runs only in clusters that have a ledger. */
export function startCatchUp(step: CatchUpStep): void {
  const { node, now } = step;
  if (node.gateway === null || node.config.detector !== 'swim') return;
  step.state ??= {
    view: '',
    stamp: 0,
    wasLeaving: false,
    links: new Map(),
    confirmed: new Map(),
    nextUs: now.monoUs,
  };
}

function updateView(step: CatchUpStep, state: CatchUp): void {
  const view = viewOf(step.node);
  // A leaving gateway skips keepers that are leaving too. If they all stay after all, no view changes.
  const hasStayed = state.wasLeaving && !isDeparting(step.node);
  if (view === state.view && !hasStayed) return;
  if (hasStayed) state.wasLeaving = false;
  state.view = view;
  // The wall clock makes stamps differ between boots, even after the loss of a disk.
  state.stamp = Math.max(state.stamp + 1, step.now.wallUs);
  state.confirmed.clear();
  compareAgain(step, state);
}

function compareAgain(step: CatchUpStep, state: CatchUp): void {
  const { node, now } = step;
  const question = { view: state.view, after: null, isCompared: false, differing: [], caughtUpWith: null };
  const blank = {
    question,
    asked: null,
    dueUs: now.monoUs,
    usesUntilUs: 0,
    ledgerUntilUs: 0,
    heardWallUs: 0,
  };
  const others = gatewaysOf(step).filter((gateway) => gateway !== node.self);
  state.links = new Map(others.map((one) => [one, { ...blank, stamp: state.links.get(one)?.stamp ?? null }]));
  state.nextUs = now.monoUs;
}

function askGateways(step: CatchUpStep): void {
  const { node, now } = step;
  const state = step.state!;
  updateView(step, state);
  state.nextUs = now.monoUs + ROUND_US;
  // A leaving gateway acknowledges no records, so it could never catch up.
  if (isDeparting(node)) return;
  for (const [gateway, link] of state.links) {
    if (now.monoUs >= link.dueUs) ask(step, gateway, link);
    state.nextUs = Math.min(state.nextUs, link.dueUs);
  }
  if (state.links.size > 0 || hasComparedLedger(node)) return;
  // A cluster's only gateway has all usage records, but other members may have more of the ledger.
  for (const member of step.drawMembers(1)) requestLedgerSums(step, member);
  state.nextUs = now.monoUs + RETRY_US;
}

function ask(step: CatchUpStep, gateway: Peer, link: Link): void {
  const { monoUs, wallUs } = step.now;
  const n = step.send(CATCH_UP, gateway, link.question);
  link.asked ??= { n, atUs: monoUs, wallUs };
  link.dueUs = monoUs + Math.min(ROUND_US, Math.max(RETRY_US, monoUs - link.asked.atUs));
}

function onQuestion(step: CatchUpStep, question: Question, envelope: Envelope): void {
  startCatchUp(step);
  const { state } = step;
  if (state === null) return;
  updateView(step, state);
  const { from } = envelope;
  const isSameView = question.view === state.view && state.links.has(from);
  if (isSameView) state.confirmed.set(from, question.caughtUpWith);
  const report = isSameView ? reportTo(new Step(usage, step), from, question) : null;
  step.reply(envelope, CATCH_UP_REPLY, { stamp: state.stamp, report } satisfies Reply);
}

function onReply(
  step: CatchUpStep,
  { stamp, report }: Reply,
  { from, origin, originBoot, n }: Envelope,
): void {
  const { node, now, state } = step;
  const link = state?.links.get(from);
  if (!link?.asked || origin !== node.self || originBoot !== node.bootCount || n < link.asked.n) return;
  if (stamp !== link.stamp) {
    link.stamp = stamp;
    return compareAgain(step, state!);
  }
  const { asked } = link;
  link.asked = null;
  link.dueUs = now.monoUs + (report === null ? RETRY_US : applyReport(step, from, link, asked, report));
  state!.nextUs = Math.min(state!.nextUs, link.dueUs);
}

/** Advances a link, and returns the delay until its next question. */
function applyReport(
  step: CatchUpStep,
  gateway: Peer,
  link: Link,
  asked: NonNullable<Link['asked']>,
  { months, next, isResending, lagUs, ledgerSum }: Report,
): number {
  const { question } = link;
  if (!question.isCompared) {
    const own = new Step(usage, step);
    const differing = months
      .filter(({ subscriber, month, sum }) => sumOf(own, subscriber, month, ALL_DATES_US).sum !== sum)
      .map(({ subscriber, month }) => ({ subscriber, month }));
    link.question = { ...question, after: next, isCompared: next === null, differing };
    return 0;
  }
  link.heardWallUs = asked.wallUs;
  const isLedgerEqual = ledgerSum === billingSumOf(step.node);
  if (isLedgerEqual) link.ledgerUntilUs = asked.atUs + MAX_LAG_US;
  else requestLedgerSums(step, gateway);
  // Later resends come from periodic anti-entropy, and mostly repeat what this node has.
  const wasCaughtUp = question.caughtUpWith !== null;
  const isCaughtUp = wasCaughtUp || !isResending;
  link.question = { ...question, differing: [], caughtUpWith: isCaughtUp ? link.stamp : null };
  if (isCaughtUp) link.usesUntilUs = Math.max(link.usesUntilUs, asked.atUs + MAX_LAG_US - lagUs);
  const isRecent = step.now.monoUs - asked.atUs + lagUs < ROUND_US;
  return wasCaughtUp && isLedgerEqual && isRecent ? ROUND_US : RETRY_US;
}
