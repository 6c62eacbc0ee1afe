/**
 * Erasure of a pod by operators (R6.2-5). The notice and the order are ledger entries. An operator then asks one pod host
 * to erase a pod, and that host polls the others. If a majority has no objection, it writes a tombstone, which spreads
 * and is certified like an owner's deletion.
 *
 * Safety, for hosts that follow the protocol:
 * - Authority. Every voter checks that the threshold of the operators in office has signed the order, which names the
 *   notice by its hash. Only this poll creates a tombstone, so neither time nor a ledger entry erases anything.
 * - Notice period. Every voter has timed the notice since it stored it (timers.ts), so a majority has had it for the whole
 *   period. The notice's date can only lengthen the wait, and a minority's clocks cannot shorten it.
 * - Voiding. If a majority has stored an unblocking or a reopening before the poll, one of them is among any majority of
 *   voters, and objects. It objects permanently (ledger/notices.ts), so a replayed order fails too. A new or restored
 *   host may lack that document, but it votes only after a whole period, in which the ledger is repaired.
 * - Freshness. A vote counts for one order and one pod, for one lease from the request, and only with the disk that cast
 *   it. Voters hold a lease, so they know every confirmed legal hold.
 * - Finality. A tombstone wins every merge. An unblocking that is concurrent with the poll may therefore come too late.
 */
import type { Feature } from '../../feature/feature.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { record, type Of } from '../../kernel/shape.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { isGoneHost } from '../../majority/counting.ts';
import { diskOf, reportOf } from '../../majority/state.ts';
import { podError, refuse, type PodError } from '../../pods/base/errors.ts';
import type { PodHost } from '../../pods/base/state.ts';
import { watchClock } from '../../pods/metadata/absence.ts';
import { acceptReport, isPeerHost } from '../../pods/metadata/lease.ts';
import { isMajority } from '../../pods/metadata/majority.ts';
import { startErasure } from '../../pods/operations/requests.ts';
import { hostReportShape } from '../../schema/host-sets.ts';
import { kindOf } from '../../schema/kinds.ts';
import { CONTROL } from '../../schema/message-classes.ts';
import { NO_ELIGIBLE_NODE, NOT_ADMITTED, NOT_READY, OVERLOADED } from '../../schema/outcomes.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import { reasonShape } from '../../wording/reason-shape.ts';
import { because } from '../../wording/reason.ts';
import { isOperator } from '../ledger/accounts.ts';
import { findObjection, findOrder, targetShape, type Target } from './objections.ts';
import {
  erasureOf,
  erasureShape,
  timerShape,
  type Erasure,
  type ErasureStep,
  type Poll,
  type Timer,
} from './state.ts';
import { resumeTimers, updateTimers } from './timers.ts';
import { tombstoneOf } from './tombstones.ts';
import { mark } from '../../kernel/marks.ts';

/** The operator repeats this request for as long as it gets NOT_READY. The final reply is POD_DELETED. */
export const POD_ERASE = kindOf('REQUEST', 36);
const ERASURE_POLL = kindOf('REPLICATE', 36);
export const ERASURE_VOTE = kindOf('REPLICATE', 37);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [POD_ERASE]: Target;
    [ERASURE_POLL]: Target;
    [ERASURE_VOTE]: Vote;
  }
}

/** `objection` is '' if the host agrees. */
const voteShape = record({ target: targetShape, objection: reasonShape(256), majority: hostReportShape });
type Vote = Readonly<Of<typeof voteShape>>;

/** How long a request waits for the certificate before it reports the hosts that are missing. */
const CERTIFY_US = 5 * SECOND_US;

declare module '../../feature/node.ts' {
  interface FeatureStates {
    erasure: Erasure;
  }
}

