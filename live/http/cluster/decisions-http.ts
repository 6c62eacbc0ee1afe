/** Serves a node's complete decision log, which clients can verify offline. */
import type { Express } from 'express';
import { recordsOf } from '../../../core/economy/ledger/accounts.ts';
import { tariffShape, type Tariff } from '../../../core/economy/ledger/documents.ts';
import { CLUSTER } from '../../../core/governance/documents/documents.ts';
import { findDivergences, type Divergence } from '../../../core/governance/councils/guidance.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { genesisShape } from '../../../core/schema/admission-documents.ts';
import { toJson } from '../../base/json-shape.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { documentJson, verifiableDocumentsIn } from '../../../core/governance/log/exported-log.ts';
import { findJoinedCouncil } from '../../../core/governance/councils/following.ts';
import { peeredClustersOf } from '../../node/peered-clusters.ts';
import { documentOf, type Archive } from '../../../core/governance/log/archive.ts';
import { laterEntriesOf, rivalsOf } from '../../../core/governance/log/decisions.ts';
import { logHealthOf } from '../../../core/governance/log-health.ts';

/** The response, which is also the export format. Peers are ids, and documents omit their null fields. */
interface DecisionsResponse {
  readonly format: 1;
  /** The responding node and its wall clock. */
  readonly node: string;
  readonly wallMs: number;
  /** The cluster's genesis record. */
  readonly genesis: unknown;
  /** Node names by id. They are not signed. */
  readonly names: Readonly<Record<string, string>>;
  readonly documents: readonly unknown[];
  /** The signatures of waiting continuations. */
  readonly endorsements: readonly unknown[];
  /** During a fork, the stored decisions beyond the conflicting ones. */
  readonly suspended?: readonly unknown[];
  /** After a fork, the later decisions of the discarded branch. They are needed to verify the settlement. */
  readonly discarded?: readonly unknown[];
  /** All tariffs, since proposals name them only by hash. `fromWallUs` is null unless the tariff has been adopted. */
  readonly tariffs: readonly { readonly tariff: unknown; readonly fromWallUs: number | null }[];
}

/** The node's own settings. */
interface SettingsResponse {
  readonly configured: Parameters;
  readonly inForce: Parameters;
  /** Settings on which the cluster overrides the council that it follows. */
  readonly divergences: readonly Divergence[];
  /** True for a validator that cannot vote until the others have answered. */
  readonly isRecovering: boolean;
  /** The names of the live members whose logs conflict with this one. */
  readonly contradictedBy: readonly string[];
}

interface CouncilResponse extends Pick<DecisionsResponse, 'documents' | 'names' | 'suspended' | 'discarded'> {
  /** The clusters with which this cluster has a peering. */
  readonly peered?: readonly string[];
}

export function routeDecisions(app: Express, live: LiveNode): void {
  app.get(
    '/v1/decisions',
    (_request, response) =>
      void response.json({ ...describeDecisions(live), council: describeCouncil(live) }),
  );
}

export function describeDecisions(live: LiveNode): DecisionsResponse & SettingsResponse {
  const { ids, config, driver } = live;
  const { node } = driver;
  const { genesis, manifest } = node.given;
  const idOf = (peer: number): string => ids.idOf(peer);
  const governance = node.features.governance;
  const held = governance?.scopes.get(CLUSTER);
  const documents = held === undefined ? [] : verifiableDocumentsIn(held.archive);
  const own = config.roster.filter(({ cluster }) => cluster === manifest.cluster);
  const health = logHealthOf(node);
  const nameOf = (peer: number): string => live.names.get(idOf(peer)) ?? idOf(peer);
  return {
    format: 1,
    node: config.name,
    wallMs: Date.now(),
    genesis: toJson(genesisShape, genesis, idOf),
    names: Object.fromEntries([
      ...own.map(({ id, name }) => [id, name] as const),
      ...[...live.names].filter(([, name]) => name.startsWith(`${manifest.cluster}/`)),
    ]),
    documents: documents.filter((one) => one.endorsement === null).map((one) => documentJson(one, ids)),
    endorsements: documents.filter((one) => one.endorsement !== null).map((one) => documentJson(one, ids)),
    ...describeLaterEntries(live, held?.archive),
    tariffs: listTariffs(live),
    configured: node.given.parameters,
    inForce: node.config.parameters,
    divergences: governance === null ? [] : findDivergences(governance, genesis.region),
    isRecovering: health?.isRecovering ?? false,
    contradictedBy: health?.conflicts.map(nameOf) ?? [],
  };
}

/** Returns the log of the cluster's council, or null if it has joined none. It has no documents until the charter arrives. */
function describeCouncil(live: LiveNode): CouncilResponse | null {
  const { ids, names, driver } = live;
  const state = driver.node.features.governance;
  const joined = state && findJoinedCouncil(state);
  if (!joined) return null;
  const archive = state.scopes.get(joined.charter)?.archive;
  if (archive === undefined) return { documents: [], names: {} };
  const validators = new Set(archive.chain.rules.seats.map(({ validator }) => ids.idOf(validator)));
  return {
    documents: verifiableDocumentsIn(archive).map((document) => documentJson(document, ids)),
    names: Object.fromEntries([...names].filter(([id]) => validators.has(id))),
    ...describeLaterEntries(live, archive),
    peered: peeredClustersOf(live),
  };
}

function describeLaterEntries(
  { ids }: LiveNode,
  archive: Archive | undefined,
): Pick<DecisionsResponse, 'suspended' | 'discarded'> {
  if (archive === undefined) return {};
  const later = laterEntriesOf(archive).map((decision) => documentJson(documentOf({ decision }), ids));
  if (rivalsOf(archive).length > 1) return { suspended: later };
  return later.length === 0 ? {} : { discarded: later };
}

function listTariffs({ ids, driver: { node } }: LiveNode): DecisionsResponse['tariffs'] {
  const ledger = node.features.ledger;
  const adopted = new Map(recordsOf(node).tariffs.map(({ name, fromWallUs }) => [name, fromWallUs]));
  return [...(ledger?.documents ?? [])]
    .filter(([, { kind }]) => kind === 'tariff')
    .map(([name, tariff]) => ({
      tariff: toJson(tariffShape, tariff as Tariff, (peer) => ids.idOf(peer)),
      fromWallUs: adopted.get(name) ?? null,
    }));
}
