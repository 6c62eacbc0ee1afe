/** Combines nodes' trust reports. It verifies signatures, so an index node cannot get a forged attestation renewed. */
import type { Peer } from '../../core/kernel/peers.ts';
import {
  auditsIn,
  hashRuling,
  isSameSeries,
  outranks,
  resolveRulings,
  rulingShape,
  type Ruling,
} from '../../core/rulings/ruling.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { attestationShape, type Attestation } from '../../core/schema/manifest.ts';
import { hashAttestation, VERIFIED } from '../../core/trust/attestation.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { applyAudits, currentAuditOf } from '../../core/trust/ruled-levels.ts';
import { attestedLevelOf } from '../../core/trust/standing-log.ts';
import type { Identity, LiveIds } from '../base/identity.ts';
import { fromJson } from '../base/json-shape.ts';
import type { NodeTrustReport, TrustReport } from '../http/cluster/trust-http.ts';
import { rethrowAsCallFailed } from './caller.ts';
import { GatewayCalls } from './gateway-calls.ts';

const PATIENCE_MS = 3_000;

/** With the ids of nodes in `without`, the report also predicts the effects of their removal, if those in `pending` go too. */
export async function readTrustReport(
  url: string,
  identity: Identity,
  without: readonly string[] = [],
  pending: readonly string[] = [],
): Promise<TrustReport> {
  const path =
    without.length === 0
      ? '/v1/trust'
      : `/v1/trust?without=${without.join(',')}&pending=${pending.join(',')}`;
  const call = { method: 'GET', path, patienceMs: PATIENCE_MS } as const;
  const answer = await new GatewayCalls(identity, [url]).ask(call).catch(rethrowAsCallFailed);
  return JSON.parse(Buffer.from(answer).toString('utf8'));
}

export interface NodeTrust extends Pick<NodeTrustReport, 'id' | 'name' | 'types' | 'listed'> {
  readonly rulings: readonly Ruling[];
  readonly attestations: readonly Attestation[];
}

/** A node's attested level. Levels earned through vouches or audits are not included. */
export interface AttestedLevel {
  readonly level: number;
  readonly ceiling: number;
  readonly untilWallUs: number;
  readonly runBy: string;
  /** The keys whose current attestations grant this level. */
  readonly issuers: readonly Peer[];
  /** The time until which the attestations make the node verified without an audit, or null if they do not. */
  readonly unauditedUntilWallUs: number | null;
}

export class TrustView {
  readonly wallUs: number;
  readonly attestors: readonly Peer[];
  readonly publishers: readonly Peer[];
  readonly auditors: readonly Peer[];
  readonly auditing: TrustReport['auditing'];
  readonly hasPartners: boolean;
  readonly nodes: readonly NodeTrust[];
  private readonly ids: LiveIds;
  private readonly genesis: Genesis;

  /** @param first the report of the user's chosen node, which is the only source for the attestors and members */
  constructor(ids: LiveIds, genesis: Genesis, first: TrustReport, others: readonly TrustReport[]) {
    this.ids = ids;
    this.genesis = genesis;
    this.wallUs = first.wallMs * 1_000;
    this.attestors = first.attestors.map((id) => ids.peerOf(id));
    this.publishers = first.publishers.map((id) => ids.peerOf(id));
    this.auditing = first.auditing;
    this.hasPartners = first.peered.length > 0;
    this.auditors = (first.auditing?.auditors ?? []).map((id) => ids.peerOf(id));
    const all = [first, ...others].flatMap(({ nodes }) => nodes);
    this.nodes = first.nodes
      .map((node) =>
        this.merge(
          node,
          all.filter(({ id }) => id === node.id),
        ),
      )
      .sort((left, right) => left.name.localeCompare(right.name, 'en', { numeric: true }));
  }