export const erasure: Feature<Erasure, Timer> = {
  name: 'erasure',
  state: erasureShape,
  disk: timerShape,
  messages: [
    {
      kind: POD_ERASE,
      operation: 'pod-erase',
      direction: 'operator → pod host',
      section: 'R6.2-5',
      body: targetShape,
      class: CONTROL,
      costUs: 300,
      sentBy: 'anybody',
      on: onErase,
    },
    {
      kind: ERASURE_POLL,
      operation: 'erasure-poll',
      direction: 'pod host → pod host',
      section: 'R6.2-5',
      body: targetShape,
      class: CONTROL,
      costUs: 300,
      sentBy: 'members',
      on: onPoll,
    },
    {
      kind: ERASURE_VOTE,
      operation: 'erasure-vote',
      direction: 'pod host → pod host',
      section: 'R6.2-5',
      body: voteShape,
      class: CONTROL,
      costUs: 20,
      sentBy: 'members',
      on: onVote,
    },
  ],
  onRestored: (step, notice, timer) => void erasureOf(step).timers.set(notice, timer),
  onReady: resumeTimers,
  nextWakeUs: ({ nextUs }) => nextUs,
  onWake: updateTimers,
};

function onErase(step: ErasureStep, target: Target, envelope: Envelope): void {
  const { node, now } = step;
  const { pods } = node;
  const { from, origin, originBoot, n } = envelope;
  if (pods === null || from !== origin || !isOperator(node, from))
    return refuse(step, envelope, podError(NOT_ADMITTED, because('erase-operator-only')));
  if (pods.works.holds(origin, originBoot, n)) return;
  if (now.monoUs < pods.readyUs)
    return refuse(step, envelope, podError(NOT_READY, because('pod-host-starting')));
  if (pods.works.size >= node.config.parameters.maxPodRequests)
    return refuse(step, envelope, podError(OVERLOADED, because('host-request-limit')));
  watchClock(step, pods);
  const known = pods.entries.get(podIdOf(node.pure, target.owner, target.number))?.metadata.deletion ?? null;
  const problem = known === null ? pollHosts(step, pods, target) : null;
  if (problem !== null) return refuse(step, envelope, problem);
  startErasure(
    step,
    pods,
    envelope,
    known ?? tombstoneOf(node, findOrder(node, target)!, target.number),
    CERTIFY_US,
  );
}

/** Returns null if this host and a majority agree to the erasure. Otherwise it asks the others again. */
function pollHosts(step: ErasureStep, pods: PodHost, target: Target): PodError | null {
  const { node, now } = step;
  const own = findObjection(node, now, target);
  if (own !== null) return podError(NO_ELIGIBLE_NODE, own);
  const others = pods.knownHosts.filter(
    (host) => host !== node.self && !isGoneHost(node, pods.majority, host),
  );
  const { votes } = currentPoll(step, target);
  const agreed = others.filter((host) => {
    const vote = votes.get(host);
    return vote?.objection === '' && vote.disk === diskOf(node, pods.majority, host);
  });
  if (mark('erasure-agreed', isMajority(node, pods, [node.self, ...agreed]))) return null;
  for (const host of others) step.send(ERASURE_POLL, host, target);
  const objection = others.map((host) => votes.get(host)?.objection).find(Boolean);
  return podError(NOT_READY, objection ?? because('erasure-unconfirmed'));
}

function currentPoll(step: ErasureStep, target: Target): Poll {
  const { node, now } = step;
  const { polls } = erasureOf(step);
  for (const [key, { sinceUs }] of polls)
    if (now.monoUs >= sinceUs + node.config.parameters.podLeaseUs) polls.delete(key);
  const poll = polls.get(keyOf(target)) ?? { sinceUs: now.monoUs, sinceN: node.nextN, votes: new Map() };
  polls.set(keyOf(target), poll);
  return poll;
}

function keyOf({ order, number }: Target): string {
  return `${order} ${number}`;
}

function onPoll(step: ErasureStep, target: Target, envelope: Envelope): boolean {
  const { node, now } = step;
  if (node.pods === null || !isPeerHost(node, envelope.from)) return false;
  watchClock(step, node.pods);
  const objection = findObjection(node, now, target) ?? '';
  step.reply(envelope, ERASURE_VOTE, { target, objection, majority: reportOf(node.pods.majority) });
  return true;
}

function onVote({ node, state }: ErasureStep, vote: Vote, { from, originBoot, n }: Envelope): void {
  const poll = state?.polls.get(keyOf(vote.target));
  if (poll === undefined || originBoot !== node.bootCount || n < poll.sinceN || !isPeerHost(node, from))
    return;
  if (acceptReport(node, node.pods!, from, vote.majority))
    poll.votes.set(from, { objection: vote.objection, disk: vote.majority.disk });
}
