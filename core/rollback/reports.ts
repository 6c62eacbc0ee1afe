/** The exchange by which a marked node looks for an intact peer, and members replicate the latest rollback. */
import { unlistedValidatorsOf } from '../governance/known-seats.ts';
import { isKeyHost } from '../economy/api-keys/hosts.ts';
import { HOST_TYPES } from '../economy/api-keys/state.ts';
import { requestLedgerSums } from '../economy/ledger/gossip.ts';
import { namesOf } from '../economy/ledger/state.ts';
import type { Node } from '../feature/node.ts';
import { GOVERNANCE_QUERY } from '../governance/catch-up.ts';
import { clusterArchiveOf } from '../governance/state.ts';
import { mark } from '../kernel/marks.ts';
import type { Peer } from '../kernel/peers.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import { hostsIn } from '../majority/host-set.ts';
import { LEFT } from '../membership/member.ts';
import {
  hasDeparted,
  hasMemberType,
  liveMembersOf,
  membersOf,
  memberStateOf,
} from '../membership/members.ts';
import { knownContactsOf } from '../membership/push-pull.ts';
import { possibleHosts } from '../pods/metadata/majority.ts';
import { NODE_TYPES } from '../schema/manifest.ts';
import { EXPERIMENTAL } from '../trust/attestation.ts';
import { isRemoved } from '../trust/genesis.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { isTooFarAhead, NOTHING_VOIDED } from '../voiding/voiding.ts';
import { ROLLBACK_REPORT, type RollbackReport } from './messages.ts';
import { isStoring, rollbacksOf, type Rollback, type RollbackStep } from './state.ts';
import {
  declareRollback,
  dropStaleMark,
  endMark,
  forgetRollback,
  mergeRollback,
  onChanged,
  openIfComplete,
  storeMark,
} from './transitions.ts';

/** The time after a boot in which a node gets its board, and members that its backup does not list can contact it. */
export const DISCOVERY_US = 3 * SECOND_US;
const CLOSED_ROUND_US = SECOND_US / 2;
const OPEN_ROUND_US = 10 * SECOND_US;
/** Members may reject each other's documents, so this many fetches without a new record count as agreement. */
const IDLE_FETCHES = 20;
const EVERYTHING = { grants: true, keys: true };

export function logLengthOf(node: Node): number {
  return clusterArchiveOf(node)?.chain.names.length ?? 0;
}

export function runRound(step: RollbackStep): void {
  const { node, now } = step;
  const state = step.state!;
  if (state.mark !== null && now.monoUs >= state.informedUs) endHopelessWait(step);
  openIfComplete(step);
  dropStaleMark(step);
  const isClosed = node.config.isClosed === true;
  const drawn =
    isClosed || (state.rollback !== null && isKeyHost(node)) ? node.config.parameters.gossipNodes : 0;
  // In a large cluster, most random members are compute nodes.
  const hosts = isClosed ? liveMembersOf(node, 'index').filter((host) => host !== node.self) : [];
  for (const to of new Set([...hosts, ...step.drawMembers(drawn)])) sendReport(step, to, isClosed);
  state.nextRoundUs = now.monoUs + (isClosed || state.isMarkStale ? CLOSED_ROUND_US : OPEN_ROUND_US);
}

/** Declares a rollback if no peer can complete this node's records. */
function endHopelessWait(step: RollbackStep): void {
  const { node, now, state } = step;
  const { mark: own, answered } = state!;
  if (awaitedPeersOf(node, now).length > 0) return;
  // Other nodes believe only key hosts, so a compute node or a bridge waits for their verdict.
  if (isKeyHost(node)) declareRollback(step, Math.max(own!.wallUs, ...answered.values()), EVERYTHING);
  else if (answered.size === 0) endMark(step);
}

/** Returns true for a pod host whose records name no other, so that nobody is known to have its lost revocations. */
function lacksOtherPodHost({ pods, self }: Node): boolean {
  return pods !== null && hostsIn(pods.majority.current.set).every((host) => host === self);
}

/** Returns the admitted peers that may have what this marked node has lost. */
export function awaitedPeersOf(node: Node, { wallUs }: Pick<Now, 'wallUs'>): Peer[] {
  const { genesis, admitted = [] } = node.config;
  const valid = admitted.filter(({ untilWallUs }) => untilWallUs > wallUs);
  // If this node's admission has expired too, then the backup has missed a renewal.
  const listed = valid.some(({ subject }) => subject === node.self) ? valid : admitted;
  const members = NODE_TYPES.flatMap((type) => membersOf(node, type));
  const contacts = node.membership?.isReported === true ? [] : knownContactsOf(node);
  const isGone = (peer: Peer): boolean =>
    memberStateOf(node, peer) === LEFT || hasDeparted(node, peer) || isRemoved(genesis, peer);
  // The member table omits a pod host that died or left before this node started.
  const podHosts = lacksOtherPodHost(node) ? possibleHosts(node, node.pods!) : [];
  const known = [...members, ...listed.map(({ subject }) => subject), ...contacts, ...podHosts];
  return [...new Set([...known, ...unlistedValidatorsOf(node, wallUs)])].filter(
    (peer) => peer !== node.self && !isGone(peer) && !node.features.rollback!.answered.has(peer),
  );
}

