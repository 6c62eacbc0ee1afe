/** `watershed decisions`: shows decisions and open proposals from a node, or verifies an exported log. */
import { openDocumentsOf } from '../../core/governance/log/archive.ts';
import { trackOf } from '../../core/governance/log/chain.ts';
import type { Proposal } from '../../core/governance/documents/documents.ts';
import { genesisShape, type Genesis } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { fieldsOf, fromJson } from '../../live/base/json-shape.ts';
import { DecisionLog, type DecidedStep } from '../../live/client/decision-log.ts';
import { ClusterClient, type ClusterOptions } from '../connection/cluster-client.ts';
import { describeDecision, describeEntry, describeProposal, formatTime, councilVoterOf } from './format.ts';
import { printUnconfirmed } from './unconfirmed.ts';
import { findDecision, findProposal } from './find-proposal.ts';
import { printError, escapeControls, printLine } from '../terminal/lines.ts';
import { readJsonInput, writeOutput } from '../terminal/files.ts';
import { UsageError, REFUSED } from '../terminal/usage.ts';
import { describeLostVotes, describeVotesNeeded } from './vote-counts.ts';
import { printCouncil, warnOfMissingPeerings } from './council-text.ts';
import { votersOn } from '../../core/governance/councils/model-reviews.ts';
import { printJson, type JsonOption } from '../terminal/json.ts';
import { decisionToJson, logToJson, openProposalToJson } from './log-json.ts';
import { isContinuation, waitingContinuationsOf } from '../../core/governance/log/continuation.ts';
import { describeContinuation, describeUnsigned } from './continuation-text.ts';
import { readFork } from './conflicting-logs.ts';
import { describeConflicts, describeContradiction } from './fork-text.ts';
import { describeNextStep } from './settle.ts';
import { warnOfLogDate } from './timing.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface DecisionsOptions extends ClusterOptions, JsonOption {
  readonly export?: string;
  readonly verify?: string;
  readonly genesis?: string;
  readonly force?: boolean;
}

export async function showDecisions(which: string | undefined, options: DecisionsOptions): Promise<number> {
  if ([which, options.export, options.verify].filter((one) => one !== undefined).length > 1)
    throw new UsageError('give only one of: a decision, --export or --verify');
  if (options.genesis !== undefined && options.verify === undefined)
    throw new UsageError('--genesis requires --verify');
  if (options.verify !== undefined) return verifyDecisions(options.verify, options);
  const at = new ClusterClient(options);
  const { url, log, json } = await at.read(new LiveIds([]));
  if (options.export !== undefined) {
    writeOutput(options.export, Buffer.from(`${JSON.stringify(ofCluster(json), null, 1)}\n`), options.force);
    printLine(
      `${counted(log.steps.length, 'decision')} of ${escapeControls(log.name)} written to ${options.export}`,
    );
    return 0;
  }
  warnOfLogDate(log);
  if (which !== undefined) return showOne(log, which, options);
  if (options.json) {
    printJson(logToJson(log));
    return log.archive === null && log.faults.length > 0 ? REFUSED : 0;
  }
  printLine(
    `${escapeControls(log.name)}, as reported by ${escapeControls(log.node)} at ${formatTime(log.wallUs)}`,
  );
  if (log.archive === null && log.faults.length > 0) {
    printLine(
      `The node's charter is invalid: ${log.faults[0]!.reason}. Were the operators changed in the scenario?`,
    );
    return REFUSED;
  }
  if (log.archive === null) {
    printLine('The cluster has no charter yet. To draft one: watershed charter FILE');
    return 0;
  }
  if (log.isCouncil) printCouncil(log);
  const { proposals } = log;
  if (proposals.length > 0) printLine('\nOpen proposals');
  for (const [name, proposal] of proposals) printBlock(describeOpen(log, name, proposal));
  if (log.steps.length > 0)
    printLine('\nDecided (in order; an entry may have been added later than its date in the signed log)');
  for (const step of log.steps) printLine(`  ${describeDecision(log, step)}`);
  printUnconfirmed(log);
  const contradiction = describeContradiction(log);
  if (contradiction !== null) printLine(`\n${contradiction}`);
  printFork(await readFork({ at, url, log }), contradiction === null);
  for (const waiting of waitingContinuationsOf(log.archive)) {
    printLine('\nWaiting for signatures');
    for (const line of [...describeContinuation(log, waiting.entry), ...describeUnsigned(log, waiting)])
      printLine(`  ${escapeControls(line)}`);
  }
  if (proposals.length + log.steps.length + log.rivals.length === 0)
    printLine('Nothing has been proposed yet.');
  warnOfMissingPeerings(log);
  if (!log.isCouncil && json['council'])
    printLine("\nFor the council's votes and decisions, add --scope council.");
  return 0;
}

