/** `watershed settle`: signs an operator's choice between conflicting decisions. */
import type { Resolution } from '../../core/governance/documents/documents.ts';
import { openDocumentsOf } from '../../core/governance/log/archive.ts';
import { choicesIn, findSettled, nextChoices } from '../../core/governance/log/settlement.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { clusterStateOf, cosign } from '../../live/client/cosigning.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import {
  adviseSettling,
  describeChoices,
  fromSettlement,
  listWeightyChoices,
  readChoices,
  type ForkChoices,
} from '../../live/client/fork-choices.ts';
import type { Operator } from '../../live/client/operator.ts';
import { addOwnChoices, readOwnChoices } from '../../live/client/own-choices.ts';
import { keyFolder } from '../connection/cluster-client.ts';
import { confirm, type YesOption } from '../terminal/confirm.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { CommandFailed, UsageError } from '../terminal/usage.ts';
import type { TrustContext } from '../trust/session.ts';
import { readFork } from './conflicting-logs.ts';
import { describeConflicts, describeContradiction } from './fork-text.ts';

export interface SettleOptions extends YesOption {
  readonly key?: string;
  readonly change?: boolean;
}

export async function settleFork(
  context: TrustContext,
  operator: Operator,
  word: string,
  options: SettleOptions,
): Promise<void> {
  const log = await readFork(context);
  const entry = findRival(log, word);
  const known = readChoices(log.ids, log.archive!);
  const { fork, choices, voters } = known;
  if (!voters.includes(operator.peer))
    throw new CallFailed(
      `this key has no vote in either branch, or its validator has signed both; these operators choose: ${voters.map((one) => log.callOperator(one)).join(', ')}`,
    );
  const folder = keyFolder(options, log.genesis.cluster);
  const isOwn = (one: Resolution): boolean =>
    one.operator === operator.peer && one.choice?.before === fork.before;
  const stored = choicesIn(fork, readOwnChoices(folder, log.ids).filter(isOwn));
  if (!options.change) checkChoice(log, known, operator.peer, entry, stored.at(-1)?.entry);
  const description = [
    ...describeConflicts(log),
    `Keep ${entry.slice(0, 8)}, and discard the other with every decision after it. This is final once a quorum of each branch's operators has signed, so agree on it first.`,
  ];
  const isNew = await cosign(fromSettlement(known, entry), {
    state: clusterStateOf(log),
    signer: operator.peer,
    async confirm() {
      if (!(await confirm({ description, yes: options.yes }))) throw new CommandFailed('Nothing was signed.');
    },
    async deliver() {
      const signed = addOwnChoices(folder, log.ids, (earlier) =>
        nextChoices(fork, [...choices, ...choicesIn(fork, earlier.filter(isOwn))], operator.peer, entry).map(
          (terms) => operator.signChoice(terms),
        ),
      );
      // The node may lack the earlier choices too.
      let isAccepted = false;
      for (const one of signed.filter(isOwn)) if (await operator.submitChoice(one)) isAccepted = true;
      return isAccepted;
    },
  });
  if (!isNew) printLine('You had already chosen this decision.');
  const own = choicesIn(fork, readOwnChoices(folder, log.ids).filter(isOwn));
  await reportOutcome(context, log, { ...known, choices: [...choices, ...own] });
}

/** Reads the log again, and says whether the fork in `log` is settled. */
async function reportOutcome(
  context: TrustContext,
  log: DecisionLog,
  { fork, choices }: ForkChoices,
): Promise<void> {
  const { log: read } = await context.at.read(log.ids).catch((error: unknown) => {
    // The settlement may have discarded the decision that admitted this operator.
    if (error instanceof CallFailed && findSettled(fork, choices) !== undefined) return { log };
    throw error;
  });
  const resolutions = openDocumentsOf(read.archive!, 'resolution');
  const settled = findSettled(fork, [...choices, ...choicesIn(fork, resolutions)]);
  // A node without a fork has always applied its own branch, so only the signatures tell.
  const kept = log === context.log && read !== log ? read.archive!.chain.names.at(fork.height) : settled;
  if (kept !== undefined)
    return printLine(
      `The fork is settled: ${kept.slice(0, 8)} is decision ${fork.height}. Propose any discarded changes again.`,
    );
  const after = await readFork({ ...context, log: read });
  printLine(
    `Your choice is recorded, but the fork is not settled yet. ${describeNextStep(after.rivals.length > 0 ? after : log)}`,
  );
}

function findRival(log: DecisionLog, word: string): string {
  if (log.rivals.length === 0)
    throw new UsageError(describeContradiction(log) ?? 'there are no conflicting decisions');
  const found = log.rivals.filter(([name]) => name.startsWith(word));
  if (found.length !== 1)
    throw new UsageError(`${word} does not identify a conflicting decision; watershed decisions lists them`);
  return found[0][0];
}

export function describeNextStep(log: DecisionLog): string {
  return escapeControls(adviseSettling(log.ids, log.archive!, (one) => log.callOperator(one)));
}

/** Refuses a new choice that contradicts a known one. `stored` is the operator's last choice according to its key folder. */
function checkChoice(
  log: DecisionLog,
  known: ForkChoices,
  self: Peer,
  entry: string,
  stored: string | undefined,
): void {
  const own = stored ?? known.chosen.get(self);
  if (own === entry) return;
  const opposed = listWeightyChoices(known).filter(([operator, one]) => operator !== self && one !== entry);
  if (own !== undefined) opposed.push([self, own]);
  if (opposed.length === 0) return;
  const choices = describeChoices(opposed, (one) => (one === self ? 'you' : log.callOperator(one)));
  const short = entry.slice(0, 8);
  throw new CommandFailed(
    escapeControls(
      `Nothing was signed, because ${choices}, and a quorum of each branch must choose the same decision. If you have agreed on ${short}, run: watershed settle ${short} --change${log.isCouncil ? ' --scope council' : ''}`,
    ),
  );
}
