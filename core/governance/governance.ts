/**
 * Governance (R8.2). Operators vote on proposals, and their validators agree on the results in a replicated
 * decision log (chain). A cluster, a region and a council each have their own log.
 *
 * - documents/ defines the signed documents, with their tracks and changes.
 * - voting/ counts ballots, delegations and elections.
 * - rules/ derives the rules and the node configuration in force, and councils/ adds decisions above the cluster level.
 * - consensus/ orders the results with Tendermint, which validator.ts runs on a node.
 * - log/ validates and stores documents, and verifies and applies each entry. gossip.ts spreads them.
 * - catch-up.ts brings the log to nodes that are not members.
 * - log/continuation.ts lets operators replace lost validators, and log-health.ts reports forks and conflicts.
 */
import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { list, record, type Of } from '../kernel/shape.ts';
import { NEVER_US } from '../kernel/time.ts';
import type { Feature } from '../feature/feature.ts';
import { expelRemoved } from '../membership/expiry.ts';
import { kindOf } from '../schema/kinds.ts';
import { CONTROL, REPLICATION } from '../schema/message-classes.ts';
import { documentsIn, nameOfDocument, addDocument } from './log/archive.ts';
import { extendChain, findCharterError } from './log/chain.ts';
import { beginHeight, resumeHeight } from './consensus/consensus.ts';
import { acceptsComments } from './log/validation.ts';
import { dropObsolete } from './log/decisions.ts';
import { CLUSTER, type Charter, type GovernanceDocument } from './documents/documents.ts';
import { findFollowedLogs, followedLogsOf } from './councils/following.ts';
import {
  createGovernance,
  archiveContextOf,
  governanceRecordOf,
  governanceRecordShape,
  queueGossip,
  logKeyOf,
  ingestDocument,
  isSelfRemoved,
  scopesShape,
  type Governance,
  type GovernanceStep,
  type GovernanceRecord,
  type Scopes,
} from './state.ts';
import { findDivergences, findGuidance } from './councils/guidance.ts';
import { configure, findActiveEffects } from './rules/effects.ts';
import { governanceHoldings } from './handover.ts';
import { noteDivergences, noteSettings } from './notes.ts';
import { declareReadiness } from './readiness.ts';
import { isOfCluster, isOfCouncil, isOfRegion, type JoinTarget } from './rules/scopes.ts';
import { isElectionProven } from './councils/seating.ts';
import {
  onGovernanceSync,
  GOVERNANCE_SYNC,
  GOVERNANCE_GOSSIP,
  governanceSyncShape,
  emptySyncFor,
  MAX_PER_MESSAGE,
  gossipDocuments,
  documentBatchShape,
  type GovernanceSync,
  type DocumentBatch,
} from './gossip.ts';
import { onConsensusStored, onSigned, runValidator, WRITE_FAILED } from './validator.ts';
import { revalidateAttestations } from '../directory/revalidation.ts';
import { because, type Reason } from '../wording/reason.ts';
import { reasonShape } from '../wording/reason-shape.ts';
import { reportSeat } from './seat-reports.ts';
import { isNonMember } from '../membership/members.ts';
import {
  clusterLogLength,
  GOVERNANCE_PAGE,
  GOVERNANCE_QUERY,
  isLogOffer,
  MAX_PAGE,
  offerLog,
  pageShape,
  queryShape,
  requestLog,
  type GovernanceQuery,
  type Page,
} from './catch-up.ts';

/** Anyone may submit signed documents. Each rejected document gets an error. */
export const GOVERNANCE_SUBMIT = kindOf('REQUEST', 10);
export const GOVERNANCE_SUBMITTED = kindOf('RESPONSE', 8);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [GOVERNANCE_SUBMIT]: DocumentBatch;
    [GOVERNANCE_SUBMITTED]: GovernanceSubmitted;
  }
}

const submittedShape = record({ faults: list(reasonShape(256), MAX_PER_MESSAGE) });
export type GovernanceSubmitted = Readonly<Of<typeof submittedShape>>;
declare module '../feature/node.ts' {
  interface FeatureStates {
    governance: Scopes;
  }
}

