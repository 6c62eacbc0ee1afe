import type { Peer } from '../../kernel/peers.ts';
import { openInOrder, openOf } from '../documents/archive.ts';
import { hearAnswer } from './consensus.ts';
import { MAX_IN_SIGHT, type Position } from '../documents/documents.ts';
import { sign, type Governance, type GovernanceStep } from '../state.ts';

/**
 * What a teller that may have forgotten something asks, and what the others answer, are documents: all pass them on, and nobody can change
 * them. Tellers of a region or of a council lie in different clusters, and no message goes from one to the other.
 */

/** Asks all other tellers where they are. */
export function askOthers(step: GovernanceStep, state: Governance, operator: Peer): void {
  const isAsking = [...state.signing.values()].some(({ position }) => position?.isQuestion === true);
  if (!isAsking) sign(step, state, { position: newPosition(step, state, operator, true) });
}

/** Answers what is new, and hears what others have answered. */
export function comparePositions(step: GovernanceStep, state: Governance, operator: Peer): void {
  answer(step, state, operator);
  const { open, chain } = state.archive;
  if (state.closing?.height !== chain.height + 1) return;
  for (const position of openOf(state.archive, 'position')) {
    const { isQuestion, operator: other, round, has, heard } = position;
    const isToThis = heard.some((one) => one.operator === operator && one.boot === step.node.bootCount);
    const isKnown = state.closing.answers.some((one) => one.operator === other && one.round === round);
    // It counts when all that the other has is here, too.
    if (!isQuestion && isToThis && !isKnown && has.every((name) => open.has(name)))
      state.closing = hearAnswer(state.closing, other, round);
  }
}

function answer(step: GovernanceStep, state: Governance, operator: Peer): void {
  // Where it is has to be on its disk before it is told: whoever asks relies on it.
  if (state.storing !== null) return;
  const questions = openOf(state.archive, 'position').filter(
    (one) => one.isQuestion && one.operator !== operator,
  );
  const { heard } = ownPositions(state, operator, false).at(-1) ?? { heard: [] };
  const isHeard = ({ operator: by, version }: Position): boolean =>
    heard.some((one) => one.operator === by && one.version === version);
  if (questions.every(isHeard)) return;
  const { archive, closing } = state;
  const position = newPosition(step, state, operator, false);
  const inSight = openInOrder(archive).filter(([, { offer, vote }]) => offer !== null || vote !== null);
  sign(step, state, {
    position: {
      ...position,
      round: closing?.height === position.height ? closing.round : 0,
      has: inSight.slice(0, MAX_IN_SIGHT).map(([name]) => name),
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
  // Wall clocks may step back.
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

/** Those that are being signed are the last. */
function ownPositions({ archive, signing }: Governance, operator: Peer, isQuestion: boolean): Position[] {
  const signed = [...signing.values()].flatMap(({ position }) => position ?? []);
  return [...openOf(archive, 'position'), ...signed]
    .filter((one) => one.operator === operator && one.isQuestion === isQuestion)
    .sort((left, right) => left.version - right.version);
}
