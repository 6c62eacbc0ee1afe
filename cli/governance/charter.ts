/** `watershed charter`: drafts, signs and submits a cluster's voting rules. */
import { existsSync } from 'node:fs';
import { beginChain } from '../../core/governance/log/chain.ts';
import { findRuleWarnings } from '../../live/client/governance-warnings.ts';
import { LiveIds, ephemeralIdentity, readIdentity } from '../../live/base/identity.ts';
import { Caller, CallFailed, type NodeCard } from '../../live/client/caller.ts';
import { CharterDraft, tracksWith } from '../../live/client/charter-draft.ts';
import { submitDocument } from '../../live/client/operator.ts';
import { findShareWarnings } from '../../formats/vote-shares.ts';
import { ClusterClient, isReachable, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { describeTrack } from './format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { readJsonInput, writeOutput } from '../terminal/files.ts';
import { describeAdmissionWaits } from '../terminal/next-steps.ts';
import { UsageError } from '../terminal/usage.ts';
import { describeVotesNeeded } from './vote-counts.ts';
import { findCancelledTariff } from '../../core/economy/ledger/validation.ts';
import { explain } from '../../core/wording/reason.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';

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
  let draft = isNew ? await draftCharter(ids, options) : new CharterDraft(readJsonInput(file), ids, file);
  const { cluster } = draft.log.genesis;
  for (const other of others) draft = draft.join(new CharterDraft(readJsonInput(other), ids, other), other);
  const signedBefore = draft.signers.length;
  if (options.sign === true) draft = draft.signedBy(readIdentity(keyFolder(options, cluster)));
  const isChanged = isNew || others.length > 0 || options.sign === true;
  if (isChanged) writeOutput(file, Buffer.from(`${JSON.stringify(draft.toJson(), null, 1)}\n`), true);
  describeCharter(draft, file);
  if (options.sign === true && draft.signers.length === signedBefore)
    printLine('You had already signed this charter.');
  if (draft.isSigned && isReachable(options)) await submitCharter(draft, { node: cluster, ...options });
  else if (draft.isSigned)
    printLine(`All operators have signed. When the nodes are running, submit it: watershed charter ${file}`);
  return 0;
}

async function draftCharter(ids: LiveIds, options: CharterOptions): Promise<CharterDraft> {
  const at = new ClusterClient(options);
  const { log, json } = await at.read(ids);
  const { cluster, operators } = log.genesis;
  if (log.archive !== null)
    throw new UsageError(
      `${cluster} already has a charter; to change its rules, use watershed propose --rule`,
    );
  checkTariffs(log, log.wallUs);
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
  return CharterDraft.draft(json, log, validators, tracks);
}

function checkTariffs({ adoptedTariffs, wallUs }: DecisionLog, charterWallUs: number): void {
  const conflict = findCancelledTariff(adoptedTariffs, charterWallUs, wallUs);
  if (conflict !== null) throw new CallFailed(explain(conflict));
}

function describeCharter({ log, charter, signers, isSigned }: CharterDraft, file: string): void {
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
  if (!isSigned)
    printLine(`Each operator must sign this file or a copy: watershed charter ${file} --sign --key KEY`);
}

async function submitCharter(
  { charter, log: { ids } }: CharterDraft,
  options: CharterOptions,
): Promise<void> {
  const at = new ClusterClient(options);
  const { url, log } = await at.read(ids);
  if (log.archive === null) checkTariffs(log, charter.wallUs);
  const caller = await Caller.open(url, at.reader ?? ephemeralIdentity(), ids);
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
