/** Derives a partner's operators and bridges from its newest verified documents, whoever has delivered them. */
import type { VerifiedLog } from '../governance/log/exported-log.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import { clusterRecordHash } from '../peering/cluster-record.ts';
import { peeringHash, revocationHash } from '../peering/peering.ts';
import { appointedAttestors, effectsAt } from '../governance/rules/effects.ts';
import { resolveRulings } from '../rulings/ruling.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import type { ClusterRecord, Revocation } from '../schema/border-documents.ts';
import { compareVersions } from '../schema/manifest.ts';
import type { Attestors } from '../trust/authority.ts';
import { isRemoved } from '../trust/genesis.ts';
import { isPermitted } from '../trust/permissions.ts';
import { countSigners } from '../trust/signatures.ts';
import type { Reader } from './reported-log.ts';
import { MAX_PEERINGS, type Partner, type Standing } from './shapes.ts';

type Bridges = ClusterRecord['bridges'];

/** Returns the longest decision log of a partner that this cluster has verified. */
export function knownLogOf({ report, standing }: Partner): string {
  return standing?.decisions || report.decisions;
}

/** Returns the bridges in a partner's reported record and in any newer one, including removed bridges. */
export function knownBridgesOf({ report, standing }: Partner): Bridges {
  const newer = standing?.record?.bridges ?? [];
  return [...newer, ...report.record.bridges.filter(({ peer }) => newer.every((one) => one.peer !== peer))];
}

/** Returns the bridges that may speak for a partner. Each gets access only once a report lists it. */
export function contactsOf(partner: Partner): Bridges {
  const { removed, standing } = partner;
  return knownBridgesOf(partner).filter(
    ({ peer }) => standing?.contacts.includes(peer) ?? !removed.includes(peer),
  );
}

/** Returns the keys that may rule on a partner's nodes: its operators, and the attestors that its decisions name. */
export function attestorsOf({ archive, authority }: VerifiedLog, wallUs: number): Attestors {
  const effects = effectsAt(archive, wallUs);
  const attestors = [
    ...appointedAttestors(effects, 'permanent'),
    ...appointedAttestors(effects, 'temporary'),
  ];
  return { genesis: authority, attestors };
}

/** Returns true if the current operators have signed a record, and it is newer than another. */
export function supersedes(
  ids: Pure,
  authority: Genesis,
  record: ClusterRecord,
  other: ClusterRecord,
): boolean {
  return (
    compareVersions(record.version, other.version) > 0 &&
    countSigners(ids, authority, clusterRecordHash(ids, record), record.signatures) >= authority.threshold
  );
}

/** Returns a partner's standing, and the bridges of its `reported` record that have lost their access. */
export function judgePartner(
  { ids, wallUs }: Reader,
  reported: ClusterRecord,
  log: VerifiedLog,
  { decisions, record, rulings }: Pick<Standing, 'decisions' | 'record' | 'rulings'>,
): { readonly removed: Peer[]; readonly standing: Standing } {
  const { authority } = log;
  // The signatures are checked again, because former operators could have inflated the version.
  const newer = record !== null && supersedes(ids, authority, record, reported) ? record : null;
  const contacts = (newer ?? reported).bridges
    .map(({ peer }) => peer)
    .filter((peer) => !isRemoved(authority, peer));
  const attestors = attestorsOf(log, wallUs);
  const isDemoted = (bridge: Peer): boolean => {
    const own = rulings.filter(({ subject }) => subject === bridge);
    return !isPermitted(resolveRulings(attestors, bridge, own).ceiling, 'bring-request');
  };
  const listed = reported.bridges.map(({ peer }) => peer);
  return {
    removed: listed.filter((peer) => !contacts.includes(peer)),
    standing: {
      decisions,
      record: newer,
      rulings: rulings.filter(({ subject }) => listed.includes(subject) || contacts.includes(subject)),
      operators: authority.operators,
      threshold: authority.threshold,
      contacts,
      demoted: listed.filter(isDemoted),
    },
  };
}

/** Adds the revocations that the current operators have signed. Replaying old ones cannot evict that of a known offer. */
export function mergeRevocations(
  ids: Pure,
  authority: Genesis,
  { offers, revocations }: Pick<Partner, 'offers' | 'revocations'>,
  received: readonly Revocation[],
): Revocation[] {
  const all = new Map(revocations.map((one) => [one.peering, one]));
  const isSigned = ({ peering, signatures }: Revocation): boolean =>
    countSigners(ids, authority, revocationHash(ids, peering), signatures) >= authority.threshold;
  for (const one of received) if (!all.has(one.peering) && isSigned(one)) all.set(one.peering, one);
  if (all.size <= MAX_PEERINGS) return [...all.values()];
  const offered = offers.map(({ terms }) => peeringHash(ids, terms));
  const rankOf = ({ peering }: Revocation): number => offered.indexOf(peering);
  return [...all.values()].sort((left, right) => rankOf(left) - rankOf(right)).slice(-MAX_PEERINGS);
}
