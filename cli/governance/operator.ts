/** Implements proposals, votes, delegations and validator appointments. */
import { isDeepStrictEqual } from 'node:util';
import { openDocumentsOf } from '../../core/governance/log/archive.ts';
import { EMERGENCY_TRACK } from '../../core/governance/documents/tracks.ts';
import { scheduleOf, trackOf } from '../../core/governance/log/chain.ts';
import { MAX_COMMENT_BYTES, MAX_TITLE_BYTES, NO, YES } from '../../core/governance/documents/documents.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { type Identity, LiveIds, readIdentity } from '../../live/base/identity.ts';
import { Caller, CallFailed } from '../../live/client/caller.ts';
import {
  findOperator,
  readChanges,
  describeDuration,
  type ChangeOptions,
} from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { Operator } from '../../live/client/operator.ts';
import { listModelsAt } from '../../live/client/publisher.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import { findShareWarnings } from '../../formats/vote-shares.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { describeConsequences, findContradiction } from './consequences.ts';
import { warnOfMissingPeerings } from './council-text.ts';
import { describeChanges, formatTime, describeReviewers } from './format.ts';
import { isReplacementKey, withKeyReplacements } from './key-replacement.ts';
import { findDecision, findProposal } from './find-proposal.ts';
import { printError, escapeControls, printLine } from '../terminal/lines.ts';
import { readApplication, withValidators } from './applications.ts';
import { printStepsAfterVoteToAdmit } from '../terminal/next-steps.ts';
import { admissionsIn, checkOperatorChanges } from './operator-changes.ts';
import { findUnknownLogs, findUnknownNames } from './unknown-names.ts';
import type { YesOption } from '../terminal/confirm.ts';
import { UsageError } from '../terminal/usage.ts';
import { changedTracks, checkDelegation, currentDelegates, describeVotesNeeded } from './vote-counts.ts';
import { checkAuditChanges } from '../trust/audits.ts';
import { warnOfDemotions } from '../trust/show.ts';
import { warnOfStoppedModels } from './model-approval.ts';
import { findNodesToReadmit, findNodesToRemove } from './removed-nodes.ts';
import {
  checkScope,
  findCouncilWarnings,
  withCouncilChanges,
  type CouncilOptions,
} from './council-changes.ts';
import { votersOn } from '../../core/governance/councils/model-reviews.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { markRepeatedRemoval } from '../../core/governance/log/change-validation.ts';
import { checkAppointee, checkStoppedAppointee, findAppointee } from './appointee.ts';
import { continueLog, type RecoverOptions } from './continuation.ts';
import { warnIfStalled } from './running-validators.ts';
import { withTerms, type TermOptions } from './proposal-terms.ts';
import { checkRemovals, confirmRemovals, type LoseDataOption } from './removals.ts';
import { settleFork, type SettleOptions } from './settle.ts';
import { findLateConfirmations, warnOfLogDate } from './timing.ts';

interface ProposeOptions
  extends ClusterOptions, CouncilOptions, YesOption, TermOptions, Omit<ChangeOptions, 'admit'> {
  readonly admit?: readonly string[];
  readonly replaceKey?: readonly string[];
  readonly track?: string;
}

interface OperatorSession {
  readonly url: string;
  readonly at: ClusterClient;
  readonly log: DecisionLog;
  readonly operator: Operator;
  readonly identity: Identity;
}

async function withOperator(
  where: ClusterOptions,
  act: (session: OperatorSession) => Promise<void>,
): Promise<number> {
  const at = new ClusterClient(where);
  const { url, log } = await at.read(new LiveIds([]));
  const identity = readIdentity(keyFolder(where, log.genesis.cluster));
  const caller = await Caller.open(url, identity, log.ids);
  try {
    await act({ at, url, log, identity, operator: new Operator(caller, log) });
    return 0;
  } finally {
    caller.close();
  }
}