export const governance: Feature<Scopes, GovernanceRecord> = {
  name: 'governance',
  state: scopesShape,
  disk: governanceRecordShape,
  messages: [
    {
      kind: GOVERNANCE_SUBMIT,
      operation: 'governance',
      direction: 'operator → node',
      section: 'R8.2-2',
      body: documentBatchShape,
      class: CONTROL,
      costUs: 200,
      sentBy: 'anybody',
      on: (step, { documents }: DocumentBatch, envelope) => {
        const errors = documents.map((document) => routeDocument(step, document) ?? '');
        step.reply(envelope, GOVERNANCE_SUBMITTED, { faults: errors });
        runDueWork(step);
      },
    },
    {
      kind: GOVERNANCE_SUBMITTED,
      operation: 'governance',
      direction: 'node → operator',
      section: 'R8.2-2',
      body: submittedShape,
      class: CONTROL,
      costUs: 10,
    },
    {
      kind: GOVERNANCE_QUERY,
      operation: 'governance',
      direction: 'anybody → node',
      section: 'R8.2-2',
      body: queryShape,
      class: CONTROL,
      costUs: 50,
      sentBy: 'anybody',
      on: (step, asked: GovernanceQuery, envelope) =>
        step.reply(envelope, GOVERNANCE_PAGE, pageFrom(step, asked)),
    },
    {
      kind: GOVERNANCE_PAGE,
      operation: 'decisions',
      direction: 'node → anybody',
      section: 'R8.2-2',
      body: pageShape,
      class: CONTROL,
      costUs: 10,
      sentBy: 'anybody',
      allowsStrangers: true,
      on: (step, page: Page, { from }) => {
        const isNew = page.documents.map((document) => routeDocument(step, document)).includes(null);
        runDueWork(step);
        const hasMore = isLogOffer(page) ? page.next! > clusterLogLength(step) : isNew && page.next !== null;
        if (hasMore) requestLog(step, from);
      },
    },
    {
      kind: GOVERNANCE_GOSSIP,
      operation: 'governance',
      direction: 'member → member',
      section: 'R8.2-5',
      body: documentBatchShape,
      class: REPLICATION,
      costUs: 300,
      sentBy: 'bridges',
      on: (step, { documents }: DocumentBatch) => {
        for (const document of documents) routeDocument(step, document);
        runDueWork(step);
      },
    },
    {
      kind: GOVERNANCE_SYNC,
      operation: 'governance-held',
      direction: 'member → member',
      section: 'R8.2-5',
      body: governanceSyncShape,
      class: REPLICATION,
      costUs: 100,
      sentBy: 'bridges',
      on: (step, held: GovernanceSync, { from }) => {
        const state = findChain(step, held.chain);
        if (state !== null) onGovernanceSync(step, state, from, held);
        else if (held.entries > 0 && isWanted(step, held.chain, from))
          step.send(GOVERNANCE_SYNC, from, emptySyncFor(held));
      },
    },
  ],
  onRestored: restore,
  onUnknownOperators: requestLog,
  onCertificateRejected: offerLog,
  onReady: resume,
  holdings: governanceHoldings,
  onWake: runDueWork,
  nextWakeUs(state) {
    let nextUs = NEVER_US;
    for (const { nextPassUs, nextRoundUs, nextLookUs } of followedLogsOf(state))
      nextUs = Math.min(nextUs, nextPassUs, nextRoundUs, nextLookUs);
    return nextUs;
  },
  onKept(step, n, isKept) {
    for (const state of knownTo(step)) onConsensusStored(state, n, isKept, step.now.monoUs);
    runDueWork(step);
  },
  onSigned(step, n, signature) {
    for (const state of knownTo(step)) onSigned(step, state, n, signature);
    runDueWork(step);
  },
  configure(state, config) {
    const guidance = findGuidance(state, config.genesis.region);
    const charter = state.scopes.get(CLUSTER)?.archive.charter;
    return guidance === null ? {} : configure(guidance, config, charter!.wallUs);
  },
};

/** Returns every log that the node has ever followed, in a deterministic order. */
function knownTo({ state }: GovernanceStep): Governance[] {
  const scopes = state?.scopes ?? new Map<string, Governance>();
  return [...scopes.keys()].sort((left, right) => (left < right ? -1 : 1)).map((key) => scopes.get(key)!);
}

