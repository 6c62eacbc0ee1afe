/** `cluster sign --approve charter --scope council`: drafts and describes the charter of a council of peered clusters. */
import { isDeepStrictEqual } from 'node:util';
import { relationsOf } from '../../core/board/relations.ts';
import { authorityOf } from '../../core/board/reports.ts';
import { ClusterError, fingerprintOf } from '../../core/board/shapes.ts';
import { displayNamesOf, memberCardsOf } from '../../core/board/supply.ts';
import type { Charter } from '../../core/governance/documents/documents.ts';
import { CHANGES } from '../../core/governance/documents/changes.ts';
import {
  APPOINTED_TRACKS,
  DEFAULT_IMPLEMENTATIONS,
  DEFAULT_REVIEWERS,
  findCouncilError,
} from '../../core/governance/rules/appointed-council.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { explain } from '../../core/wording/reason.ts';
import { idOfKeyText } from '../../live/base/key-text.ts';
import { tracksWith } from '../../live/client/charter-draft.ts';
import { findMissingPeerings } from '../../live/client/governance-warnings.ts';
import { splitRemedy } from '../governance/warning-text.ts';
import { describeCouncilTerms } from '../governance/council-text.ts';
import { councilVoterOf, describeTrack } from '../governance/format.ts';
import { UsageError } from '../terminal/usage.ts';
import type { BoardView, Call, DraftItem } from './board-access.ts';
import { chooseValidators, fetchBoots, type CharterChoices } from './charter.ts';

export interface CouncilChoices extends CharterChoices {
  readonly scope?: string;
  readonly name?: string;
  readonly seat?: readonly string[];
  readonly reviewers?: number;
  readonly implementations?: number;
}

interface FoundingSeat {
  readonly cluster: string;
  readonly operator: Peer;
  readonly validator: Peer;
}

/** Drafts a charter in which `self` holds this cluster's seat. Repeating the command returns the same draft. */
export async function draftCouncil(
  view: BoardView,
  self: Peer,
  choices: CouncilChoices,
  call: Call | null,
): Promise<DraftItem> {
  const {
    name,
    seat,
    ballot,
    rule = [],
    reviewers = DEFAULT_REVIEWERS,
    implementations = DEFAULT_IMPLEMENTATIONS,
  } = choices;
  if (name === undefined || seat === undefined)
    throw new UsageError(
      "a new council needs --name, and --seat for each other cluster; to sign another cluster's draft, approve the fingerprint that `watershed cluster sign` shows",
    );
  if (seat.length >= MAX_OPERATORS) throw new UsageError(`a council has at most ${MAX_OPERATORS} seats`);
  const others = seat.map((text) => readSeat(view, text));
  const seats = [ownSeat(view, self, choices), ...others];
  const council = { clusters: seats.map(({ cluster }) => cluster), reviewers, implementations };
  const rules = {
    scope: `council ${name}`,
    genesis: '',
    tracks: tracksWith(ballot, rule, APPOINTED_TRACKS),
    council,
  };
  const error = findCouncilError(rules, new Set(seats.map(({ operator }) => operator)).size);
  if (error !== null) throw new UsageError(explain(error));
  const boots = await fetchBoots(
    view,
    seats.map(({ validator }) => validator),
    call,
  );
  const validators = seats.map(({ operator, validator }, i) => ({
    operator,
    validator,
    boot: boots[i]!,
  }));
  const { wallUs } = view.log;
  const charter = { ...rules, wallUs, validators, signatures: [] };
  return (
    view.drafts.find(({ terms }) => isDeepStrictEqual({ ...terms.charter, wallUs }, charter)) ??
    view.draftItemOf({ terms: { draftedWallUs: wallUs, basis: '', charter, entry: null }, endorsements: [] })
  );
}

function ownSeat(view: BoardView, operator: Peer, { validator }: CouncilChoices): FoundingSeat {
  const { board } = view;
  const nodes =
    validator === undefined
      ? board.record!.bridges.slice(0, 1).map(({ peer }) => peer)
      : chooseValidators(view, memberCardsOf(board), validator).map(({ node }) => node);
  if (nodes.length !== 1) throw new UsageError("give --validator once, for this cluster's seat");
  return { cluster: board.authority.cluster, operator, validator: nodes[0]! };
}

/** Reads `CLUSTER` or `CLUSTER=KEY`. The default holder is that cluster's first operator. */
function readSeat(view: BoardView, text: string): FoundingSeat {
  const { board } = view;
  const [cluster = '', key] = text.split(/=(.*)/s);
  if (cluster === board.authority.cluster)
    throw new UsageError(`--seat ${cluster}: your own --key holds this seat; name only the other clusters`);
  const bridge = relationsOf(board).find(({ name, isPeered }) => isPeered && name === cluster)?.record
    .bridges[0];
  if (bridge === undefined)
    throw new ClusterError(
      `--seat ${cluster}: no peering with this cluster is in force; see \`watershed cluster peer\``,
    );
  const operator = operatorsOf(view, cluster).find(
    (one) => key === undefined || board.ids.idOf(one) === idOfKeyText(key.trim()),
  );
  if (operator === undefined)
    throw new UsageError(
      `--seat ${cluster}: expected the line that \`watershed cluster key\` prints for a current operator of ${cluster}`,
    );
  return { cluster, operator, validator: bridge.peer };
}

/** Returns the verified operators of this cluster or a partner, and none for an unknown cluster. */
function operatorsOf({ board }: BoardView, cluster: string): readonly Peer[] {
  if (cluster === board.authority.cluster) return board.authority.operators;
  const report = relationsOf(board).find(({ name }) => name === cluster)?.partner.report;
  return (report && authorityOf(report, board)?.operators) ?? [];
}

export function describeCouncil(view: BoardView, { validators, tracks, council }: Charter): string[] {
  const names = displayNamesOf(view.board);
  const keyOf = (peer: Peer): string => fingerprintOf(view.board.ids.idOf(peer));
  const peered = relationsOf(view.board).flatMap(({ name, isPeered }) => (isPeered ? [name] : []));
  const voted = tracks.filter(({ decides }) =>
    decides.some((what) => !['seat', 'recall'].includes(CHANGES[what]!)),
  );
  return [
    ...validators.flatMap(({ operator, validator }, i) => {
      const cluster = council!.clusters[i]!;
      const line = `${cluster}: key ${keyOf(operator)}, validator ${names.get(validator) ?? keyOf(validator)}`;
      return operatorsOf(view, cluster).includes(operator)
        ? [line]
        : [line, `  warning: this key is not a known operator of ${cluster}; confirm it with that cluster`];
    }),
    describeCouncilTerms(council!),
    ...voted.map(
      (track) =>
        `${track.name} (${track.decides.map((what) => CHANGES[what]).join(', ')}): ${describeTrack(track, `${councilVoterOf(track)}s`)}`,
    ),
    ...findMissingPeerings(view.board.authority.cluster, council!.clusters, peered).flatMap(
      ({ message, remedy }) => [`warning: ${message}`, ...splitRemedy(remedy).map((line) => `  ${line}`)],
    ),
    ...(validators.length > 2
      ? ['the other clusters also need peerings with each other; `cluster sign` checks them there']
      : []),
  ];
}