export function propose(title: string, options: ProposeOptions): Promise<number> {
  const bytes = Buffer.byteLength(title);
  if (title.trim() === '' || bytes > MAX_TITLE_BYTES)
    throw new UsageError(
      `the title must have 1 to ${MAX_TITLE_BYTES} bytes; add details with watershed discuss`,
    );
  checkScope(options, options.scope === 'council');
  const applications = options.admit?.map((file) => readApplication(file, options.scope)) ?? [];
  return withOperator(options, async ({ at, url, log, identity, operator }) => {
    const { chain } = operator;
    const modelVersion = (
      await Promise.all((options.modelVersion ?? []).map((one) => withHashes(one, url, at.reader)))
    ).flat();
    const removeNode = await findNodesToRemove({ at, url, log, identity }, options.removeNode ?? []);
    const readmitNode = findNodesToReadmit(log, options.readmitNode ?? []);
    const admit = await withValidators(at, log, applications);
    const given = readChanges({ ...options, modelVersion, removeNode, readmitNode, admit }, log);
    const release = options.release?.replace(/^[^=]*$/, `$&=${log.genesis.region.split('/')[0]}`);
    const releases = release === undefined ? [] : await withHashes(release, url, at.reader, '--release');
    const replaced = withKeyReplacements(given, options.replaceKey ?? [], log);
    const isUrgent = removeNode.length > 0 && chain.rules.tracks.some((one) => one.name === EMERGENCY_TRACK);
    const wanted = options.track ?? (isUrgent ? EMERGENCY_TRACK : undefined);
    const marked = withCouncilChanges(replaced, options, releases, log, identity).map((change) =>
      markRepeatedRemoval(change, chain.rules),
    );
    const changes = withTerms(log, marked, wanted, options);
    if (changes.length === 0 && options.removeNode !== undefined) return printLine('No proposal was made.');
    if (changes.length === 0)
      throw new UsageError(
        'the proposal changes nothing; watershed propose --help lists the possible changes',
      );
    const contradiction = findContradiction(log, changes);
    if (contradiction !== null)
      throw new UsageError(escapeControls(`the proposal contradicts itself: ${contradiction}`));
    const known = log.proposals.find(
      ([, one]) =>
        isSameText(one.title, title) &&
        one.track === (wanted ?? one.track) &&
        isDeepStrictEqual(one.changes, changes),
    );
    if (known === undefined) await checkOperatorChanges(at, log, changes);
    await checkAuditChanges({ at, url, log, identity }, changes);
    await checkRemovals({ at, url, log, identity }, changes, options);
    if (known === undefined) await confirmRemovals({ at, url, log, identity }, changes, 'propose', options);
    const { name, proposal } =
      known === undefined
        ? await operator.propose(title, changes, wanted)
        : { name: known[0], proposal: known[1] };
    const { opensWallUs, closesWallUs } = scheduleOf(chain, name, proposal, trackOf(chain, proposal)!);
    const short = log.shortNameOf(name);
    printLine(`${short}  ${escapeControls(title)}`);
    for (const line of [...describeChanges(log, proposal), ...describeReviewers(log, chain, proposal)])
      printLine(`  ${line}`);
    for (const track of changedTracks(chain, changes)) {
      printLine(`  new rule for ${track.name}: ${describeVotesNeeded(track, chain.electorate.length)}`);
      for (const warning of findShareWarnings(track)) printError(`warning: ${warning}`);
    }
    for (const { name: applicant, subject } of admissionsIn(given))
      printLine(`  key of ${escapeControls(applicant)}: ${fingerprintOf(log.ids.idOf(subject!))}`);
    const { lastsUs, probationUs } = trackOf(chain, proposal)!;
    if (changes.some(isReplacementKey))
      printLine(
        `After the vote, the new key's owner must run \`watershed appoint NODE\`.${probationUs === 0 ? '' : ` The key votes after a probation of ${describeDuration(probationUs)}.`}`,
      );
    if (removeNode.length > 0 && lastsUs !== NEVER_US && !changes.some(({ isLasting }) => isLasting))
      printLine(
        `The removal lapses after ${describeDuration(lastsUs)}, unless \`watershed propose --confirm\` makes it permanent.`,
      );
    if (known !== undefined) printLine('This has already been proposed, so no second proposal was made.');
    const scope = scopeFlagOf(log);
    const voting = `until ${formatTime(closesWallUs, log.wallUs)}: watershed vote ${short} yes${scope}`;
    if (opensWallUs === closesWallUs) printLine(`This needs no vote; see watershed decisions${scope}`);
    else if (log.wallUs < opensWallUs)
      printLine(
        `Discussion lasts until ${formatTime(opensWallUs, log.wallUs)}. Voting is then open ${voting}`,
      );
    else printLine(`Voting is open ${voting}`);
    const warnings = [
      ...describeConsequences(log, changes, probationUs),
      ...findLateConfirmations(log, name, proposal),
      ...findUnknownLogs(changes, chain),
      ...findCouncilWarnings(changes),
      ...(await findUnknownNames(changes, at, log.genesis.cluster)),
    ];
    for (const warning of warnings) printError(escapeControls(warning));
    warnOfLogDate(log);
    if (!log.isCouncil) await warnOfDemotions({ at, url, log, identity }, changes);
    warnOfMissingPeerings(log, changes);
    await warnOfStoppedModels(at, log, changes);
  });
}