  /** Returns the node's attested trust level, assuming that exactly these keys are attestors. */
  attestedOf(node: NodeTrust, attestors = this.attestors): AttestedLevel {
    const authority = { genesis: { ...this.genesis, operators: [...attestors] }, attestors: [] };
    const ruled = resolveRulings(authority, this.ids.peerOf(node.id), node.rulings);
    const { ceiling, grant } = ruled;
    const valid = [...node.attestations, ...(grant === null ? [] : [grant])].filter(
      ({ issuer, fromWallUs, untilWallUs }) =>
        attestors.includes(issuer) && fromWallUs <= this.wallUs && this.wallUs < untilWallUs,
    );
    const counted = valid.map((one) => ({ ...one, level: Math.min(one.level, ceiling) }));
    const root = attestedLevelOf(counted, this.wallUs);
    const issuers = new Set(counted.filter(({ level }) => level === root.level).map(({ issuer }) => issuer));
    const alone = attestedLevelOf(
      applyAudits(valid, ruled, this.auditing?.requiredSinceWallUs ?? undefined),
      this.wallUs,
    );
    const unauditedUntilWallUs = Math.min(alone.level, ceiling) === VERIFIED ? alone.untilWallUs : null;
    return { ...root, ceiling, issuers: [...issuers], unauditedUntilWallUs };
  }

  /** Like `attestedOf`, but a promotion counts even after it has expired. */
  renewableOf(node: NodeTrust, attestors = this.attestors): AttestedLevel {
    const rulings = node.rulings.map((one) => ({
      ...one,
      untilWallUs: Math.max(one.untilWallUs, this.wallUs + 1),
    }));
    return this.attestedOf({ ...node, rulings }, attestors);
  }

  /** Returns the node's audit in force, assuming that exactly these keys are auditors. */
  auditOf({ rulings }: NodeTrust, auditors = this.auditors): ReturnType<typeof currentAuditOf> {
    if (this.auditing === undefined) return null;
    // The reports may hold several versions of an audit, of which the latest may be its withdrawal.
    const latest = rulings.filter(
      (one) =>
        auditors.includes(one.issuer) &&
        !rulings.some((other) => isSameSeries(one, other) && outranks(other, one)),
    );
    return currentAuditOf({ audits: auditsIn(latest, this.auditing) }, this.wallUs);
  }

  /** Returns true if a new attestation could not make the node verified. */
  needsAudit(node: NodeTrust): boolean {
    return typeof this.auditing?.requiredSinceWallUs === 'number' && this.auditOf(node) === null;
  }

  /** Returns true if only former attestors cap this node's trust level. Nodes that join later will not see the cap. */
  hasOrphanedCeiling(node: NodeTrust, attestors = this.attestors): boolean {
    const rulings = node.rulings.filter(({ issuer }) => attestors.includes(issuer));
    return (
      this.attestedOf(node, attestors).ceiling < this.attestedOf({ ...node, rulings }, attestors).ceiling
    );
  }

  private merge(
    { id, name, types, admittedWith = [] }: NodeTrustReport,
    reports: readonly NodeTrustReport[],
  ): NodeTrust {
    const { ids } = this;
    const subject = ids.peerOf(id);
    const cluster = genesisHash(ids, this.genesis);
    const listings = reports.flatMap(({ listed }) => listed ?? []);
    // Anyone could pose as a former attestor, so accept such rulings only from the user's chosen node.
    const rulings = reports.flatMap((report, i) =>
      report.rulings
        .map((json) => fromJson(rulingShape, json, ids, 'ruling'))
        .filter((one) => one.subject === subject && one.genesis === cluster)
        .filter((one) => i === 0 || (one.audit ? this.auditors : this.attestors).includes(one.issuer))
        .filter((one) => ids.verify(one.issuer, hashRuling(ids, one), one.signature)),
    );
    const attestations = listings
      .flatMap((listed) => listed.attestations)
      .concat(listings.length === 0 ? admittedWith : [])
      .map((json) => fromJson(attestationShape, json, ids, 'attestation'))
      .filter(
        (one) => one.subject === subject && ids.verify(one.issuer, hashAttestation(ids, one), one.signature),
      );
    const [listed = null] = listings.toSorted((left, right) => left.level - right.level);
    return { id, name, types, listed, rulings, attestations };
  }
}