function allOf({ state }: GovernanceStep): readonly Governance[] {
  return state === null ? [] : followedLogsOf(state);
}

function findChain(step: GovernanceStep, id: string): Governance | null {
  return allOf(step).find(({ archive }) => archive.chain.id === id) ?? null;
}

/** Returns true if the node should fetch an unknown log: a followed log, or its cluster's if no foreign bridge offers it. */
function isWanted({ state, node }: GovernanceStep, id: string, from: Peer): boolean {
  if (state?.scopes.has(CLUSTER) === true)
    return findFollowedLogs(state).some(({ charter }) => charter === id);
  return node.bridge?.sessions.sessions.some(({ peer }) => peer === from) !== true;
}

function findLogFor(step: GovernanceStep, document: GovernanceDocument): Governance | null {
  const { proposal, ballot, delegation, appointment, poll, offer, vote, decision, resolution, position } =
    document;
  const { comment, endorsement } = document;
  if (endorsement !== null) return findChain(step, endorsement.entry.chain);
  if (comment !== null)
    return (
      allOf(step).find(({ archive }) => acceptsComments(step.node.pure, archive, comment.proposal)) ?? null
    );
  const about = (ballot ?? poll)?.proposal;
  if (about !== undefined) return allOf(step).find(({ archive }) => archive.open.has(about)) ?? null;
  const one =
    proposal ?? delegation ?? appointment ?? offer ?? vote ?? decision?.entry ?? resolution ?? position;
  return one === undefined || one === null ? null : findChain(step, one.chain);
}

/** Adds a document to its log. Returns the error, or null. */
function routeDocument(step: GovernanceStep, document: GovernanceDocument): Reason | null {
  const { charter } = document;
  if (charter !== null) return addCharter(step, document, charter);
  const known = findLogFor(step, document);
  if (known === null) return because('subject-unknown');
  if (document.proposal !== null && isSelfRemoved(step)) return because('proposal-at-removed-node');
  // Admissions are not part of the log, so they are checked while the signatures are collected.
  const isStranger = (one: Peer): boolean => one !== step.node.self && isNonMember(step.node, one);
  if (document.endorsement?.entry.appointments.some(({ validator }) => isStranger(validator)))
    return because('validator-not-member');
  const proposal = document.decision?.entry.proposal ?? null;
  const isKnownToBeSo = isElectionProven(step.state!, known.archive.chain, proposal);
  return isKnownToBeSo ? ingestDocument(step, known, document) : because('region-decision-missing');
}

function addCharter(step: GovernanceStep, document: GovernanceDocument, charter: Charter): Reason | null {
  const { pure, given } = step.node;
  const id = nameOfDocument(pure, document);
  const known = step.state?.scopes.get(isOfCluster(charter) ? CLUSTER : id);
  if (known !== undefined) return ingestDocument(step, known, document);
  const isJoined = (one: JoinTarget): boolean => one.charter === id && one.scope === charter.scope;
  if (!isOfCluster(charter) && !(step.state !== null && findFollowedLogs(step.state).some(isJoined)))
    return because('scope-not-followed');
  const error = findCharterError(pure, given.genesis, charter);
  if (error !== null) return error;
  const state = createGovernance(step, charter);
  const { epoch, bootCount: boot } = step.node;
  const kept = governanceRecordOf({ document, wallUs: step.now.wallUs, epoch, boot });
  step.keep(`${logKeyOf(state.archive)}/charter`, kept);
  queueGossip(step, state, id);
  return null;
}

