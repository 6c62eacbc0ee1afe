import type { Peer } from '../kernel/peers.ts';
import { mark } from '../kernel/marks.ts';
import { sortedOpenDocuments, openDocumentsOf } from './log/archive.ts';
import { addRecoveryAnswer } from './consensus/consensus.ts';
import { MAX_LISTED_VOTES, type Position } from './documents/documents.ts';
import { sign, type Governance, type GovernanceStep } from './state.ts';

/** Recovery messages (positions; see consensus.ts). They are gossiped, as validators may be in different clusters. */

/** Asks all other validators for their round and documents. */
export function requestRecovery(step: GovernanceStep, state: Governance, operator: Peer): void {
  const isAsking = [...state.signing.values()].some(({ position }) => position?.isQuestion === true);
  if (!isAsking) sign(step, state, { position: newPosition(step, state, operator, true) });
}

/** Answers new recovery questions, and processes answers to this validator's own question. */
export function exchangePositions(step: GovernanceStep, state: Governance, operator: Peer): void {
  answer(step, state, operator);
  const { open, chain } = state.archive;
  if (state.consensus?.height !== chain.height + 1) return;
  for (const position of openDocumentsOf(state.archive, 'position')) {
    const { isQuestion, operator: other, round, has, heard: received } = position;
    const isToThis = received.some((one) => one.operator === operator && one.boot === step.node.bootCount);
    const isKnown = state.consensus.answers.some((one) => one.operator === other && one.round === round);
    // An answer counts only once every document that it lists has arrived.
    if (!isQuestion && isToThis && !isKnown && has.every((name) => open.has(name)))
      state.consensus = addRecoveryAnswer(state.consensus, other, round);
  }
}

function answer(step: GovernanceStep, state: Governance, operator: Peer): void {
  // The recovering validator relies on the round in this answer, so that round must be on disk first.
  if (mark('recovery-waits', state.storing !== null)) return;
  const questions = openDocumentsOf(state.archive, 'position').filter(
    (one) => one.isQuestion && one.operator !== operator,
  );
  const { heard: received } = ownPositions(state, operator, false).at(-1) ?? { heard: [] };
  const isReceived = ({ operator: by, version }: Position): boolean =>
    received.some((one) => one.operator === by && one.version === version);
  if (questions.every(isReceived)) return;
  const { archive, consensus } = state;
  const position = newPosition(step, state, operator, false);
  const inSight = sortedOpenDocuments(archive).filter(
    ([, { offer, vote }]) => offer !== null || vote !== null,
  );
  sign(step, state, {
    position: {
      ...position,
      round: consensus?.height === position.height ? consensus.round : 0,
      has: inSight.slice(0, MAX_LISTED_VOTES).map(([name]) => name),
      heard: questions.map(({ operator: by, boot, version }) => ({ operator: by, boot, version })),
    },
  });
}

function newPosition(
  { node, now }: GovernanceStep,
  state: Governance,
  operator: Peer,
  isQuestion: boolean,
): Position {
  const { chain } = state.archive;
  // The version must increase even if the wall clock steps back.
  const before = ownPositions(state, operator, isQuestion).at(-1)?.version ?? 0;
  return {
    chain: chain.id,
    height: chain.height + 1,
    operator,
    isQuestion,
    boot: node.bootCount,
    version: Math.max(before + 1, now.wallUs),
    round: 0,
    has: [],
    heard: [],
    signature: '',
  };
}

/** Returns this validator's positions, oldest first, including those still being signed. */
function ownPositions({ archive, signing }: Governance, operator: Peer, isQuestion: boolean): Position[] {
  const signed = [...signing.values()].flatMap(({ position }) => position ?? []);
  return [...openDocumentsOf(archive, 'position'), ...signed]
    .filter((one) => one.operator === operator && one.isQuestion === isQuestion)
    .sort((left, right) => left.version - right.version);
}
