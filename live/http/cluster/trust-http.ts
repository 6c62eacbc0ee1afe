/** `GET /v1/trust`: what a node knows about the trust levels in its cluster, for operators, attestors and auditors. */
import type { Express, Request } from 'express';
import { trustAt } from '../../../core/directory/trust-reports.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { rulingShape } from '../../../core/rulings/ruling.ts';
import { attestationShape } from '../../../core/schema/manifest.ts';
import { isAttestor, isAuditor, isOperatorInOffice, isPublisher } from '../../../core/trust/authority.ts';
import { toJson } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import type { Authenticator } from '../access/authenticator.ts';
import { sendError } from '../base/http-replies.ts';
import { isInForce } from '../../../core/trust/standing.ts';
import { peeredClustersOf } from '../../node/peered-clusters.ts';
import { rosterOf } from '../../node/roster.ts';
import { predictRemoval, type RemovalEffects } from '../../node/removal-effects.ts';

export interface NodeTrustReport {
  readonly id: string;
  readonly name: string;
  /** The node's roles. Empty for a non-member that is listed only because it has a ruling. */
  readonly types: readonly string[];
  /** The signed rulings on the node, including those of former attestors. */
  readonly rulings: readonly unknown[];
  /** The signed attestations of the node's admission, which are known even while it is down. */
  readonly admittedWith: readonly unknown[];
  /** The node's directory entry. Null unless the responder is an index node that has one. */
  readonly listed: {
    readonly level: number;
    readonly claimed: number;
    /** The signed attestations that the node presents, whether or not they count. */
    readonly attestations: readonly unknown[];
    /** The ids of the nodes that vouch for it now. */
    readonly vouchers: readonly string[];
  } | null;
}

export interface TrustReport {
  readonly format: 1;
  readonly wallMs: number;
  /** The ids of the keys that have each role now, including the operators in office. */
  readonly attestors: readonly string[];
  readonly publishers: readonly string[];
  readonly nodes: readonly NodeTrustReport[];
  /** For operators: the effects of removing the nodes in `?without=ID,ID`, if those in `&pending=ID,ID` go too. */
  readonly removal?: RemovalEffects;
  /** The clusters with which this cluster has a peering. */
  readonly peered: readonly string[];
  readonly auditing: {
    readonly auditors: readonly string[];
    /** Null unless the cluster requires audits. */
    readonly requiredSinceWallUs: number | null;
    readonly auditUs: number;
    readonly auditPledgePpm: number;
  };
}

export function routeTrust(app: Express, live: LiveNode, authenticator: Authenticator): void {
  app.get('/v1/trust', (request, response) => {
    const visit = authenticator.admitPerson(request, response);
    if (visit === null) return;
    const { config } = live.driver.node;
    if (isOperatorInOffice(config, visit.person))
      response.json({ ...describeTrust(live), removal: describeRemoval(live, request.query) });
    else if (isAttestor(config, visit.person) || isAuditor(config, visit.person))
      response.json(describeTrust(live));
    else
      sendError(
        response,
        403,
        'NOT_ADMITTED',
        'this key is neither an operator in office nor an attestor or auditor',
      );
  });
}

function describeRemoval(live: LiveNode, { without, pending }: Request['query']): RemovalEffects | undefined {
  const peersIn = (text: unknown): Peer[] =>
    typeof text === 'string' ? text.split(',').flatMap((id) => live.ids.find(id) ?? []) : [];
  return without === undefined ? undefined : predictRemoval(live, peersIn(without), peersIn(pending));
}

function describeTrust(live: LiveNode): TrustReport {
  const { node } = live.driver;
  const { config } = node;
  const { genesis, decided } = config;
  const idsOf = (keys: readonly Peer[]): string[] => [...new Set(keys)].map((key) => live.ids.idOf(key));
  const attestors = [...genesis.operators, ...config.attestors, ...(decided?.attestors.keys() ?? [])];
  const publishers = [...genesis.operators, ...config.publishers, ...(decided?.publishers.keys() ?? [])];
  const members = new Map(rosterOf(live).map(({ peer, types }) => [peer, types]));
  const peers = new Set([...members.keys(), ...(config.ruled?.keys() ?? [])]);
  return {
    format: 1,
    wallMs: Date.now(),
    attestors: idsOf(attestors.filter((key) => isAttestor(config, key))),
    publishers: idsOf(publishers.filter((key) => isPublisher(config, key))),
    nodes: [...peers].map((peer) => describeNode(live, peer, members.get(peer) ?? [])),
    peered: peeredClustersOf(live),
    auditing: {
      auditors: idsOf([...(decided?.auditors?.keys() ?? [])].filter((key) => isAuditor(config, key))),
      requiredSinceWallUs: decided?.auditsSinceWallUs ?? null,
      auditUs: config.parameters.auditUs,
      auditPledgePpm: config.parameters.auditPledgePpm,
    },
  };
}

function describeNode(live: LiveNode, peer: Peer, types: readonly string[]): NodeTrustReport {
  const { node } = live.driver;
  const id = live.ids.idOf(peer);
  const rulings = node.features.rulings?.rulings.get(peer) ?? [];
  return {
    id,
    name: live.names.get(id) ?? id.slice(0, 12),
    types,
    rulings: rulings.map((ruling) => toJson(rulingShape, ruling, (one) => live.ids.idOf(one))),
    admittedWith: (live.board?.grants.get(peer)?.attestations ?? []).map((one) =>
      toJson(attestationShape, one, (key) => live.ids.idOf(key)),
    ),
    listed: describeListing(live, peer),
  };
}

function describeListing({ driver, ids }: LiveNode, peer: Peer): NodeTrustReport['listed'] {
  const { index } = driver.node;
  const slot = index?.directory.slotOf(peer) ?? -1;
  if (index === null || slot < 0) return null;
  const now = driver.readClocks();
  const { manifest, attestations } = index.directory.at(slot);
  const vouches = [...(index.trustLog?.speakers.values() ?? [])].flatMap((issued) => issued.vouches);
  return {
    level: trustAt(driver.node, index, now, slot),
    claimed: manifest.claimedTrust,
    attestations: attestations.map((one) => toJson(attestationShape, one, (key) => ids.idOf(key))),
    vouchers: vouches
      .filter((one) => one.subject === peer && isInForce(one, now.wallUs))
      .map((one) => ids.idOf(one.voucher)),
  };
}