function printFork(log: DecisionLog, isSuspended: boolean): void {
  if (log.rivals.length === 0) return;
  const cause = log.rivals.some(([, { entry }]) => isContinuation(entry))
    ? 'operators continued the log without one of them'
    : 'a validator signed both';
  const effect = isSuspended ? ' Neither is in force, nor is any later decision.' : '';
  printLine(`\nThese decisions conflict, because ${cause}.${effect}`);
  for (const line of describeConflicts(log)) printLine(`  ${line}`);
  printLine(describeNextStep(log));
}

/** Omits the node's own settings from an export. */
function ofCluster(json: Record<string, unknown>): unknown {
  return Object.fromEntries(
    Object.entries(json).filter(
      ([name]) =>
        ![
          'configured',
          'inForce',
          'divergences',
          'isRecovering',
          'contradictedBy',
          'council',
          'peered',
        ].includes(name),
    ),
  );
}

function showOne(log: DecisionLog, which: string, { json }: JsonOption): number {
  const step = findDecision(log, which);
  if (step !== undefined) {
    if (json) printJson(decisionToJson(log, step.decision));
    else printBlock([describeDecision(log, step), ...describeCounted(log, step)]);
    return 0;
  }
  // A short number means a decision. Proposal ids may also start with digits, but are longer.
  if (/^\d{1,3}$/.test(which)) throw new UsageError(`there is no decision ${which} yet`);
  const [name, proposal] = findProposal(log, which);
  if (json) printJson(openProposalToJson(log, name, proposal));
  else printBlock(describeOpen(log, name, proposal));
  return 0;
}

function describeOpen(log: DecisionLog, name: string, proposal: Proposal): string[] {
  const archive = log.archive!;
  const { chain } = archive;
  const track = trackOf(chain, proposal);
  const ballots = openDocumentsOf(archive, 'ballot').filter((one) => one.proposal === name);
  return [
    ...describeProposal(log, name, proposal),
    ...describeLostVotes(chain, ballots, openDocumentsOf(archive, 'delegation')),
    ...(track === undefined || track.ballotUs === 0
      ? []
      : [
          describeVotesNeeded(
            track,
            votersOn(log.ids, chain, proposal).length,
            log.isCouncil ? councilVoterOf(track) : undefined,
          ),
        ]),
  ];
}

function describeCounted(log: DecisionLog, step: DecidedStep): string[] {
  const { ballots, delegations } = step.decision.entry;
  return [...describeEntry(log, step), ...describeLostVotes(step.before, ballots, delegations)];
}

function printBlock([head = '', ...more]: readonly string[]): void {
  printLine(`  ${head}`);
  for (const line of more) printLine(`      ${line}`);
}

/** Verifies an exported log offline. */
function verifyDecisions(file: string, { genesis: genesisFile, json }: DecisionsOptions): number {
  const log = new DecisionLog(readJsonInput(file), new LiveIds([]), file);
  const { cluster, region, operators } = log.genesis;
  if (log.isCouncil && genesisFile !== undefined)
    throw new UsageError(
      `${file} is a council's log, which has no genesis record; omit --genesis, and compare the charter hash`,
    );
  const say = json ? printError : printLine;
  if (log.isCouncil) say(`${escapeControls(log.name)}, charter ${log.archive?.chain.id ?? 'invalid'}`);
  else say(`${cluster} in ${region}, founded by ${counted(operators.length, 'operator')}`);
  if (
    genesisFile !== undefined &&
    genesisHash(log.ids, readGenesis(genesisFile, log)) !== genesisHash(log.ids, log.genesis)
  ) {
    printError(`This is not the cluster in ${genesisFile}: the genesis records differ.`);
    return REFUSED;
  }
  if (json) {
    printJson(logToJson(log));
    return log.faults.length > 0 ? REFUSED : 0;
  }
  for (const step of log.steps)
    printBlock([`${describeDecision(log, step)}: valid`, ...describeCounted(log, step)]);
  printFork(log, true);
  for (const { what, reason } of log.faults) printError(`${what} is invalid: ${reason}`);
  if (log.archive === null && log.faults.length === 0) printLine('The cluster has no charter yet.');
  if (log.faults.length > 0) return REFUSED;
  printLine(`All signatures and vote counts are valid: ${counted(log.steps.length, 'decision')}.`);
  return 0;
}

/** Reads the genesis record from another export, or from a node's documents. */
function readGenesis(file: string, { ids }: DecisionLog): Genesis {
  const fields = fieldsOf(readJsonInput(file), file);
  const { genesis } = 'genesis' in fields ? fields : fieldsOf(fields['node'], `${file}: node`);
  return fromJson(genesisShape, genesis, ids, `${file}: genesis`);
}
