/** `watershed appoint --recover`: operators continue the log after their validators have lost their quorum (R8.2-12). */
import { setTimeout as sleep } from 'node:timers/promises';
import { fromContinuation } from '../../core/board/waiting.ts';
import type { Decision, Entry } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { quorumOfChain, seatOf } from '../../core/governance/log/chain.ts';
import {
  isContinuation,
  makeContinuation,
  waitingContinuationsOf,
  type NewSeat,
} from '../../core/governance/log/continuation.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { quoteForShell } from '../../formats/shell.ts';
import { CallFailed, readCard, readFrom } from '../../live/client/caller.ts';
import { findOperator } from '../../live/client/change-text.ts';
import { clusterStateOf, cosign } from '../../live/client/cosigning.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import { findUnknownDecisions } from '../../live/client/kept/kept-log.ts';
import { listMembers } from '../../live/client/members.ts';
import type { Operator } from '../../live/client/operator.ts';
import { keyFolder } from '../connection/cluster-client.ts';
import { confirm } from '../terminal/confirm.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { CommandFailed, UsageError } from '../terminal/usage.ts';
import type { TrustContext } from '../trust/session.ts';
import { checkAppointee, findAppointee } from './appointee.ts';
import { describeContinuation, describeUnsigned } from './continuation-text.ts';
import { describeLostQuorum, readLogs, warnIfStalled, type RunningNode } from './running-validators.ts';

export interface RecoverOptions {
  readonly key?: string;
  readonly recover?: boolean;
  readonly with?: readonly string[];
  readonly yes?: boolean;
}

/** The running nodes, and the log that all of them have. */
interface Survey extends TrustContext {
  readonly running: readonly RunningNode[];
}

/** Long enough for failure detection and for several rounds of anti-entropy. */
const PATIENCE_MS = 20_000;
const POLL_MS = 500;

export async function continueLog(
  context: TrustContext,
  signer: Operator,
  node: string,
  options: RecoverOptions,
): Promise<void> {
  const survey = await surveyFor(context, signer, options);
  const { log, running } = survey;
  const own = await findSeat(survey, signer.peer, node);
  const named = [own, ...(await Promise.all((options.with ?? []).map((text) => readSeat(survey, text))))];
  if (describeLostQuorum(log, running) === null) return reportUnneeded(log, named);

  const waiting = findWaiting(survey, named);
  const entry = waiting?.entry ?? (await draftContinuation(survey, named));
  await sign(survey, signer, entry, options);
}

/** Signs a waiting continuation after the same checks as `continueLog`. */
export async function signContinuation(
  context: TrustContext,
  signer: Operator,
  entry: Entry,
  options: RecoverOptions,
): Promise<void> {
  const survey = await surveyFor(context, signer, options);
  const { log, running } = survey;
  if (describeLostQuorum(log, running) === null) return reportUnneeded(log, entry.appointments);
  const stopped = entry.appointments.find(({ validator }) => findRunning(survey, validator) === undefined);
  if (stopped !== undefined)
    throw new CallFailed(
      `${log.callNode(stopped.validator)} is not running; start it, or draft another recovery with \`watershed appoint NODE --recover\``,
    );
  await sign(survey, signer, entry, options);
}

async function sign(survey: Survey, signer: Operator, entry: Entry, { yes }: RecoverOptions): Promise<void> {
  const { log } = survey;
  const name = nameOf(log.ids, 'entry', entry);
  const votes = waitingContinuationsOf(log.archive!).find((one) => one.votes[0]!.entry === name)?.votes ?? [];
  const description = describeContinuation(log, entry);
  await cosign(fromContinuation(log.ids, { entry, votes }), {
    state: clusterStateOf(log),
    signer: signer.peer,
    async confirm() {
      if (!(await confirm({ description, question: 'Sign', yes })))
        throw new CommandFailed('Nothing was signed.');
    },
    async deliver() {
      if (votes.some(({ operator }) => operator === signer.peer))
        print([...description, 'You have already signed this.']);
      else await signer.endorse(entry);
    },
  });
  await reportOutcome(survey, entry);
}

