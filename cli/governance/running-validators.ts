/** Finds out whether a cluster's validators can count votes. */
import { canCountVotes } from '../../core/governance/consensus/quorum.ts';
import { quorumOfChain } from '../../core/governance/log/chain.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { CallFailed, readFrom } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { listMembers, type Member } from '../../live/client/members.ts';
import { warn } from '../trust/rulings.ts';
import type { TrustContext } from '../trust/session.ts';

export interface RunningNode extends Member {
  /** The node's response to `/v1/decisions`. */
  readonly answer: Record<string, unknown>;
}

/** Asks these members for their logs, and returns those that answer. */
export async function readLogs(
  { at }: Pick<TrustContext, 'at'>,
  members: readonly Member[],
): Promise<RunningNode[]> {
  const read = async (member: Member): Promise<RunningNode[]> => {
    try {
      return [{ ...member, answer: await readFrom(member.url, '/v1/decisions', at.reader) }];
    } catch (error) {
      if (error instanceof CallFailed) return [];
      throw error;
    }
  };
  return (await Promise.all(members.map(read))).flat();
}

/** Returns the validators' names, by the reason why they cannot vote. A removed node counts no votes, even if it runs. */
function sortValidators(
  log: DecisionLog,
  running: readonly RunningNode[],
): Record<'all' | 'removed' | 'stopped' | 'recovering', string[]> {
  const validators = log.archive!.chain.electorate.map(({ validator }) => ({
    name: log.callNode(validator),
    isMember: !isRemoved(log.authority, validator),
    answer: running.find(({ id }) => id === log.ids.idOf(validator))?.answer,
  }));
  const namesOf = (matches: (one: (typeof validators)[number]) => boolean): string[] =>
    validators.filter(matches).map(({ name }) => name);
  return {
    all: namesOf(() => true),
    removed: namesOf(({ isMember }) => !isMember),
    stopped: namesOf(({ isMember, answer }) => isMember && answer === undefined),
    recovering: namesOf(({ isMember, answer }) => isMember && answer?.['isRecovering'] === true),
  };
}

/** Says why the running nodes cannot count votes, or returns null if they can. */
export function describeLostQuorum(log: DecisionLog, running: readonly RunningNode[]): string | null {
  const { chain } = log.archive!;
  const { all, removed, stopped, recovering } = sortValidators(log, running);
  if (canCountVotes(all.length, all.length - removed.length - stopped.length, recovering.length)) return null;
  const causes = [
    ...removed.map((name) => `${name} has been removed`),
    ...stopped.map((name) => `${name} does not answer`),
    ...recovering.map((name) => `${name} has lost its state and waits for all others`),
  ];
  const needed =
    all.length === 1 ? 'the only validator' : `${quorumOfChain(chain)} of ${all.length} validators`;
  return `that needs ${needed}, but ${causes.join(', and ')}`;
}

/** Says how validators that have lost their quorum can regain it. */
function adviseOnLostQuorum(log: DecisionLog, running: readonly RunningNode[]): string {
  const { all, removed, stopped, recovering } = sortValidators(log, running);
  const command = '`watershed appoint NODE --recover`';
  if (!canCountVotes(all.length, all.length - removed.length, recovering.length))
    return `Replace the removed ${removed.length === 1 ? 'validator' : 'validators'} with ${command}.`;
  return `Start ${stopped.join(', ')}. If that is impossible, replace the lost validators with ${command}.`;
}

/** Warns if the cluster cannot add an entry to its log. `effect` is e.g. `your vote cannot be counted`. */
export async function warnIfStalled(context: TrustContext, effect: string): Promise<void> {
  const { at, url, log } = context;
  if (log.rivals.length > 0)
    return warn(
      `${effect} until the operators have chosen between conflicting decisions; see \`watershed decisions${log.isCouncil ? ' --scope council' : ''}\`.`,
    );
  // A council's other validators are in other clusters, where this command cannot check them.
  if (log.isCouncil) return;
  const members = await listMembers([url], at.reader).catch((error: unknown) => {
    // The document has been accepted, so a failed check must not fail the command.
    if (error instanceof CallFailed) return null;
    throw error;
  });
  if (members === null) return;
  const ids = new Set(log.archive!.chain.electorate.map(({ validator }) => log.ids.idOf(validator)));
  const validators = members.filter(({ id, isAlive }) => isAlive && ids.has(id));
  const running = await readLogs(context, validators);
  const cause = describeLostQuorum(log, running);
  if (cause !== null) warn(`${effect} now: ${cause}. ${adviseOnLostQuorum(log, running)}`);
}