function sendReport(step: RollbackStep, to: Peer, wantsReply: boolean): void {
  const { node, state } = step;
  step.send(ROLLBACK_REPORT, to, {
    markWallUs: state?.mark?.wallUs ?? null,
    firstTerm: state?.mark?.firstTerm ?? 0,
    rollback: state?.rollback ?? null,
    ledgerSum: namesOf(node.features.ledger).sum,
    logLength: logLengthOf(node),
    wantsReply,
  });
}

export function onReport(step: RollbackStep, report: RollbackReport, from: Peer): void {
  const { node, now } = step;
  const { markWallUs, rollback, wantsReply } = report;
  inheritMark(step, report, from);
  if (wantsReply) sendReport(step, from, false);
  const { grantsWallUs, keysWallUs } = rollback?.voided ?? NOTHING_VOIDED;
  if (isTooFarAhead(now, Math.max(markWallUs ?? 0, rollback?.wallUs ?? 0, grantsWallUs, keysWallUs))) return;
  const isWaiting = Boolean(step.state?.mark);
  const news = rollback !== null && isAhead(rollback, step.state?.rollback ?? null) ? rollback : null;
  const isRevoked = trustCeilingOf(node.config, from) === EXPERIMENTAL;
  const isBelieved =
    HOST_TYPES.some((type) => hasMemberType(node, from, type)) && (news === null || !isRevoked);
  if (isWaiting) {
    const mayHaveAll = !lacksOtherPodHost(node) || hasMemberType(node, from, 'pod-host');
    if (markWallUs === null && isBelieved && mayHaveAll) step.state!.answered.delete(from);
    else step.state!.answered.set(from, markWallUs ?? 0);
  }
  if (!isBelieved) return;

  if (!isWaiting && markWallUs === null && isClosedAlone(node, rollback)) {
    if (fetchRecords(step, report, from)) forgetRollback(step);
    return;
  }
  if (news !== null && !news.isOpen) mergeRollback(step, { ...news, resubmitted: [], waived: [] });
  if (markWallUs !== null || (news === null && !isWaiting) || !fetchRecords(step, report, from)) return;
  if (news !== null) mergeRollback(step, news);
  if (mark('restore-completed-by-peer', isWaiting && !lacksOtherPodHost(node))) endMark(step);
  openIfComplete(step);
}

/**
 * Marks a new node that has joined while a key host waits. It may have only that host's outdated records, so it must
 * neither end the wait nor serve members. It does this once, so that a false report cannot keep it closed.
 */
function inheritMark(step: RollbackStep, { markWallUs, firstTerm }: RollbackReport, from: Peer): void {
  const { node, now } = step;
  if (markWallUs === null || step.state !== null || node.manifestVersion > 1 || node.membership === null)
    return;
  const joinedWallUs = now.wallUs - (now.monoUs - node.membership.startedUs);
  if (joinedWallUs < markWallUs || !HOST_TYPES.some((type) => hasMemberType(node, from, type))) return;
  rollbacksOf(step).informedUs = now.monoUs + DISCOVERY_US;
  storeMark(step, { wallUs: markWallUs, firstTerm, resubmitted: [] });
  onChanged(step);
}

/**
 * Returns true if this node is no key host, and is closed by a rollback that a key host does not know. Key hosts would
 * never learn of it from this node, so it would stay closed. If the rollback is real, they report it again.
 */
function isClosedAlone(node: Node, reported: Rollback | null): boolean {
  const own = node.features.rollback?.rollback ?? null;
  return !isKeyHost(node) && own?.isOpen === false && (reported?.wallUs ?? 0) < own.wallUs;
}

function isAhead(other: Rollback, own: Rollback | null): boolean {
  if (own === null || other.wallUs !== own.wallUs) return other.wallUs > (own?.wallUs ?? 0);
  return (
    (other.isOpen && !own.isOpen) ||
    other.resubmitted.some((one) => !own.resubmitted.includes(one)) ||
    other.waived.some((one) => !own.waived.includes(one))
  );
}

/** Returns true if this node has the ledger and the decisions of a report's sender. Otherwise it asks for them. */
function fetchRecords(step: RollbackStep, { ledgerSum, logLength }: RollbackReport, from: Peer): boolean {
  const { node, now } = step;
  const { fetched } = rollbacksOf(step);
  const ownLength = logLengthOf(node);
  const size = ownLength + (node.features.ledger?.documents.size ?? 0);
  if (size !== fetched.size) Object.assign(fetched, { size, idle: 0 });
  const isEqual = ownLength >= logLength && namesOf(node.features.ledger).sum === ledgerSum;
  if (isEqual || (fetched.idle >= IDLE_FETCHES && !isStoring(node))) {
    fetched.idle = 0;
    return true;
  }
  if (now.monoUs < fetched.nextUs) return false;
  fetched.idle++;
  fetched.nextUs = now.monoUs + CLOSED_ROUND_US / 2;
  if (ownLength < logLength) step.send(GOVERNANCE_QUERY, from, { from: ownLength, chain: null });
  requestLedgerSums(step, from);
  return false;
}