function scopeFlagOf({ isCouncil }: DecisionLog): string {
  return isCouncil ? ' --scope council' : '';
}

/** Expands `my/model-v1@2=off` to one entry per version with that number, each identified by its hash. */
async function withHashes(
  text: string,
  url: string,
  reader: Identity | null,
  flag = '--model-version',
): Promise<string[]> {
  const [, name, version, value] = /^(.+)@(\d+)(=.*)$/.exec(text) ?? [];
  if (/@(sha256:[0-9a-f]{64}|local)=/.test(text)) return [text];
  if (name === undefined)
    throw new UsageError(
      `${flag} ${text}: name one version, e.g. ${flag === '--release' ? 'my/model-v1@2 or my/model-v1@local' : 'my/model-v1@2=off or my/model-v1@local=on'}`,
    );
  const model = (await listModelsAt(url, reader)).find((one) => one.name === name);
  const found = model?.versions.filter((one) => String(one.version) === version) ?? [];
  if (found.length === 0) throw new UsageError(`this node knows no version ${version} of ${name}`);
  return found.map(({ id }) => `${name}@sha256:${id}${value}`);
}

const CHOICES: Readonly<Record<string, number[]>> = { yes: [YES], no: [NO], abstain: [] };

export function vote(
  word: string,
  typed: string,
  where: ClusterOptions & YesOption & LoseDataOption,
): Promise<number> {
  const choice = typed.toLowerCase();
  const chosen = Object.entries(CHOICES).find(([name]) => name === choice)?.[1];
  if (chosen === undefined) throw new UsageError(`${typed}: expected yes, no or abstain`);
  return withOperator(where, async ({ at, url, log, identity, operator }) => {
    const { chain } = operator;
    const [name, proposal] = findProposal(log, word);
    const track = trackOf(chain, proposal);
    if (track === undefined)
      throw new CallFailed("this proposal's voting track was removed, so it cannot be decided");
    const { opensWallUs, closesWallUs } = scheduleOf(chain, name, proposal, track);
    if (track.ballotUs === 0) throw new CallFailed('this is a declaration, which is recorded without a vote');
    if (log.wallUs < opensWallUs)
      throw new CallFailed(
        `the proposal is under discussion; voting opens at ${formatTime(opensWallUs, log.wallUs)}`,
      );
    const seat = chain.rules.seats.find((one) => one.operator === operator.peer)!;
    if (seat.votesFromWallUs === NEVER_US)
      throw new CallFailed(
        'your validator now belongs to another operator; choose a new one with watershed appoint',
      );
    if (!chain.electorate.includes(seat))
      throw new CallFailed(
        `as a new operator, you cannot vote until the cluster has made a decision after ${formatTime(seat.votesFromWallUs, log.wallUs)}`,
      );
    const cast = [...log.archive!.open.values()].find(
      ({ ballot }) => ballot?.proposal === name && ballot.operator === operator.peer,
    )?.ballot;
    if (cast && cast.choice.join() !== chosen.join())
      throw new CallFailed('you have already voted differently; a second vote would invalidate both');
    if (choice === 'yes') await checkAuditChanges({ at, url, log, identity }, proposal.changes);
    if (choice === 'yes')
      await checkRemovals({ at, url, log, identity }, proposal.changes, {
        loseData: where.loseData === true || Boolean(cast),
      });
    if (choice === 'yes' && !log.isCouncil)
      await warnOfDemotions({ at, url, log, identity }, proposal.changes);
    if (choice === 'yes' && !cast)
      await confirmRemovals({ at, url, log, identity }, proposal.changes, 'vote for', where);
    const isNew = await operator.vote(name, chosen);
    printLine(`${log.shortNameOf(name)}  ${escapeControls(proposal.title)}: ${choice}`);
    warnOfMissingPeerings(log, proposal.changes);
    if (!votersOn(log.ids, chain, proposal).includes(operator.peer))
      printLine(
        'You are not a reviewer of this model. Your vote counts only if a change of seats makes you one.',
      );
    if (!isNew) printLine('You had already cast this vote. It counts once.');
    else if (log.wallUs >= closesWallUs)
      printLine(
        `Voting ended at ${formatTime(closesWallUs, log.wallUs)}. Your vote counts only if counting has not started.`,
      );
    for (const warning of findLateConfirmations(log, name, proposal)) printError(escapeControls(warning));
    warnOfLogDate(log);
    await warnIfStalled({ at, url, log, identity }, 'your vote cannot be counted');
    if (admissionsIn(proposal.changes).length > 0) printStepsAfterVoteToAdmit();
  });
}

