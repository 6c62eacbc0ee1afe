/** `watershed charter`: drafts, signs and submits a cluster's voting rules. */
import { existsSync } from 'node:fs';
import { documentHashOf, joinDrafts, signedDocumentOf } from '../../core/board/drafts.ts';
import type { Draft } from '../../core/board/shapes.ts';
import { beginChain } from '../../core/governance/log/chain.ts';
import { findRuleWarnings } from '../../live/client/governance-warnings.ts';
import { LiveIds, ephemeralIdentity, readIdentity, type Identity } from '../../live/base/identity.ts';
import { fieldsOf } from '../../live/base/json-shape.ts';
import { Caller, CallFailed, type NodeCard } from '../../live/client/caller.ts';
import { draftCharter, tracksWith } from '../../live/client/charter-draft.ts';
import { clusterStateOf, cosignDraft } from '../../live/client/cosigning.ts';
import { formatDraftFile, readDraftFile, type DraftFile } from '../../live/client/draft-file.ts';
import { submitDocument } from '../../live/client/operator.ts';
import { findShareWarnings } from '../../formats/vote-shares.ts';
import { ClusterClient, isReachable, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { describeTrack } from './format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { readJsonInput, writeOutput } from '../terminal/files.ts';
import { describeAdmissionWaits } from '../terminal/next-steps.ts';
import { UsageError } from '../terminal/usage.ts';
import { describeVotesNeeded } from './vote-counts.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';

export interface CharterOptions extends ClusterOptions {
  readonly ballot?: number;
  readonly rule?: readonly string[];
  readonly validator?: readonly string[];
  readonly sign?: boolean;
}

/** Drafts the first file if missing, merges the other files' signatures, and submits once all operators have signed. */
export async function signCharter(files: readonly string[], options: CharterOptions): Promise<number> {
  const [file = '', ...others] = files;
  const ids = new LiveIds([]);
  const isNew = !existsSync(file);
  const { ballot, rule, validator } = options;
  const isDrafting = [ballot, rule, validator].some((one) => one !== undefined);
  // Otherwise a sole operator who mistypes the file name would put the default rules into force permanently.
  if (isNew && !isDrafting && (options.sign === true || others.length > 0))
    throw new UsageError(`${file}: no such file; to draft a charter, run watershed charter ${file}`);
  if (!isNew && isDrafting)
    throw new UsageError(
      `${file} already exists, and changing its rules would invalidate signatures; draft a new file instead`,
    );
  const { draft: first, decisions } = isNew ? await draftFile(ids, options) : readCharterFile(file, ids);
  const log = new DecisionLog(decisions, ids, file);
  const { cluster } = log.genesis;
  const draft = joinDrafts(ids, log.authority, first, ...others.map((other) => readCopy(first, other, ids)));
  const key = options.sign === true ? readIdentity(keyFolder(options, cluster)) : null;
  const store = async (signed: Draft): Promise<Draft> => {
    if (isNew || others.length > 0 || key !== null)
      writeOutput(file, formatDraftFile({ draft: signed, decisions }, ids), true);
    describeCharter(log, signed, file);
    return signed;
  };
  const connection = isReachable(options) ? await connect({ node: cluster, ...options }, ids) : null;
  const current = connection === null || connection instanceof Error ? log : connection.log;
  const isInForce = current.archive?.chain.id === documentHashOf(draft.terms, ids);
  const outcome = await cosignDraft(draft, {
    log,
    state: clusterStateOf(isInForce ? log : current),
    key,
    store,
  });
  if (outcome.hadSigned) printLine('You had already signed this charter.');
  if (outcome.missing > 0) return 0;
  if (connection instanceof Error) throw connection;
  if (connection !== null) await submitCharter(outcome.draft, connection);
  else
    printLine(`All operators have signed. When the nodes are running, submit it: watershed charter ${file}`);
  return 0;
}

function readCharterFile(file: string, ids: LiveIds): DraftFile {
  const read = readDraftFile(readJsonInput(file), ids, file);
  if (read.draft.terms.charter === null) throw new UsageError(`${file}: the file contains no charter`);
  return read;
}

function readCopy(original: Draft, file: string, ids: LiveIds): Draft {
  const { draft } = readCharterFile(file, ids);
  if (documentHashOf(draft.terms, ids) !== documentHashOf(original.terms, ids))
    throw new UsageError(`${file} is a different charter: all operators must sign copies of the same file`);
  return draft;
}

interface Connection {
  readonly url: string;
  readonly log: DecisionLog;
  readonly reader: Identity | null;
}

/** Returns the error if the cluster cannot be reached, because only submitting a charter needs it. */
async function connect(where: CharterOptions, ids: LiveIds): Promise<Connection | Error> {
  try {
    const at = new ClusterClient(where);
    return { ...(await at.read(ids)), reader: at.reader };
  } catch (error) {
    if (error instanceof CallFailed || error instanceof UsageError) return error;
    throw error;
  }
}

async function draftFile(ids: LiveIds, options: CharterOptions): Promise<DraftFile> {
  const at = new ClusterClient(options);
  const { log, json } = await at.read(ids);
  const { cluster, operators } = log.genesis;
  if (log.archive !== null)
    throw new UsageError(
      `${cluster} already has a charter; to change its rules, use watershed propose --rule`,
    );
  const tracks = tracksWith(options.ballot, options.rule ?? []);
  const named = options.validator;
  const validators: NodeCard[] =
    named === undefined ? await at.cards(cluster) : await Promise.all(named.map((one) => at.card(one)));
  if (validators.length < operators.length)
    throw new UsageError(
      `${operators.length} operators need one validator node each, but only ${validators.length} in ${cluster} ${named === undefined ? 'answer' : 'are named'}`,
    );
  const stranger = validators.find(
    (one, i) => one.cluster !== cluster || validators.findIndex(({ id }) => id === one.id) < i,
  );
  if (stranger !== undefined)
    throw new UsageError(`--validator ${stranger.name}: each operator needs a separate node in ${cluster}`);
  const seats = validators.map(({ id, bootNumber }) => ({ validator: ids.peerOf(id), boot: bootNumber }));
  const { node, wallMs, genesis, names } = json;
  const allNames = {
    ...fieldsOf(names, 'names'),
    ...Object.fromEntries(validators.map(({ id, name }) => [id, name])),
  };
  return {
    draft: { terms: draftCharter(log, seats, tracks), endorsements: [] },
    decisions: { format: 1, node, wallMs, genesis, names: allNames, documents: [] },
  };
}

function describeCharter(log: DecisionLog, { terms, endorsements }: Draft, file: string): void {
  const charter = terms.charter!;
  const signers = endorsements.map(({ operator }) => operator);
  printLine(`Voting rules for the operators of ${log.genesis.cluster}:`);
  for (const track of charter.tracks) {
    printLine(`  ${track.name}: ${describeTrack(track)}`);
    printLine(`    ${describeVotesNeeded(track, charter.validators.length)}`);
    for (const warning of findShareWarnings(track)) printLine(`    warning: ${warning}`);
  }
  const waits = charter.validators.length === 1 ? describeAdmissionWaits(charter.tracks) : null;
  if (waits !== null) printLine(`  note: ${waits}`);
  const { rules } = beginChain(log.ids, log.genesis, charter);
  for (const { message } of findRuleWarnings(rules, charter.wallUs)) printLine(`  warning: ${message}`);
  for (const { operator, validator } of charter.validators)
    printLine(
      `  ${log.callOperator(operator)}${signers.includes(operator) ? ' has signed' : ' has not signed'}; validator ${escapeControls(log.callNode(validator))}`,
    );
  if (signers.length < charter.validators.length)
    printLine(`Each operator must sign this file or a copy: watershed charter ${file} --sign --key KEY`);
}

async function submitCharter(draft: Draft, { url, log, reader }: Connection): Promise<void> {
  const { charter } = signedDocumentOf(draft);
  const caller = await Caller.open(url, reader ?? ephemeralIdentity(), log.ids);
  try {
    const isNew = await submitDocument(caller, { charter });
    printLine(
      isNew
        ? `All operators have signed. The charter is in force, and ${escapeControls(log.node)} is sending it to the other nodes.`
        : `This charter is already in force at ${escapeControls(log.node)}.`,
    );
  } finally {
    caller.close();
  }
}
