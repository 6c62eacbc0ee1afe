/** `watershed decisions`: shows decisions and open proposals from a node, or verifies an exported log. */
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

/** Exit code when verification fails. */
const REFUSED = 1;

export async function showDecisions(which: string | undefined, options: DecisionsOptions): Promise<number> {
  if ([which, options.export, options.verify].filter((one) => one !== undefined).length > 1)
    throw new Misused('give only one of: a decision, --export or --verify');
  if (options.genesis !== undefined && options.verify === undefined)
    throw new Misused('--genesis requires --verify');
  if (options.verify !== undefined) return verifyDecisions(options.verify, options.genesis);
  const { log, told } = await new ClusterAt(options).read(new LiveIds([]));
  if (options.export !== undefined) {
    writeOutput(options.export, Buffer.from(`${JSON.stringify(ofCluster(told), null, 1)}\n`), options.force);
    say(`${counted(log.steps.length, 'decision')} of ${log.genesis.cluster} written to ${options.export}`);
    return 0;
  }
  if (which !== undefined) return showOne(log, which);
  say(`${log.genesis.cluster}, as reported by ${quoted(log.node)} at ${sayTime(log.wallUs)}`);
  if (log.archive === null && log.faults.length > 0) {
    say(
      `The node's charter is invalid: ${log.faults[0]!.reason}. Were the operators changed in the scenario?`,
    );
    return REFUSED;
  }
  if (log.archive === null) {
    say('The cluster has no charter yet. To draft one: watershed charter FILE');
    return 0;
  }
  const { proposals } = log;
  if (proposals.length > 0) say('\nOpen proposals');
  for (const [name, proposal] of proposals) tell(describeOpen(log, name, proposal));
  if (log.steps.length > 0) say('\nDecided');
  for (const step of log.steps) say(`  ${describeDecision(log, step)}`);
  const rivals = describeRivals(log);
  if (rivals.length > 0)
    say('\nThese decisions conflict, because a validator signed both. To choose one: watershed settle ID');
  for (const line of rivals) say(`  ${line}`);
  if (proposals.length + log.steps.length === 0) say('Nothing has been proposed yet.');
  return 0;
}

/** Omits the node's own settings from an export. */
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
  // A short number means a decision. Proposal ids may also start with digits, but are longer.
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

/** Verifies an exported log offline. */
function verifyDecisions(file: string, genesisFile: string | undefined): number {
  const log = new DecisionLog(readJsonInput(file), new LiveIds([]), file);
  const { cluster, region, operators } = log.genesis;
  say(`${cluster} in ${region}, founded by ${counted(operators.length, 'operator')}`);
  if (
    genesisFile !== undefined &&
    genesisHash(log.ids, readGenesis(genesisFile, log)) !== genesisHash(log.ids, log.genesis)
  ) {
    complain(`This is not the cluster in ${genesisFile}: the genesis records differ.`);
    return REFUSED;
  }
  for (const step of log.steps)
    tell([`${describeDecision(log, step)}: valid`, ...describeCounted(log, step)]);
  for (const { what, reason } of log.faults) complain(`${what} is invalid: ${reason}`);
  if (log.archive === null && log.faults.length === 0) say('The cluster has no charter yet.');
  if (log.faults.length > 0) return REFUSED;
  say(`All signatures and vote counts are valid: ${counted(log.steps.length, 'decision')}.`);
  return 0;
}

/** Reads the genesis record from another export, or from a node's configuration. */
function readGenesis(file: string, { ids }: DecisionLog): Genesis {
  const fields = fieldsOf(readJsonInput(file), file);
  const { genesis } = 'genesis' in fields ? fields : fieldsOf(fields['node'], `${file}: node`);
  return fromJson(genesisShape, genesis, ids, `${file}: genesis`);
}