export function discuss(word: string, text: string, where: ClusterOptions): Promise<number> {
  const bytes = Buffer.byteLength(text);
  if (bytes > MAX_COMMENT_BYTES)
    throw new UsageError(
      `a comment may have at most ${MAX_COMMENT_BYTES} bytes, but this one has ${bytes}; split it in two`,
    );
  return withOperator(where, async ({ log, operator }) => {
    const decided = findDecision(log, word)?.decision.entry.proposal;
    const [name, { title }] = decided
      ? [nameOf(log.ids, 'proposal', decided), decided]
      : findProposal(log, word);
    const isKnown = openDocumentsOf(log.archive!, 'comment').some(
      (one) => one.proposal === name && one.operator === operator.peer && isSameText(one.text, text),
    );
    if (isKnown) return printLine(`You have already made this comment on “${escapeControls(title)}”.`);
    await operator.comment(name, text);
    printLine(
      `Comment added to “${escapeControls(title)}”. Operators can read it with watershed decisions${scopeFlagOf(log)}`,
    );
  });
}

export function delegate(word: string, where: ClusterOptions): Promise<number> {
  return withOperator(where, async ({ log, operator }) => {
    const to = word === 'nobody' ? null : findOperator(log, word);
    if (to === operator.peer)
      throw new UsageError(
        'you cannot delegate to yourself; to end a delegation, use watershed delegate nobody',
      );
    if (to !== null && !log.authority.operators.includes(to))
      throw new UsageError(`${word} is no longer an operator`);
    const { chain } = operator;
    const isKnown = (currentDelegates(log, chain).get(operator.peer) ?? null) === to;
    const notes = to === null ? [] : checkDelegation(log, chain, operator.peer, to);
    // Sign even a delegation that seems to be in force, because this node may have missed a newer one.
    await operator.delegate(to);
    if (to === null) printLine(isKnown ? 'You already have no delegate.' : 'Your delegation has ended.');
    else
      printLine(
        `${escapeControls(log.callOperator(to))} ${isKnown ? 'already ' : ''}votes for you whenever you do not vote.`,
      );
    for (const note of notes) printLine(note);
  });
}

export function settle(word: string, options: ClusterOptions & SettleOptions): Promise<number> {
  return withOperator(options, (session) => settleFork(session, session.operator, word, options));
}

export function appoint(node: string, options: ClusterOptions & RecoverOptions): Promise<number> {
  if (options.with !== undefined && !options.recover) throw new UsageError('--with requires --recover');
  if (options.recover && options.scope === 'council')
    throw new UsageError(
      "a council's log cannot be continued; restore its validators from their backups, or found a new council",
    );
  return withOperator(options, async (session) => {
    const { log, operator } = session;
    if (options.recover) return continueLog(session, operator, node, options);
    const card = await findAppointee(session, node);
    const { chain } = operator;
    checkAppointee(log, operator.peer, card);
    // In a council, a repeated appointment adds a log entry, which ends a new validator's recovery without a vote.
    if (!log.isCouncil && operator.hasAppointed(card)) {
      printLine(`You have already appointed ${escapeControls(card.name)}.`);
    } else {
      await checkStoppedAppointee(session, chain, card);
      await operator.appoint(card);
      printLine(
        `${escapeControls(card.name)} becomes your validator once the other validators have recorded the change.`,
      );
    }
    await warnIfStalled(session, 'no appointment can be recorded');
  });
}
