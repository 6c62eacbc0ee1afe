/** Reports that a node waits for its peers after a restore, or that its cluster is closed (R6.1-14). */
import type { Peer } from '../../core/kernel/peers.ts';
import { isKeyHost } from '../../core/economy/api-keys/hosts.ts';
import { awaitedPeersOf } from '../../core/rollback/reports.ts';
import { rollbackStatusOf, type RollbackStatus } from '../../core/rollback/state.ts';
import { hasOpenFork } from '../../core/rollback/transitions.ts';
import type { LiveNode } from '../node/live-node.ts';
import { isUp, withRole, type ClusterView } from './cluster-view.ts';
import { labelOf } from './governance-report.ts';
import {
  dueTo,
  error,
  listNames,
  NEXT_STEP,
  shellWord,
  type Note,
  type Problem,
  type RecoveryStep,
} from './problem.ts';

const RESUBMIT =
  'Every operator runs any command with the usual key folder, such as: watershed ledger accounts';
const NEEDS_GATEWAY = 'Operators resubmit through a gateway, so first start or add one.';

/** The response of the admin socket's `GET /rollback`. */
export interface RollbackReport extends Pick<RollbackStatus, 'state' | 'wallUs'> {
  /** The names of the operators whose resubmission is wanted. */
  readonly missing: readonly string[];
}

export function reportRollback(live: LiveNode): RollbackReport | null {
  const status = rollbackStatusOf(live.driver.node);
  if (status === null) return null;
  const missing = status.missing.map((operator) => labelOf(live, operator));
  return { state: status.state, wallUs: status.wallUs, missing };
}

export function* checkRollback(live: LiveNode, view: ClusterView, folder: string): Generator<Problem> {
  const status = rollbackStatusOf(live.driver.node);
  if (status?.state === 'waiting') yield describeWait(live, folder);
  if (status?.state === 'closed')
    yield describeClosure(live, status, withRole(view, 'gateway').some(isUp), folder);
}

function describeWait({ driver, ids, names }: LiveNode, folder: string): Problem {
  const awaited = awaitedPeersOf(driver.node, driver.readClocks()).map((peer) => ids.idOf(peer));
  const list = listNames(awaited.map((id) => ({ name: names.get(id) ?? id.slice(0, 12) })));
  const message = 'This node may have lost records, so it serves no members and counts no votes.';
  if (awaited.length === 0 || !isKeyHost(driver.node))
    return error(
      'data',
      message,
      'Start every gateway and pod host, and repeat the status in a few seconds.',
    );
  const remedy = `Start ${list}. ${NEXT_STEP} continue only if this persists, because the other disks are permanently lost. Continue without them, which voids earlier grants and API keys: watershed node reset-majority ${shellWord(folder)}`;
  return dueTo(awaited, error('data', `${message} It waits for the records of ${list}.`, remedy));
}

function describeClosure(
  live: LiveNode,
  { missing }: RollbackStatus,
  hasGateway: boolean,
  folder: string,
): Problem {
  const closed =
    'The cluster has lost records, and is closed: it counts no votes, and members can at most read and revoke.';
  const order = `\`watershed node acknowledge-restore ${shellWord(folder)} --yes\``;
  if (missing.length === 0 && hasOpenFork(live.driver.node))
    return error(
      'data',
      `${closed} The operators have resubmitted conflicting decisions.`,
      `Settle the fork, or open the cluster regardless with ${order}.`,
    );
  return error(
    'data',
    `${closed} It waits for the resubmissions of ${listOperators(live, missing)}.`,
    `If an operator cannot take part, ${order} opens the cluster without what only that operator's key folder has. ${hasGateway ? RESUBMIT : NEEDS_GATEWAY}`,
  );
}

/** A closed cluster counts no votes, so a lost node can be removed only after the resubmissions. */
export function findResubmissionStep({ node }: ClusterView): RecoveryStep | null {
  const status = rollbackStatusOf(node);
  if (status?.state !== 'closed' || status.missing.length === 0) return null;
  return { lost: [], advice: `First open the cluster. ${RESUBMIT}` };
}

export function listRollbackNotes(live: LiveNode): Note[] {
  const status = rollbackStatusOf(live.driver.node);
  if (status?.state !== 'open' || status.missing.length === 0) return [];
  return [
    {
      code: 'resubmission-missing',
      message: `The cluster was opened without the resubmissions of ${listOperators(live, status.missing)}. Their lost entries do not apply, and earlier unlocks, unblocks, notices and erasure orders need fresh signatures.`,
      remedy: RESUBMIT,
    },
  ];
}

function listOperators(live: LiveNode, operators: readonly Peer[]): string {
  return operators.map((operator) => labelOf(live, operator)).join(', ');
}
