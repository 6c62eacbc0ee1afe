/** Finds the node that `watershed appoint` names, whether or not it is running. */
import { quorumOfChain, type Chain } from '../../core/governance/log/chain.ts';
import { findNode } from '../../live/base/node-names.ts';
import { CallFailed, type NodeCard } from '../../live/client/caller.ts';
import { readTrustReport } from '../../live/client/trust-view.ts';
import { warn } from '../trust/rulings.ts';
import type { TrustContext } from '../trust/session.ts';
import { findOtherSeat } from '../../core/governance/log/appointments.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { UsageError } from '../terminal/usage.ts';

interface Appointee extends Pick<NodeCard, 'id' | 'name' | 'cluster' | 'bootNumber'> {
  /** Why the node did not answer. Absent if it did. */
  readonly failure?: string;
}

export async function findAppointee(
  { at, url, log, identity }: TrustContext,
  word: string,
): Promise<Appointee> {
  try {
    return await at.card(word);
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    const node = findNode((await readTrustReport(url, identity)).nodes, word);
    if (typeof node === 'string' || node.types.length === 0) throw error;
    // Boot 0 makes the validator run recovery before it votes, which is safe in any boot.
    return {
      id: node.id,
      name: node.name,
      cluster: log.genesis.cluster,
      bootNumber: 0,
      failure: error.message,
    };
  }
}

/** Refuses a node that cannot be this operator's validator. */
export function checkAppointee(log: DecisionLog, operator: Peer, { id, name, cluster }: Appointee): void {
  if (cluster !== log.genesis.cluster) throw new UsageError(`${name} belongs to another cluster: ${cluster}`);
  const other = findOtherSeat(log.archive!.chain, operator, log.ids.peerOf(id));
  if (other !== undefined)
    throw new UsageError(
      `${name} is already the validator for ${log.callOperator(other.operator)}; each operator needs a separate node`,
    );
}

/** Refuses a stopped node if the other validators are no quorum, because they could not record a later appointment. */
export async function checkStoppedAppointee(
  { at, log, identity }: TrustContext,
  chain: Chain,
  { name, failure }: Appointee,
): Promise<void> {
  if (failure === undefined) return;
  const running = (await at.cards(log.genesis.cluster)).map(({ id }) => log.ids.peerOf(id));
  // A council's other validators are in other clusters, where this command cannot check them.
  const others = chain.electorate.filter(
    ({ operator, validator }) =>
      log.ids.idOf(operator) !== identity.id && (log.isCouncil || running.includes(validator)),
  );
  if (others.length < quorumOfChain(chain))
    throw new CallFailed(
      `${failure}. The other validators are no quorum, so appointing ${name} would block all decisions. Start it, or appoint a running node.`,
    );
  warn(`${name} does not answer. The other validators decide without it until it returns.`);
}