/** Restores one record. Keys arrive in order: charter, consensus state, decisions by height, open documents. */
function restore(
  step: GovernanceStep,
  key: string,
  { document, wallUs, consensus, consensusAfter, epoch, boot }: GovernanceRecord,
): void {
  if (document?.charter) Object.assign(createGovernance(step, document.charter), { epoch, sinceBoot: boot });
  const [place, sort] = key.split('/');
  const state = step.state?.scopes.get(place);
  if (state === undefined) return;
  const { archive } = state;
  if (document?.decision && sort === 'decision') {
    // Failed writes can leave a gap, or an entry of a discarded fork.
    if (document.decision.entry.before !== archive.chain.head) return;
    archive.decisions.push(document.decision);
    archive.chain = extendChain(step.node.pure, archive.chain, document.decision);
  } else if (document !== null && !document.charter) {
    addDocument(archive, nameOfDocument(step.node.pure, document), document, wallUs);
  } else if (consensus !== null) {
    state.consensus = consensus;
    state.consensusAfter = consensusAfter;
    state.epoch = epoch;
  }
}

function resume(step: GovernanceStep): void {
  const { node, now } = step;
  if (step.state === null) return;
  for (const state of knownTo(step)) dropObsolete(archiveContextOf(step, state));
  for (const state of knownTo(step)) {
    const { chain } = state.archive;
    state.inForce = findActiveEffects(chain, now.wallUs);
    if (state.consensus === null) continue;
    // A different epoch means that the disk was restored from a backup, so later votes may be forgotten.
    // After a gap in the log, the validator returns to heights whose votes it has overwritten.
    const isOld = state.epoch !== node.epoch || state.consensus.height > chain.height + 1;
    // Store the reset state, so that the next boot also runs recovery.
    if (mark('consensus-reset', isOld)) state.storing = WRITE_FAILED;
    state.consensus = isOld
      ? beginHeight(state.consensus.height, null)
      : resumeHeight(state.consensus, chain.electorate.length);
  }
  // Assigning the state recomputes the node's configuration.
  step.state = { ...step.state };
  // A decision may have begun or ended while the node was reading its disk.
  for (const state of allOf(step)) {
    const { chain } = state.archive;
    if (!isOfRegion(chain.charter))
      noteSettings(step, state, findActiveEffects(chain, now.wallUs - now.monoUs));
  }
  revalidateAttestations(node);
  // The failure detector has started before the decisions took effect, so it may have admitted a removed node to itself.
  expelRemoved(step);
  runDueWork(step);
}

function runDueWork(step: GovernanceStep): void {
  for (const state of allOf(step)) runDueWorkFor(step, state);
  for (const state of allOf(step)) if (isOfCouncil(state.archive.charter)) declareReadiness(step, state);
  for (const state of allOf(step)) if (state.archive.charter.council !== null) reportSeat(step, state);
}

function runDueWorkFor(step: GovernanceStep, state: Governance): void {
  const { now } = step;
  const { chain } = state.archive;
  if (now.monoUs >= state.nextLookUs) state.nextLookUs = runValidator(step, state);
  gossipDocuments(step, state);
  if (now.wallUs >= state.inForce.untilWallUs) {
    const { region } = step.node.given.genesis;
    const before = state.inForce;
    const divergences = findDivergences(step.state!, region);
    state.inForce = findActiveEffects(state.archive.chain, now.wallUs);
    // Assigning the state recomputes the node's configuration and the followed logs.
    step.state = { ...step.state! };
    if (!isOfRegion(chain.charter)) noteSettings(step, state, before);
    noteDivergences(step, divergences, findDivergences(step.state, region));
    if (state.inForce.removedNodes.includes(step.node.self)) {
      // Gossip now, because this node may be the first to learn of its own removal and cannot tell anyone after it
      // leaves.
      state.nextPassUs = Math.min(state.nextPassUs, now.monoUs);
      gossipDocuments(step, state);
    }
    revalidateAttestations(step.node);
    expelRemoved(step);
  }
  if (state.inForce.untilWallUs < NEVER_US)
    state.nextLookUs = Math.min(state.nextLookUs, now.monoUs + state.inForce.untilWallUs - now.wallUs);
}

function pageFrom(step: GovernanceStep, { from, chain }: GovernanceQuery): Page {
  const state = chain === null ? step.state?.scopes.get(CLUSTER) : findChain(step, chain);
  // Fetch one extra document to learn whether there is a next page.
  const some = state ? documentsIn(state.archive, from, MAX_PAGE + 1) : [];
  return { documents: some.slice(0, MAX_PAGE), next: some.length > MAX_PAGE ? from + MAX_PAGE : null };
}
