/**
 * Keeps a cluster that has gone back in time from undoing what people have signed (R6.1-14).
 *
 * 1. A driver marks a node whose records may be outdated (mark.ts). The node asks its peers (reports.ts). Once it has the
 *    ledger and the decisions of an unmarked key host, the mark ends, and nothing else happens. A node that first joins
 *    during the wait takes the same mark.
 * 2. If all have answered and none can complete it, or its owner resets the majority, it declares a rollback (transitions.ts). That voids
 *    earlier grants and API keys, whose revocations only their owners could sign again, and closes the cluster.
 * 3. A marked or closed node refuses most requests (gate.ts), and its validator signs nothing.
 * 4. Each operator resubmits its decisions, then its entries (entries.ts), and then states that it has done so.
 * 5. The cluster opens when all operators in office have stated that, or when a node's owner waives the others.
 *
 * Safety:
 * - Decisions verify themselves, so anyone may bring them. An operator whose removal was lost cannot open the cluster
 *   alone, because the others are needed too, and they bring its removal.
 * - Locks and blocks apply at once. Other entries are held until the opening, and then apply only if their sender is in
 *   office. A removed operator therefore cannot use the gap to enter anything that the others cannot reverse.
 * - An entry needs the signatures of one term, from the last that the surviving records knew. Once the cluster is open
 *   and the sender has resubmitted, only the present term counts. Until then, an operator in office can enter a
 *   backdated entry with the keys that sufficed at the time of the backup, which no node can tell from a lost one.
 *   A backdated notice gains nothing, because pod hosts time it from the moment at which they store it.
 * - Demotions of nodes and the ends of peerings also apply at once, and while the cluster is closed they may come from
 *   any term since the surviving records. At worst, a removed operator takes a right away that the others can give again,
 *   or replaces its own revocation of a node with a lesser demotion. Promotions and peering offers are held like entries.
 * - Nothing is repeated, because the ledger is a set of hashes.
 * - Nothing is revived. The key folder of whoever signed a reversal has it, and reversals apply first. While a waived
 *   operator has not resubmitted, earlier unlocks, unblocks, notices and erasure orders are refused.
 * - A statement names one rollback and one boot, and counts only once the entries before it are on disk. Another node
 *   accepts it only together with the sender's ledger and decisions.
 * - Only key hosts are believed about a rollback, as about voiding, so a compute node cannot close or open a cluster.
 *   A stolen key host can close it. One operator then revokes that host, which a closed cluster accepts, and its reports
 *   are ignored from then on. So it cannot prevent the vote on its removal.
 */
import { LEDGER_SUBMITTED, submitShape, type LedgerSubmit } from '../economy/ledger.ts';
import { isKeyHost } from '../economy/api-keys/hosts.ts';
import { isOperator } from '../economy/ledger/accounts.ts';
import { noteDecision } from '../base/send.ts';
import type { Feature } from '../feature/feature.ts';
import type { Envelope } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { NEVER_US } from '../kernel/time.ts';
import { NOTE_POD_OVERRIDE } from '../schema/kinds.ts';
import { CONTROL } from '../schema/message-classes.ts';
import { learnVoided } from '../voiding/voiding.ts';
import { because, type Reason } from '../wording/reason.ts';
import { resubmitEntry } from './entries.ts';
import {
  LEDGER_RESUBMIT,
  notedShape,
  REOPEN,
  reopeningShape,
  reportShape,
  RESUBMISSION_NOTED,
  RESUBMITTED,
  ROLLBACK_REPORT,
  statementShape,
  type Reopening,
  type RollbackReport,
  type Statement,
} from './messages.ts';
import { DISCOVERY_US, onReport, runRound } from './reports.ts';
import {
  isStoring,
  presentTermOf,
  rollbacksOf,
  rollbacksShape,
  rollbackStatusOf,
  savedShape,
  type Rollbacks,
  type RollbackStep,
  type Saved,
} from './state.ts';
import { countStatement, endMark, mergeRollback, nextDate, onChanged, storeMark } from './transitions.ts';

