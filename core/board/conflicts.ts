/** Finds the changes that a batch would undo, because they were made while it waited for signatures. */
import type { Pure } from '../kernel/peers.ts';
import { peeringHash } from '../peering/peering.ts';
import type { PeeringTerms } from '../schema/border-documents.ts';
import { compareVersions } from '../schema/manifest.ts';
import { isRemoved } from '../trust/genesis.ts';
import { because, type Reason } from '../wording/reason.ts';
import type { Board } from './board.ts';
import { relationsOf, type Relation } from './relations.ts';
import type { BatchTerms } from './shapes.ts';
import { memberCardsOf } from './supply.ts';

/** Returns the reason why a waiting batch must be drafted again, or null. */
export function findBatchConflict(board: Board, terms: BatchTerms): Reason | null {
  const [ofPeering = null] = relationsOf(board).flatMap(
    (one) => findPeeringConflict(board, one, terms) ?? [],
  );
  return findRecordConflict(board, terms) ?? ofPeering;
}

function findRecordConflict(board: Board, { record }: BatchTerms): Reason | null {
  const { record: current, cards, authority } = board;
  if (record === null || current === null || compareVersions(record.version, current.version) < 0)
    return null;
  const dropped = memberCardsOf(board).find(({ node, address, roles }) => {
    const [isListed, stays] = [current, record].map(({ bridges }) =>
      bridges.some((one) => one.peer === node && one.address === address),
    );
    return roles.includes('bridge') && isListed && !stays;
  });
  if (dropped !== undefined) return because('drops-bridge', dropped.name);
  const restored = record.bridges
    .filter(({ peer }) => current.bridges.every((one) => one.peer !== peer))
    .flatMap(({ peer }) => cards.get(peer) ?? [])
    .find(({ node, hasLeft }) => hasLeft || isRemoved(authority, node));
  return restored === undefined ? null : because('restores-bridge', restored.name);
}

function findPeeringConflict({ ids, complete }: Board, relation: Relation, terms: BatchTerms): Reason | null {
  const { name, genesis, peering, revocation, ownOffers, partner } = relation;
  const [ours, theirs] = [ownOffers, partner.offers].map((offers) =>
    offers.map((one) => peeringHash(ids, one.terms)),
  );
  const isEnding = ({ admissions, revocations }: BatchTerms): boolean =>
    admissions.length === 0 && revocations.some((hash) => ours.includes(hash) || theirs.includes(hash));
  if (isEnding(terms) && relation.isPeered && !terms.revocations.includes(peeringHash(ids, peering!)))
    return because('misses-peering', name);
  const offer = terms.peerings.find(
    (one) => [one.left.genesis, one.right.genesis].includes(genesis) && !ours.includes(peeringHash(ids, one)),
  );
  if (offer === undefined) return null;
  const isRenewal = terms.admissions.length > 0;
  const hasEnded = isRenewal
    ? revocation !== null
    : complete.some((one) => one.terms.fromWallUs > terms.fromWallUs && isEnding(one.terms));
  if (hasEnded) return because('restores-peering', name);
  const latest = relation.open?.terms ?? peering;
  const isReplaced = isRenewal && latest !== null && essenceOf(latest, ids) !== essenceOf(offer, ids);
  return isReplaced ? because('restores-terms', name) : null;
}

/** Returns a comparison key for a peering that ignores its version and start time. */
export function essenceOf(terms: PeeringTerms, ids: Pure): string {
  const untilWallUs = terms.untilWallUs - terms.fromWallUs;
  return peeringHash(ids, { ...terms, version: 0, fromWallUs: 0, untilWallUs });
}
