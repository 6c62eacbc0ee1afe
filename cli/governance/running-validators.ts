/** Finds out whether a cluster's validators can count votes. */
import { canCountVotes } from '../../core/governance/consensus/quorum.ts';
import { quorumOfChain } from '../../core/governance/log/chain.ts';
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
export async function readLogs({ at }: TrustContext, members: readonly Member[]): Promise<RunningNode[]> {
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

/** Says why the running nodes cannot count votes, or returns null if they can. */
export function describeLostQuorum(log: DecisionLog, running: readonly RunningNode[]): string | null {
  const { chain } = log.archive!;
  const validators = chain.electorate.map(({ teller: validator }) => ({
    name: log.callNode(validator),
    answer: running.find(({ id }) => id === log.ids.idOf(validator))?.answer,
  }));
  const absent = validators.filter(({ answer }) => answer === undefined);
  const recovering = validators.filter(({ answer }) => answer?.['isRecovering'] === true);
  if (canCountVotes(validators.length, validators.length - absent.length, recovering.length)) return null;
  const causes = [
    ...absent.map(({ name }) => `${name} does not answer`),
    ...recovering.map(({ name }) => `${name} has lost its state and waits for all others`),
  ];
  const needed =
    validators.length === 1
      ? 'the only validator'
      : `${quorumOfChain(chain)} of ${validators.length} validators`;
  return `that needs ${needed}, but ${causes.join(', and ')}`;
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
  const ids = new Set(log.archive!.chain.electorate.map(({ teller: validator }) => log.ids.idOf(validator)));
  const validators = members.filter(({ id, isAlive }) => isAlive && ids.has(id));
  const cause = describeLostQuorum(log, await readLogs(context, validators));
  if (cause !== null)
    warn(
      `${effect} now: ${cause}. Start the missing validators. If they are lost, replace them with \`watershed appoint NODE --recover\`.`,
    );
}
