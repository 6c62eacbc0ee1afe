/** Derives from the board what a node needs: its documents, its seeds, and the names and models of the other nodes. */
import { MAX_ADMITTED, MAX_KNOWN_MODELS, type SuppliedDocuments } from '../documents/documents.ts';
import { HOST_TYPES } from '../economy/api-keys/state.ts';
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Certificate, Seed } from '../schema/admission-documents.ts';
import type { NodeConfig } from '../schema/config.ts';
import { compareVersions } from '../schema/manifest.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { grantsOf } from './batches.ts';
import type { Board } from './board.ts';
import { relationsOf } from './relations.ts';
import type { BoardContents, Card } from './shapes.ts';
import { isStarted } from '../membership/members.ts';
import { isFullySigned } from '../trust/admission.ts';
import { isRemoved, presentSinceWallUs } from '../trust/genesis.ts';

const SEEDS = 3;

export function hasAddress({ address }: Pick<Card, 'address'>): boolean {
  return address.startsWith('https://');
}

/** The cards of the admitted nodes that have not left. */
export function memberCardsOf(board: Board): Card[] {
  return board.members.flatMap(({ card }) => card ?? []);
}

export function isListedBridge({ record }: Board, node: Peer): boolean {
  return record?.bridges.some(({ peer }) => peer === node) === true;
}

/** Returns the certificate with which a node may join now, or null. */
export function validCertificateOf(board: Board, node: Peer | null): Certificate | null {
  const certificate = board.members.find(({ grant }) => grant.subject === node)?.grant.certificate;
  return certificate !== undefined && certificate.untilWallUs > board.wallUs ? certificate : null;
}

/**
 * Returns a node's latest certificate. If operators signed that one at a node which had missed a decision, it may be
 * void, and then the latest valid one takes its place. That one may predate the decision, because the next renewal can be
 * months away, and members accept an earlier certificate while their boards list an admission of the node.
 */
function ownCertificateOf(board: Board, self: Peer): Certificate | null {
  const { ids, authority, wallUs } = board;
  const latest = board.grants.get(self)?.certificate ?? null;
  if (latest === null || isFullySigned(ids, authority, latest)) return latest;
  const valid = board.complete
    .filter(({ terms }) => terms.untilWallUs > wallUs)
    .flatMap(grantsOf)
    .findLast(({ subject, certificate }) => subject === self && isFullySigned(ids, authority, certificate));
  return valid?.certificate ?? latest;
}

/** Returns a text that changes whenever a node needs its documents again. */
export function supplyKeyOf(board: Board, node: Node, hasLeft: boolean): string {
  const { revision, authority, cards } = board;
  const removed = [...cards.keys()].filter((one) => isRemoved(authority, one));
  const sinceWallUs = presentSinceWallUs(authority);
  // The node must expel a member whose recorded admission ends, if former operators signed its later certificate.
  const expired =
    sinceWallUs === 0
      ? []
      : board.members.filter(({ grant }) => grant.certificate.untilWallUs <= board.wallUs);
  return [revision, isStarted(node), hasLeft, sinceWallUs, removed, expired.length].join(' ');
}

export function departedOf({ cards }: BoardContents): Set<Peer> {
  return new Set(cards.filter(({ hasLeft }) => hasLeft).map(({ node }) => node));
}

