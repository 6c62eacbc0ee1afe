/** Combines a cluster's own signatures with those of its partners into peerings. */
import { peeringHash } from '../peering/peering.ts';
import type { ClusterRecord, Peering, PeeringTerms, Revocation } from '../schema/border-documents.ts';
import { offersOf, revocationsOf } from './batches.ts';
import type { Board } from './board.ts';
import { MAX_PEERINGS, memoizeByDocument, type Offer, type Partner } from './shapes.ts';

/** The state of the relation with one partner. */
export interface Relation {
  /** The partner's genesis hash and name. */
  readonly genesis: string;
  readonly name: string;
  readonly partner: Partner;
  /** The partner's record, without the bridges that it has removed. */
  readonly record: ClusterRecord;
  /** The peerings and revocations that this cluster's operators have signed. */
  readonly ownOffers: Offer[];
  readonly ownRevocations: Revocation[];
  /** The newest peering that both sides have signed, and its revocation by either side. */
  readonly peering: Peering | null;
  readonly revocation: Revocation | null;
  /** True if `peering` is neither revoked nor expired. */
  readonly isPeered: boolean;
  /** The newest peering, if only one side has signed it and it can still take effect. */
  readonly open: { readonly terms: PeeringTerms; readonly isOurs: boolean } | null;
}

const termsHash = memoizeByDocument((terms: PeeringTerms, ids: Board['ids']): string =>
  peeringHash(ids, terms),
);

export function relationsOf(board: Board): Relation[] {
  const { ids, complete } = board;
  const offers = complete.flatMap(offersOf).sort((left, right) => left.terms.version - right.terms.version);
  const revocations = complete.flatMap(revocationsOf);
  const hashOf = ({ terms }: Pick<Offer, 'terms'>): string => termsHash(terms, ids);
  return [...board.partners].map(([genesis, partner]): Relation => {
    const ownOffers = offers
      .filter(({ terms }) => terms.left.genesis === genesis || terms.right.genesis === genesis)
      .slice(-MAX_PEERINGS);
    const ours = new Set(ownOffers.map(hashOf));
    const theirs = new Map(partner.offers.map((offer) => [hashOf(offer), offer]));
    const ownRevocations = revocations
      .filter(({ peering }) => ours.has(peering) || theirs.has(peering))
      .slice(-MAX_PEERINGS);
    const revocationOf = (offer: Offer): Revocation | null =>
      [...ownRevocations, ...partner.revocations].find(({ peering }) => peering === hashOf(offer)) ?? null;
    const agreed = ownOffers.findLast((offer) => theirs.has(hashOf(offer)));
    const newest = [...ownOffers, ...partner.offers]
      .filter(({ terms }) => terms.version > (agreed?.terms.version ?? -1))
      .sort((left, right) => left.terms.version - right.terms.version)
      .at(-1);
    const isOpen =
      newest !== undefined && revocationOf(newest) === null && newest.terms.untilWallUs > board.wallUs;
    return {
      genesis,
      name: partner.report.record.genesis.cluster,
      partner,
      record: currentRecordOf(partner),
      ownOffers,
      ownRevocations,
      peering: agreed === undefined ? null : combine(agreed, theirs.get(hashOf(agreed))!, board.genesis),
      revocation: agreed === undefined ? null : revocationOf(agreed),
      isPeered:
        agreed !== undefined && revocationOf(agreed) === null && agreed.terms.untilWallUs > board.wallUs,
      open: isOpen ? { terms: newest.terms, isOurs: ours.has(hashOf(newest)) } : null,
    };
  });
}

interface LostPartner {
  readonly genesis: string;
  readonly cluster: string;
  readonly isPriced: boolean;
}

/** Returns the other side of each signed peering whose partner the board lacks. Operators resubmit those after a restore. */
export function listLostPartners(board: Board): LostPartner[] {
  return board.complete
    .flatMap(({ terms }) => terms.peerings)
    .flatMap(({ left, right, price }) => {
      const { genesis, cluster } = left.genesis === board.genesis ? right : left;
      return board.partners.has(genesis) ? [] : [{ genesis, cluster, isPriced: Boolean(price) }];
    });
}

/** Returns true if a cluster may send its report without an invitation. */
export function knowsCluster(board: Board, genesis: string): boolean {
  return board.partners.has(genesis) || listLostPartners(board).some((lost) => lost.genesis === genesis);
}

export function currentRecordOf({ report: { record }, removed }: Partner): ClusterRecord {
  return { ...record, bridges: record.bridges.filter(({ peer }) => !removed.includes(peer)) };
}

function combine(ours: Offer, theirs: Offer, own: string): Peering {
  const { terms } = ours;
  const [left, right] = terms.left.genesis === own ? [ours, theirs] : [theirs, ours];
  return {
    ...terms,
    left: { ...terms.left, signatures: left.signatures },
    right: { ...terms.right, signatures: right.signatures },
  };
}
