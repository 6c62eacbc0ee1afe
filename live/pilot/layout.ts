/** Prepares an ordinary node folder for each node of a scenario: its key, node.yaml, documents and board. */
import { join, resolve } from 'node:path';
import { suppliedDocumentsOf } from '../../core/board/supply.ts';
import { MAX_SEEDS } from '../../core/schema/admission-documents.ts';
import { plainConfig } from '../../core/schema/config.ts';
import { configureNodes, operatorNames, type PeerAssignment } from '../../sim/base/configure.ts';
import type { ResolvedNode, ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { writeDurably } from '../base/durable-file.ts';
import {
  hasIdentity,
  LiveIds,
  openIdentity,
  openUser,
  type Identity,
  type RosterEntry,
} from '../base/identity.ts';
import { wallUs, type LiveBoard } from '../cluster/live-board.ts';
import { writeState } from '../cluster/state-file.ts';
import { JOURNAL_LIMITS } from '../devices/journal-ring.ts';
import { withReserve } from '../devices/reserve.ts';
import { writeDocuments, type Documents } from '../folder/documents.ts';
import { SETTINGS_FILE } from '../folder/settings.ts';
import type { ModelLocation } from '../models/archive.ts';
import type { Launch } from '../node/config.ts';
import type { UpstreamEntry } from '../upstream/config.ts';
import { modelsOfferedTo } from './cluster-models.ts';
import { MissingOperators } from './local-operators.ts';
import { locateModels, upstreamsOf } from './model-locations.ts';
import { settingsTextOf, type MachineOptions } from './node-settings.ts';
import { findPorts, HOST } from './ports.ts';
import { attestorFolder, signBoards, type PlannedNode } from './scenario-boards.ts';
import { reuseOrCreateVouch } from './scheduled-documents.ts';
import { readStoredNode } from './stored-node.ts';
import { repairFiles } from '../devices/spare-files.ts';
import { removeConfigFile } from '../../migrations/nodes/pilots.ts';

export interface LayoutOptions extends MachineOptions {
  /** The folder for the nodes' keys, state, journals and logs. It is created if needed. */
  readonly folder: string;
  /** The first node's user port, with the others following. By default each node reuses its last port, or takes a free one. */
  readonly basePort?: number;
  /**
   * Maps each model name to an ONNX file, a folder in the hub's layout, or the result of `fetchHubModel`. A model with
   * a `source` needs an entry here or an upstream. Any other model defaults to the built-in n-gram embedding.
   */
  readonly modelFiles?: Readonly<Record<string, string | ModelLocation>>;
  /** OpenAI-compatible servers that compute some models, as `readUpstreamsFile` returns them. */
  readonly upstreams?: readonly UpstreamEntry[];
  /** Called with each problem that does not prevent the start. */
  readonly onWarning?: (problem: string) => void;
}

export interface PreparedNode {
  readonly spec: ResolvedNode;
  readonly folder: string;
  readonly id: string;
  /** The URL of the user port. */
  readonly url: string;
  readonly launch: Launch;
}

/** The model publisher's key folder, relative to the federation's folder. */
export const PUBLISHER_FOLDER = join('publishers', '1');

export function foldersOf({ nodes }: ResolvedScenario, folder: string): string[] {
  return nodes.map(({ name }) => join(folder, 'nodes', name.replaceAll('/', '.')));
}

export async function layOut(scenario: ResolvedScenario, options: LayoutOptions): Promise<PreparedNode[]> {
  const federation = resolve(options.folder);
  const { onWarning: warn = () => undefined, journals = JOURNAL_LIMITS } = options;
  if ((scenario.audits ?? []).length > 0)
    warn("the scenario's audits are ignored; they apply only in simulations");
  if (scenario.clusters.some(({ detector }) => detector === 'heartbeat'))
    warn('`detector: heartbeat` applies only in simulations; live nodes use swim');
  for (const model of new Set(scenario.nodes.flatMap(({ stockedModels = [] }) => stockedModels)))
    warn(`${model} has a \`size\`, so live nodes run it only after \`watershed model publish\``);
  const files = await locateModels(scenario, federation, options);
  const upstreams = upstreamsOf(scenario, options.upstreams);
  const ids = new LiveIds([]);
  const found = foldersOf(scenario, federation).map((folder, i) => {
    for (const name of repairFiles(folder))
      warn(`${join(folder, name)} was damaged or missing, and has been repaired`);
    return {
      spec: scenario.nodes[i]!,
      folder,
      key: openIdentity(folder),
      stored: readStoredNode(folder, ids),
    };
  });
  const ports = await findPorts(
    found.map(({ stored }) => stored),
    options.basePort,
  );
  const { roster, cast } = openKeys(scenario, found, federation, ids);
  const addressOf = (spec: ResolvedNode): string =>
    `https://${HOST}:${ports[scenario.nodes.indexOf(spec)]!.peerPort}`;
  const drafts = configureNodes(
    { ...scenario, vouches: [], audits: [] },
    cast,
    ids,
    () => '',
    wallUs(),
    addressOf,
  );
  const nodes = found.map((one, i) => {
    const draft = plainConfig(drafts[i]!);
    const offered = modelsOfferedTo(one.spec, scenario);
    const models = draft.models.filter(({ name }) => offered.includes(name));
    return { ...one, address: addressOf(one.spec), draft: { ...draft, models } };
  });
  let boards = new Map<string, LiveBoard>();
  try {
    boards = signBoards(scenario, nodes, federation, ids, warn);
  } catch (error) {
    const isOfEarlierRelease = nodes.every(
      ({ stored }) => stored.state === null && stored.documents !== null,
    );
    if (!isOfEarlierRelease || !(error instanceof MissingOperators)) throw error;
    warn(
      `the nodes keep their earlier admissions, trust levels and peerings, and get no board yet: ${error.message}`,
    );
  }
  const userUrls = Object.fromEntries(
    nodes.map(({ key }, i) => [key.id, `http://${HOST}:${ports[i]!.userPort}`]),
  );
  const launch = {
    roster,
    userUrls,
    journalParts: journals.parts,
    isSingleUser: options.isSingleUser === true,
  };
  return nodes.map((node, i): PreparedNode => {
    const { spec, folder, key, stored, draft } = node;
    const text = settingsTextOf(spec, ports[i]!, files, upstreams.get(spec.name)!, options);
    withReserve(folder, () => writeDurably(join(folder, SETTINGS_FILE), text));
    const board = boards.get(spec.cluster);
    if (board !== undefined) {
      const { hasLeft } = board.cards.get(draft.manifest.id)!;
      writeState(folder, { invitations: [], ...stored.state, board: board.contents, hasLeft }, ids);
    }
    const vouches = (scenario.vouches ?? []).flatMap((wanted) => {
      if (wanted.by !== spec.name) return [];
      const subject = nodes.find((one) => one.spec.name === wanted.subject)!.draft.manifest.id;
      return reuseOrCreateVouch(wanted, stored.documents?.vouches ?? [], key, subject, ids, warn);
    });
    writeDocuments(folder, { ...documentsOf(node, nodes, board), vouches }, ids);
    removeConfigFile(folder);
    return { spec, folder, id: key.id, url: userUrls[key.id]!, launch };
  });
}

/** Opens or creates the keys of the federation's attestors, operators and publisher, and names every key. */
function openKeys(
  { clusters }: ResolvedScenario,
  nodes: readonly Omit<PlannedNode, 'address' | 'draft'>[],
  federation: string,
  ids: LiveIds,
): { roster: RosterEntry[]; cast: PeerAssignment } {
  const roster: RosterEntry[] = [];
  const add = ({ id, publicKey }: Identity, name: string, cluster: string): number => {
    roster.push({ id, name, cluster, publicKey });
    return ids.peerOf(id);
  };
  const peers = nodes.map(({ spec, key }) => add(key, spec.name, spec.cluster));
  for (const { spec, folder } of nodes)
    if (spec.types.includes('gateway')) add(openUser(folder), `user of ${spec.name}`, spec.cluster);
  const publishers = [add(openIdentity(join(federation, PUBLISHER_FOLDER)), 'publisher of models', '')];
  const geneses = nodes.flatMap(({ stored }) => stored.documents?.genesis ?? []);
  const attestors = new Map<string, number>();
  const operators = new Map<string, number[]>();
  for (const cluster of clusters) {
    const { name } = cluster;
    attestors.set(name, add(openIdentity(attestorFolder(federation, name)), `attestor of ${name}`, name));
    const founders = operatorNames(cluster).map((operator, i) => {
      const own = join(federation, 'operators', name, `${i + 1}`);
      // A founder's key may have been moved elsewhere. A new key in its place would found a different cluster.
      const absent = hasIdentity(own) ? undefined : geneses.find((one) => one.cluster === name)?.operators[i];
      return absent ?? add(openIdentity(own), operator, name);
    });
    operators.set(name, founders);
  }
  return { roster, cast: { nodes: peers, attestors, operators, publishers } };
}

/** Returns the documents that a node would take from its board, so that all nodes are members as soon as they boot. */
function documentsOf(
  { spec, draft, stored }: PlannedNode,
  nodes: readonly PlannedNode[],
  board: LiveBoard | undefined,
): Documents {
  const contactsOf = (isWanted: (other: ResolvedNode) => boolean): Documents['seedBridges'] =>
    nodes
      .filter((one) => one.spec !== spec && isWanted(one.spec))
      .map((one) => ({ peer: one.draft.manifest.id, address: one.address }));
  const seeds = contactsOf(({ cluster }) => cluster === spec.cluster).slice(0, MAX_SEEDS);
  if (board === undefined) {
    // A stored cluster record may name no peer ports.
    const seedBridges = contactsOf(
      ({ cluster, types }) => cluster !== spec.cluster && types.includes('bridge'),
    );
    return {
      ...stored.documents!,
      seeds,
      seedBridges,
      models: [...draft.models],
      parameters: draft.parameters,
    };
  }
  const { overrides, certificate } = suppliedDocumentsOf(board, { ...draft, seeds });
  return { ...draft, ...overrides, certificate, models: draft.models } as unknown as Documents;
}