/** `given` is the node's configuration at boot. Its seeds apply until the node is admitted. */
export function suppliedDocumentsOf(board: Board, given: NodeConfig): SuppliedDocuments {
  const self = given.manifest.id;
  const grant = board.grants.get(self);
  const cards = memberCardsOf(board);
  const relations = relationsOf(board);
  const seeds: Seed[] = cards
    .filter((card) => card.node !== self && hasAddress(card))
    .slice(0, SEEDS)
    .map(({ node, address }) => ({ peer: node, address }));

  // The node's own model entries take precedence, because it reserves memory according to them.
  const models = new Map(given.models.map((model) => [model.name, model]));
  const offered = [...cards, ...relations.filter((one) => one.isPeered).map(({ partner }) => partner.report)];
  for (const model of offered.flatMap((one) => one.models))
    if (!models.has(model.name)) models.set(model.name, model);

  const admittedAs = (types: readonly (typeof HOST_TYPES)[number][]): Peer[] =>
    cards
      .filter(({ roles }) => types.some((type) => roles.includes(type)))
      .map(({ node }) => node)
      .filter((node) => board.grants.get(node)!.certificate.untilWallUs > board.wallUs);

  return {
    admitted: [...board.grants.values()]
      .map(({ subject, certificate: { untilWallUs } }) => ({ subject, untilWallUs }))
      .sort((left, right) => right.untilWallUs - left.untilWallUs)
      .slice(0, MAX_ADMITTED),
    overrides: {
      attestations: grant?.attestations ?? [],
      record: board.record,
      peerings: relations.flatMap(({ peering, revocation }) =>
        peering === null ? [] : [{ peering, revocation }],
      ),
      seeds: grant === undefined ? [...given.seeds] : seeds,
      models: [...models.values()].slice(0, MAX_KNOWN_MODELS),
    },
    certificate: ownCertificateOf(board, self),
    partners: relations.filter(({ peering }) => peering !== null).map(({ record }) => record),
    departed: [...departedOf(board.contents)],
    keyHosts: admittedAs(HOST_TYPES),
    gateways: admittedAs(['gateway']),
    podHosts: admittedAs(['pod-host']),
    formerBridges: formerBridgesOf(board),
    partnerStandings: partnerStandingsOf(board),
  };
}

/** Returns the partners that have changed their operators or demoted a bridge, or null if there are none. */
function partnerStandingsOf({ partners }: Board): SuppliedDocuments['partnerStandings'] {
  const changed = [...partners].flatMap(([genesis, { report, standing }]) => {
    if (standing === null) return [];
    const { operators, demoted } = standing;
    const isAsFounded = operators.join() === report.record.genesis.operators.join() && demoted.length === 0;
    return isAsFounded ? [] : [{ genesis, operators, demoted }];
  });
  return changed.length === 0 ? null : changed;
}

/** Returns the bridges that only earlier records list, each with the time at which it was dropped. A record's date is earlier, by the clock skew. */
function formerBridgesOf({ complete }: Board): SuppliedDocuments['formerBridges'] {
  const records = complete
    .flatMap(({ terms: { record, fromWallUs } }) => (record === null ? [] : [{ ...record, fromWallUs }]))
    .sort((left, right) => compareVersions(left.version, right.version));
  const dropped = new Map<Peer, number>();
  records.forEach(({ bridges, fromWallUs }, i) => {
    for (const { peer } of records[i - 1]?.bridges ?? []) dropped.set(peer, fromWallUs + WALL_SKEW_BOUND_US);
    for (const { peer } of bridges) dropped.delete(peer);
  });
  const former = [...dropped].map(([bridge, untilWallUs]) => ({ bridge, untilWallUs }));
  return former.length === 0 ? null : former.slice(-MAX_ADMITTED);
}

/** Returns each node's name. If an earlier member has the same name, an id prefix is appended. */
export function nodeNamesOf(board: Board): Map<Peer, string> {
  const names = new Map<Peer, string>();
  const taken = new Set<string>();
  for (const { subject, name: admittedAs } of board.grants.values()) {
    const card = board.cards.get(subject);
    const name = card?.name ?? admittedAs;
    const isPlain = !taken.has(name) && card?.hasLeft !== true;
    names.set(subject, isPlain ? name : `${name}-${board.ids.idOf(subject).slice(0, 8)}`);
    if (isPlain) taken.add(name);
  }
  return names;
}

/** Returns names of the form `cluster/node`, for this cluster and its peers. A partner cannot rename this cluster's nodes. */
export function displayNamesOf(board: Board): Map<Peer, string> {
  const names = new Map<Peer, string>();
  for (const { name: cluster, partner } of relationsOf(board).filter((one) => one.isPeered))
    for (const { node, name } of partner.report.names)
      if (!board.cards.has(node)) names.set(node, `${cluster}/${name}`);
  for (const [node, name] of nodeNamesOf(board)) names.set(node, `${board.authority.cluster}/${name}`);
  return names;
}