export const rollback: Feature<Rollbacks, Saved> = {
  name: 'rollback',
  state: rollbacksShape,
  disk: savedShape,
  messages: [
    {
      kind: ROLLBACK_REPORT,
      operation: 'rollback',
      direction: 'member → member',
      section: 'R6.1-14',
      body: reportShape,
      class: CONTROL,
      costUs: 20,
      sentBy: 'members',
      on: (step, report: RollbackReport, { from }) => onReport(step, report, from),
    },
    {
      kind: LEDGER_RESUBMIT,
      operation: 'ledger-resubmit',
      direction: 'operator → node',
      section: 'R6.1-14',
      body: submitShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'anybody',
      on: (step, { documents }: LedgerSubmit, envelope) => {
        const faults = documents.map((document) => resubmitEntry(step, envelope.from, document) ?? '');
        step.reply(envelope, LEDGER_SUBMITTED, { faults });
      },
    },
    {
      kind: RESUBMITTED,
      operation: 'resubmitted',
      direction: 'operator → node',
      section: 'R6.1-14',
      body: statementShape,
      class: CONTROL,
      costUs: 20,
      sentBy: 'anybody',
      on: (step, statement: Statement, envelope) =>
        step.reply(envelope, RESUBMISSION_NOTED, { fault: onStatement(step, statement, envelope.from) }),
    },
    {
      kind: REOPEN,
      operation: 'reopen',
      direction: 'owner → own node',
      section: 'R6.1-14',
      body: reopeningShape,
      class: CONTROL,
      costUs: 20,
      sentBy: 'operators',
      on: (step, order: Reopening, envelope) =>
        step.reply(envelope, RESUBMISSION_NOTED, { fault: onReopen(step, order, envelope) }),
    },
    {
      kind: RESUBMISSION_NOTED,
      operation: 'resubmitted',
      direction: 'node → operator',
      section: 'R6.1-14',
      body: notedShape,
      class: CONTROL,
      costUs: 10,
    },
  ],
  onRestored(step, key, saved) {
    const state = rollbacksOf(step);
    state.mark = saved.mark ?? state.mark;
    state.rollback = saved.rollback ?? state.rollback;
    if (saved.held !== null) state.held.set(key, saved.held);
  },
  onReady: resume,
  nextWakeUs: (state) => (state.mark || state.rollback || state.isMarkStale ? state.nextRoundUs : NEVER_US),
  onWake: runRound,
  configure: (state) => ({
    isClosed: state.mark !== null || state.rollback?.isOpen === false,
    firstLostTerm: (state.mark ?? state.rollback)?.firstTerm,
    isResubmitted: state.rollback?.isOpen === true && state.rollback.waived.length === 0,
  }),
};

function resume(step: RollbackStep): void {
  const { state, node, now } = step;
  if (state === null) return;
  state.informedUs = now.monoUs + DISCOVERY_US;
  if (state.mark?.wallUs === 0)
    storeMark(step, { wallUs: nextDate(step), firstTerm: presentTermOf(node), resubmitted: [] });
  if (state.rollback !== null) learnVoided(step, state.rollback.voided);
  onChanged(step);
  // This detector has no list of members to ask.
  if (node.config.detector === 'heartbeat') endMark(step);
}

function onStatement(step: RollbackStep, { wallUs, boot }: Statement, operator: Peer): Reason {
  const { node } = step;
  if (!isOperator(node, operator)) return because('resubmit-operator-only');
  if (rollbackStatusOf(node)?.wallUs !== wallUs || boot !== node.bootCount)
    return because('resubmission-outdated');
  if (isStoring(node)) return because('disk-busy');
  countStatement(step, operator);
  return '';
}

function onReopen(step: RollbackStep, { wallUs }: Reopening, { from }: Envelope): Reason {
  const status = rollbackStatusOf(step.node);
  if (status?.wallUs !== wallUs) return because('resubmission-outdated');
  if (status.state === 'waiting') return because('restore-incomplete');
  if (!isKeyHost(step.node)) return because('reopen-at-key-host');
  if (status.state === 'open') return '';
  mergeRollback(step, { ...step.state!.rollback!, waived: [...status.missing], isOpen: true });
  noteDecision(step, NOTE_POD_OVERRIDE, '', from, because('cluster-reopened', status.missing.length));
  return '';
}
