/** `cluster sign --approve charter`: finds the waiting charter, or drafts one. */
import { isDeepStrictEqual } from 'node:util';
import type { AgendaItem } from '../../core/board/agenda.ts';
import { ClusterError, type Card } from '../../core/board/shapes.ts';
import { memberCardsOf, nodeNamesOf } from '../../core/board/supply.ts';
import { findNode } from '../../live/base/node-names.ts';
import { draftCharter, tracksWith } from '../../live/client/charter-draft.ts';
import { UsageError } from '../terminal/usage.ts';
import type { BoardView, Call, DraftItem } from './board-access.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface CharterChoices {
  readonly ballot?: number;
  readonly rule?: readonly string[];
  readonly validator?: readonly string[];
}

/** Returns the nodes that can be validators: the members, and the applicants that the given items admit. */
export function listCandidates({ board }: BoardView, approved: readonly AgendaItem[]): Card[] {
  const subjects = approved.flatMap(({ terms }) => terms.admissions.map(({ subject }) => subject));
  const cards = [...memberCardsOf(board), ...subjects.flatMap((subject) => board.cards.get(subject) ?? [])];
  return [...new Set(cards)];
}

/**
 * Returns the charter that the options describe. A waiting charter is chosen only if it has exactly these rules and
 * validators, so that the word `charter` never signs terms that the operator has not asked for.
 */
export async function chooseCharter(
  view: BoardView,
  candidates: readonly Card[],
  choices: CharterChoices,
  call: Call | null,
): Promise<DraftItem> {
  const { log } = view;
  const { cluster, operators } = log.genesis;
  if (log.archive !== null)
    throw new ClusterError(
      `${cluster} already has a charter; to change its rules, use watershed propose --rule`,
    );
  const { ballot, rule, validator } = choices;
  const tracks = tracksWith(ballot, rule ?? []);
  const validators = chooseValidators(view, candidates, validator);
  const waiting = view.drafts.filter(
    ({ terms, fault: error }) => terms.charter?.council === null && error === '',
  );
  const same = waiting.find(
    ({ terms: { charter, draftedWallUs } }) =>
      charter!.wallUs === draftedWallUs &&
      isDeepStrictEqual(charter!.tracks, tracks) &&
      charter!.validators.every(({ validator: validatorNode }, i) =>
        validator === undefined
          ? validators.some(({ node }) => node === validatorNode)
          : validators[i]?.node === validatorNode,
      ),
  );
  if (same !== undefined) return same;
  if (waiting.length > 0 && [ballot, rule, validator].every((one) => one === undefined))
    throw new ClusterError(
      `the waiting charter has other rules or validators than the default; read it with \`watershed cluster sign\`, and sign it with --approve ${waiting[0]!.code}`,
    );
  if (validators.length !== operators.length)
    throw new UsageError(
      `a charter needs a separate validator node for each of the ${counted(operators.length, 'operator')}, but got ${validators.length}; ${validator === undefined ? 'admit more nodes first, or in the same command' : 'repeat --validator once per operator'}`,
    );
  const boots = await fetchBoots(
    view,
    validators.map(({ node }) => node),
    call,
  );
  const seats = validators.map(({ node }, i) => ({ validator: node, boot: boots[i]! }));
  const terms = draftCharter(log, seats, tracks);
  return view.draftItemOf({ terms, endorsements: [] });
}

/** Returns the boot number of each validator. */
export async function fetchBoots(
  { board }: BoardView,
  validators: readonly Peer[],
  call: Call | null,
): Promise<number[]> {
  const answer = await call?.('', {
    batches: [],
    validators: validators.map((node) => board.ids.idOf(node)),
  });
  const boots = answer?.['boots'];
  if (!Array.isArray(boots))
    throw new ClusterError('drafting a charter needs a running node; start it first');
  return boots.map(Number);
}

export function chooseValidators(
  { board }: BoardView,
  candidates: readonly Card[],
  names?: readonly string[],
): Card[] {
  if (names === undefined) return candidates.slice(0, board.authority.operators.length);
  const known = candidates.map((card) => ({ ...card, id: board.ids.idOf(card.node) }));
  const uniqueNames = nodeNamesOf(board);
  const cards = names.map((name) => {
    // `node status` prints names with their cluster.
    const qualified = known.find(
      ({ node }) => name === `${board.authority.cluster}/${uniqueNames.get(node)}`,
    );
    const found = qualified ?? findNode(known, name);
    if (typeof found === 'string') throw new UsageError(`--validator: ${found}`);
    return found;
  });
  return [...new Set(cards)];
}
