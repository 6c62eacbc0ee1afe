/** Checks that the cluster can count votes and has one decision log (R8.2-5, R8.2-12). It performs no I/O. */
import { canCountVotes } from '../../core/governance/consensus/quorum.ts';
import { logHealthOf } from '../../core/governance/log-health.ts';
import { findOtherSeat } from '../../core/governance/log/appointments.ts';
import type { Archive } from '../../core/governance/log/archive.ts';
import { quorumOfChain, type Chain } from '../../core/governance/log/chain.ts';
import { NOBODY, type Peer } from '../../core/kernel/peers.ts';
import { adviseSettling } from '../client/fork-choices.ts';
import type { RosterEntry } from '../node/roster.ts';
import {
  adviseInvitation,
  adviseStart,
  isUp,
  sortByName,
  type ClusterView,
  type MemberView,
} from './cluster-view.ts';
import { dueTo, error, idsOf, listNames, shellWord, type Problem, type RecoveryStep } from './problem.ts';

export interface LogView extends ClusterView {
  readonly archive: Archive;
  /** Returns an operator's name, or e.g. `operator 2`. */
  readonly labelOf: (operator: Peer) => string;
}

export function* checkLog(view: LogView, folder: string): Generator<Problem> {
  const { fork, conflicts } = logHealthOf(view.node)!;
  if (fork !== null)
    return yield error(
      'governance',
      `The decision log has a fork: ${fork.entries.length} decisions have the number ${fork.height}. Neither they nor later ones apply, and no votes are counted.`,
      adviseSettling(view.node.pure, view.archive, view.labelOf),
    );
  const others = view.members.filter(({ peer }) => conflicts.includes(peer));
  if (others.length > 0)
    return yield error(
      'governance',
      `The decision log of ${listNames(others)} contradicts this node's, so the nodes may apply different decisions.`,
      `If \`watershed decisions\` lists conflicting decisions, settle the fork. Otherwise remove the nodes with the wrong log, and add new ones. To see the other log, run: watershed decisions --node ${shellWord(others[0].name)}`,
    );
  const step = findQuorumStep(view, folder);
  if (step === null) return;
  const { chain } = view.archive;
  const { running, recovering, down } = sortValidators(view);
  const reach = `it reaches ${running.length} of ${chain.electorate.length} validators`;
  const reason =
    running.length < quorumOfChain(chain)
      ? `and needs ${quorumOfChain(chain)}`
      : `but ${listNames(recovering)} may have forgotten earlier votes, and must first hear from the others`;
  const remedy = down.length > 0 ? adviseStart(down) : step.advice;
  yield dueTo(step.lost, error('governance', `The cluster cannot count votes: ${reach}, ${reason}.`, remedy));
}

/** Returns null if the validators can count a vote now. */
export function findQuorumStep(view: LogView, folder: string): RecoveryStep | null {
  const { fork, conflicts } = logHealthOf(view.node)!;
  const { running, recovering, down } = sortValidators(view);
  const canCount = canCountVotes(view.archive.chain.electorate.length, running.length, recovering.length);
  if (fork === null && canCount) return null;
  // The other side of a conflict may already have recovered the validators. Another recovery would add a third branch.
  if (fork !== null || conflicts.length > 0)
    return { lost: [], advice: 'A removal needs a vote, so first settle the fork.' };
  return { lost: idsOf(down), advice: adviseSignature(view) ?? adviseDraft(view, folder) };
}

/** Returns the running nodes that are no operator's validator. */
export function listFreeNodes(members: readonly RosterEntry[], chain: Chain): RosterEntry[] {
  return sortByName(
    members.filter((one) => isUp(one) && findOtherSeat(chain, NOBODY, one.peer) === undefined),
  );
}

function sortValidators({
  members,
  archive,
}: LogView): Record<'running' | 'recovering' | 'down', MemberView[]> {
  const validators = members.filter(({ peer }) =>
    archive.chain.electorate.some(({ validator }) => validator === peer),
  );
  return {
    running: validators.filter(isUp),
    recovering: validators.filter(({ report }) => report?.isValidatorRecovering === true),
    down: validators.filter((one) => !isUp(one)),
  };
}

/** Returns null unless a recovery waits for signatures, and all its nodes are running. */
function adviseSignature(view: LogView): string | null {
  const unsigned = logHealthOf(view.node)!
    .waiting.find(({ seats }) => seats.every(({ validator }) => findRunning(view, validator) !== undefined))
    ?.seats.find(({ hasSigned }) => !hasSigned);
  if (unsigned === undefined) return null;
  return `The recovery of the validators needs another signature. ${askToRecover(view, unsigned.operator, findRunning(view, unsigned.validator)!)}`;
}

function adviseDraft(view: LogView, folder: string): string {
  const { chain } = view.archive;
  const quorum = quorumOfChain(chain);
  const kept = chain.electorate.filter(({ validator }) => findRunning(view, validator) !== undefined);
  const moved = chain.electorate
    .filter((seat) => !kept.includes(seat))
    .slice(0, Math.max(0, quorum - kept.length));
  const free = listFreeNodes(view.members, chain);
  if (free.length < moved.length)
    return `Too few nodes are running for ${quorum} operators to have a validator each, so add a node. ${adviseInvitation(folder, view.applicants)}`;
  // The command itself adds the operators whose validators are running.
  const request =
    moved.length === 0
      ? askToRecover(view, kept[0].operator, findRunning(view, kept[0].validator)!)
      : askToRecover(view, moved[0].operator, free[0]);
  const options = moved.slice(1).map(({ operator }, i) => {
    const nameOrNumber = view.labelOf(operator).replace(/^operator (?=\d+$)/, '');
    return ` --with ${shellWord(`${nameOrNumber}=${free[i + 1].name}`)}`;
  });
  return `Recover the validators, which gives up any decision that only the lost disks stored. ${request}${options.join('')}`;
}

function askToRecover({ labelOf }: LogView, operator: Peer, { name }: RosterEntry): string {
  return `Ask ${labelOf(operator)} to run: watershed appoint ${shellWord(name)} --recover`;
}

function findRunning({ members }: ClusterView, peer: Peer): RosterEntry | undefined {
  return members.find((one) => one.peer === peer && isUp(one));
}
