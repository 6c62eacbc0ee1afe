/** `watershed decisions`: what operators have decided and are to decide, from a node or a file. */
import { openOf } from '../../core/governance/documents/archive.ts';
import { trackOf } from '../../core/governance/log/chain.ts';
import type { Proposal } from '../../core/governance/documents/documents.ts';
import { genesisShape, type Genesis } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { fieldsOf, fromJson } from '../../live/base/json-shape.ts';
import { DecisionLog, type DecidedStep } from '../../live/client/decision-log.ts';
import { ClusterAt, type ClusterWhere } from './cluster-client.ts';
import { describeDecision, describeEntry, describeProposal, describeRivals, sayTime } from './format.ts';
import { findDecision, findProposal } from './find-proposal.ts';
import { complain, counted, quoted, say } from '../terminal/lines.ts';
import { readJsonInput, writeOutput } from '../terminal/files.ts';
import { Misused } from '../terminal/usage.ts';
import { describeLostVotes, describeVotesNeeded } from './vote-counts.ts';

export interface DecisionsOptions extends ClusterWhere {
  readonly export?: string;
  readonly verify?: string;
  readonly genesis?: string;
  readonly force?: boolean;
}

/** It was refused, or does not hold. */
const REFUSED = 1;

export async function showDecisions(which: string | undefined, options: DecisionsOptions): Promise<number> {
  if ([which, options.export, options.verify].filter((one) => one !== undefined).length > 1)
    throw new Misused('one at a time: a decision, --export or --verify');
  if (options.genesis !== undefined && options.verify === undefined)
    throw new Misused('--genesis goes with --verify');
  if (options.verify !== undefined) return verifyDecisions(options.verify, options.genesis);
  const { log, told } = await new ClusterAt(options).read(new LiveIds([]));
  if (options.export !== undefined) {
    writeOutput(options.export, Buffer.from(`${JSON.stringify(ofCluster(told), null, 1)}\n`), options.force);
    say(`${counted(log.steps.length, 'decision')} of ${log.genesis.cluster} written to ${options.export}`);
    return 0;
  }
  if (which !== undefined) return showOne(log, which);
  say(`${log.genesis.cluster}, as ${quoted(log.node)} knows it at ${sayTime(log.wallUs)}`);
  if (log.archive === null && log.faults.length > 0) {
    say(
      `The node has a charter that does not hold: ${log.faults[0]!.reason}. Were its operators changed in the scenario?`,
    );
    return REFUSED;
  }
  if (log.archive === null) {
    say('Its operators have no charter yet: watershed charter FILE drafts one.');
    return 0;
  }
  const { proposals } = log;
  if (proposals.length > 0) say('\nTo be decided');
  for (const [name, proposal] of proposals) tell(describeOpen(log, name, proposal));
  if (log.steps.length > 0) say('\nDecided');
  for (const step of log.steps) say(`  ${describeDecision(log, step)}`);
  const rivals = describeRivals(log);
  if (rivals.length > 0)
    say('\nThese contradict each other: somebody has signed both. Choose: watershed settle LETTERS');
  for (const line of rivals) say(`  ${line}`);
  if (proposals.length + log.steps.length === 0) say('Nothing has been proposed yet.');
  return 0;
}

/** What the node itself goes by is left out. */
function ofCluster(told: Record<string, unknown>): unknown {
  return Object.fromEntries(
    Object.entries(told).filter(([name]) => !['configured', 'inForce', 'divergences'].includes(name)),
  );
}

function showOne(log: DecisionLog, which: string): number {
  const step = findDecision(log, which);
  if (step !== undefined) {
    tell([describeDecision(log, step), ...describeCounted(log, step)]);
    return 0;
  }
  // Names of proposals are longer, and may begin with any digit.
  if (/^\d{1,3}$/.test(which)) throw new Misused(`there is no decision ${which} yet`);
  const [name, proposal] = findProposal(log, which);
  tell(describeOpen(log, name, proposal));
  return 0;
}

function describeOpen(log: DecisionLog, name: string, proposal: Proposal): string[] {
  const archive = log.archive!;
  const { chain } = archive;
  const track = trackOf(chain, proposal);
  const ballots = openOf(archive, 'ballot').filter((one) => one.proposal === name);
  return [
    ...describeProposal(log, name, proposal),
    ...describeLostVotes(chain, ballots, openOf(archive, 'delegation')),
    ...(track === undefined ? [] : [describeVotesNeeded(track, chain.electorate.length)]),
  ];
}

function describeCounted(log: DecisionLog, step: DecidedStep): string[] {
  const { ballots, delegations } = step.decision.entry;
  return [...describeEntry(log, step), ...describeLostVotes(step.before, ballots, delegations)];
}

function tell([head = '', ...more]: readonly string[]): void {
  say(`  ${head}`);
  for (const line of more) say(`      ${line}`);
}

/** Nobody is asked: all that it takes lies in the file. */
function verifyDecisions(file: string, genesisFile: string | undefined): number {
  const log = new DecisionLog(readJsonInput(file), new LiveIds([]), file);
  const { cluster, region, operators } = log.genesis;
  say(`${cluster} in ${region}, founded by ${counted(operators.length, 'operator')}`);
  if (
    genesisFile !== undefined &&
    genesisHash(log.ids, readGenesis(genesisFile, log)) !== genesisHash(log.ids, log.genesis)
  ) {
    complain(`That is not the cluster of ${genesisFile}: others have founded it.`);
    return REFUSED;
  }
  for (const step of log.steps)
    tell([`${describeDecision(log, step)}: holds`, ...describeCounted(log, step)]);
  for (const { what, reason } of log.faults) complain(`${what} does not hold: ${reason}`);
  if (log.archive === null && log.faults.length === 0) say('Its operators have no charter yet.');
  if (log.faults.length > 0) return REFUSED;
  say(`All of it is signed as it says, and counted right: ${counted(log.steps.length, 'decision')}.`);
  return 0;
}

/** The genesis record in another file of decisions, or in the configuration of a node. */
function readGenesis(file: string, { ids }: DecisionLog): Genesis {
  const fields = fieldsOf(readJsonInput(file), file);
  const { genesis } = 'genesis' in fields ? fields : fieldsOf(fields['node'], `${file}: node`);
  return fromJson(genesisShape, genesis, ids, `${file}: genesis`);
}