/** Surveys the cluster, and refuses a signer whose key folder has a decision that the nodes do not apply. */
async function surveyFor(context: TrustContext, signer: Operator, options: RecoverOptions): Promise<Survey> {
  if (seatOf(signer.chain, signer.peer) === undefined)
    throw new CallFailed('only operators who can vote may sign this; ask the others to run the command');
  const survey = await surveyCluster(context);
  // Reading the log has resubmitted these decisions, so they are missing only if the nodes have refused them.
  const [missing] = findUnknownDecisions(keyFolder(options, survey.log.genesis.cluster), survey.log);
  if (missing === undefined) return survey;
  const { height, proposal } = missing.entry;
  throw new CallFailed(
    `your key folder has decision ${height}${proposal ? `, “${proposal.title}”` : ''}, which the running nodes do not apply, and a recovery would undo it; start a node that has it, and run \`watershed settle\` if \`watershed decisions\` then shows a conflict`,
  );
}

/** Waits until every live member answers with the same last entry, so that the continuation omits no reachable decision. */
async function surveyCluster(context: TrustContext): Promise<Survey> {
  const startMs = performance.now();
  for (let attempt = 0; ; attempt++) {
    const members = await listMembers([context.url], context.at.reader);
    const running = await readLogs(context, members);
    const logs = running.map(({ answer, name }) => new DecisionLog(answer, context.log.ids, name));
    const forked = logs.find(({ rivals }) => rivals.length > 0);
    if (forked !== undefined)
      throw new CallFailed(
        `${forked.node} has conflicting decisions; list them with \`watershed decisions\`, and run \`watershed settle\` first`,
      );
    const silent = members.filter(({ id, isAlive }) => isAlive && running.every((one) => one.id !== id));
    const heads = new Set(logs.map(({ archive }) => archive?.chain.head));
    if (silent.length === 0 && heads.size === 1) return { ...context, log: logs[0]!, running };
    const obstacle =
      silent.length > 0
        ? `the log of ${namesOf(silent)} cannot be read, and may hold later decisions`
        : `the nodes end at different decisions: ${logs.map(({ node, steps }) => `${node} at ${steps.length}`).join(', ')}`;
    if (performance.now() - startMs > PATIENCE_MS)
      throw new CallFailed(`${obstacle}; check \`watershed node status\``, {
        retryable: true,
        definite: true,
      });
    if (attempt === 2) printError(escapeControls(`Waiting, because ${obstacle}.`));
    await sleep(POLL_MS);
  }
}

function namesOf(nodes: readonly { readonly name: string }[]): string {
  return nodes.map(({ name }) => name).join(', ');
}

function findRunning({ log, running }: Survey, node: Peer): RunningNode | undefined {
  return running.find(({ id }) => id === log.ids.idOf(node));
}

async function readSeat(survey: Survey, text: string): Promise<NewSeat> {
  const [, name, node] = /^(.+)=(.+)$/.exec(text) ?? [];
  if (name === undefined) throw new UsageError(`--with ${text}: expected OPERATOR=NODE, e.g. 2=host-4`);
  const operator = findOperator(survey.log, name);
  if (seatOf(survey.log.archive!.chain, operator) === undefined)
    throw new UsageError(`--with ${text}: this operator cannot vote; name another`);
  return findSeat(survey, operator, node!);
}

async function findSeat(survey: Survey, operator: Peer, word: string): Promise<NewSeat> {
  const card = await findAppointee(survey, word);
  checkAppointee(survey.log, operator, card);
  const validator = survey.log.ids.peerOf(card.id);
  if (card.failure !== undefined || findRunning(survey, validator) === undefined)
    throw new CallFailed(
      `${card.name} is not a running member of the cluster; start it, or name another node`,
    );
  return { operator, validator, boot: card.bootNumber };
}

function hasSeats(all: readonly NewSeat[], wanted: readonly NewSeat[]): boolean {
  return wanted.every(({ operator, validator }) =>
    all.some((one) => one.operator === operator && one.validator === validator),
  );
}

/** Reports a continuation that has already done what the command asks. Otherwise refuses to risk a fork without need. */
function reportUnneeded(log: DecisionLog, named: readonly NewSeat[]): void {
  const { chain, decisions } = log.archive!;
  const last = decisions.findLast(({ entry }) => isContinuation(entry))?.entry;
  if (last === undefined || !hasSeats(last.appointments, named) || !hasSeats(chain.electorate, named))
    throw new CallFailed('the validators can count votes, so run `watershed appoint NODE` without --recover');
  printLine(`Decision ${last.height} has already continued the log. The validators can count votes.`);
}

/** Returns the newest waiting continuation that includes the signer and can still work, if it has the named seats. */
function findWaiting(survey: Survey, named: readonly NewSeat[]): Decision | undefined {
  const waiting = waitingContinuationsOf(survey.log.archive!).find(({ entry }) =>
    entry.appointments.some(({ operator }) => operator === named[0]!.operator),
  );
  if (waiting === undefined) return undefined;
  const { appointments } = waiting.entry;
  if (hasSeats(appointments, named) && appointments.every(({ validator }) => findRunning(survey, validator)))
    return waiting;
  printError('The waiting document names other validators, so this drafts a new one.');
  return undefined;
}

/** Drafts a continuation. If the named operators are no quorum, it adds operators whose validators still run. */
async function draftContinuation(survey: Survey, named: readonly NewSeat[]): Promise<Entry> {
  const { at, log } = survey;
  const { chain } = log.archive!;
  const quorum = quorumOfChain(chain);
  const seats = [...named];
  const isUnnamed = ({ operator }: NewSeat): boolean => seats.every((one) => one.operator !== operator);
  for (const { operator, validator } of chain.electorate.filter(isUnnamed)) {
    const node = findRunning(survey, validator);
    if (node !== undefined && seats.length < quorum)
      seats.push({ operator, validator, boot: (await readCard(node.url, at.reader)).bootNumber });
  }
  if (seats.length < quorum) throw new UsageError(describeMissingSigners(survey, seats));
  // Nodes keep only an operator's newest endorsement.
  const dates = waitingContinuationsOf(log.archive!).map(({ entry }) => entry.continuedWallUs! + 1);
  const entry = makeContinuation(chain, seats, Math.max(log.wallUs, ...dates));
  if (entry === null)
    throw new UsageError('--with must name other operators, each once and with a separate node');
  return entry;
}

function describeMissingSigners({ log, running }: Survey, seats: readonly NewSeat[]): string {
  const { chain } = log.archive!;
  const quorum = quorumOfChain(chain);
  const taken = new Set([...seats, ...chain.rules.seats].map(({ validator }) => log.ids.idOf(validator)));
  const free = running.filter(({ id }) => !taken.has(id));
  const flags = chain.electorate
    .filter(({ operator }) => seats.every((one) => one.operator !== operator))
    .slice(0, quorum - seats.length)
    .map(({ operator }, i) => `${log.operators.indexOf(operator) + 1}=${free[i]?.name ?? 'NODE'}`)
    .map((seat) => `--with ${quoteForShell(seat)}`);
  const admit =
    free.length < flags.length
      ? `admit ${flags.length - free.length} more with \`watershed cluster invite\`, then `
      : '';
  return `${quorum} operators must sign, each with a separate running node; ${admit}name the others, e.g. ${flags.join(' ')}`;
}

/** Reads the log again, and says what has become of the continuation. */
async function reportOutcome(context: TrustContext, entry: Entry): Promise<void> {
  const { ids, node } = context.log;
  const log = new DecisionLog(await readFrom(context.url, '/v1/decisions', context.at.reader), ids, node);
  const name = nameOf(ids, 'entry', entry);
  const waiting = waitingContinuationsOf(log.archive!).find(({ votes }) => votes[0]!.entry === name);
  if (waiting !== undefined)
    return print([
      `${waiting.votes.length} of ${entry.appointments.length} operators have signed. Votes cannot be counted yet.`,
      ...describeUnsigned(log, waiting),
    ]);
  if (!log.archive!.chain.names.includes(name))
    throw new CallFailed('the log has changed meanwhile, so this is not in force; see `watershed decisions`');
  printLine(`Decision ${entry.height} continues the log with these validators.`);
  const survey = await surveyCluster(context);
  await warnIfStalled(survey, 'votes still cannot be counted');
  for (const { operator, validator } of survey.log.archive!.chain.rules.seats)
    if (findRunning(survey, validator) === undefined)
      print([
        `The validator of ${log.callOperator(operator)} is still missing. That operator can now choose another with \`watershed appoint NODE\`.`,
      ]);
}

function print(lines: readonly string[]): void {
  for (const line of lines) printLine(escapeControls(line));
}
