/** A live node's configuration, which is derived from its folder and copied into its journal headers. */
import { clusterRecordShape, peeringShape, revocationShape } from '../../core/schema/border-documents.ts';
import { DETECTORS, type NodeConfig } from '../../core/schema/config.ts';
import type { Ids } from '../../core/kernel/peers.ts';
import { attestationShape, manifestShape, MAX_MODELS, name } from '../../core/schema/manifest.ts';
import { DEFAULT_PARAMETERS, PARAMETERS, type Parameters } from '../../core/schema/parameters.ts';
import { flag, integer, list, optional, peer, record, text, type Shape } from '../../core/kernel/shape.ts';
import { auditShape, MAX_AUDITS, MAX_SUBJECTS, vouchShape } from '../../core/schema/standing-documents.ts';
import {
  address,
  certificateShape,
  genesisShape,
  MAX_SEEDS,
  seedShape,
} from '../../core/schema/admission-documents.ts';
import type { ModelFile, Provider } from '../devices/accelerator.ts';
import type { ComputeOptions } from '../inference/model.ts';
import type { RosterEntry } from '../base/identity.ts';
import type { UpstreamConfig } from '../upstream/config.ts';
import type { JournalLimits } from '../devices/journal-ring.ts';
import { fieldsOf, fromJson, JsonError, toJson } from '../base/json-shape.ts';
import type { UsersConfig } from './users-config.ts';

/** What `watershed live` tells the process of a node that it starts. No file in the node's folder can set this. */
export interface Launch {
  /** The names of the federation's nodes and other keys. They take precedence over the names on the board. */
  readonly roster: readonly RosterEntry[];
  /** The anonymous user port of each node, by id. */
  readonly userUrls: Readonly<Record<string, string>>;
  /** The number of segments of a journal. */
  readonly journalParts: number;
  /** True if all anonymous requests come from one person, so that they may share a prompt cache (R6.1-7). */
  readonly isSingleUser?: boolean;
}

export interface LiveConfig extends ComputeOptions {
  readonly name: string;
  /** The peer port. */
  readonly host: string;
  readonly port: number;
  /** Present under `watershed live`, whose user ports are anonymous. */
  readonly launch?: Launch;
  readonly provider: Provider;
  /** The files of the models that this node runs. */
  readonly models: readonly ModelFile[];
  /** The number of models in node.yaml whose files are missing or cannot be loaded. */
  readonly unavailableModels?: number;
  /** Threads for each model on the CPU. The default is 1. */
  readonly cpuThreads?: number;
  readonly promptCacheBytes?: number;
  /** The OpenAI-compatible servers that compute some of this node's models. */
  readonly upstreams?: readonly UpstreamConfig[];
  /** The value of `compute.slots`, if node.yaml has one that applies to none of the node's models. */
  readonly unusedSlots?: number;
  /** The keys whose names are known at boot. Each id is checked against its key. */
  readonly roster: readonly RosterEntry[];
  /** NodeConfig with ids in place of peers. */
  readonly node: unknown;
  /** The port for people and operators. */
  readonly users?: UsersConfig;
  /** The limit for bulk data. The default is no limit. */
  readonly uploadBytesPerSecond?: number;
  /** Defaults to `JOURNAL_LIMITS`. */
  readonly journals?: JournalLimits;
}

export const parametersShape = record(
  Object.fromEntries(Object.keys(PARAMETERS).map((key) => [key, integer])),
) as Shape<Parameters>;

const nodeConfigShape = record({
  manifest: manifestShape,
  genesis: genesisShape,
  certificate: optional(certificateShape),
  address,
  seeds: list(seedShape, MAX_SEEDS),
  orderedBy: list(peer, 16),
  attestations: list(attestationShape, 8),
  attestors: list(peer, 256),
  vouches: list(vouchShape, 2 * MAX_SUBJECTS),
  audits: list(auditShape, MAX_AUDITS),
  auditors: list(peer, 256),
  detector: text(16),
  indexNodes: list(peer, 256),
  record: optional(clusterRecordShape),
  peerings: list(record({ peering: peeringShape, revocation: optional(revocationShape) }), 1_024),
  seedBridges: list(record({ peer, address }), 256),
  models: list(record({ name, requiredMemoryBytes: integer }), 1_024),
  installedModels: list(name, MAX_MODELS),
  publishers: list(peer, 64),
  wantedModels: list(name, MAX_MODELS),
  modelDiskBytes: integer,
  slots: integer,
  queueLimit: integer,
  parameters: parametersShape,
});

const upstreamsShape = list(record({ model: name, region: name, mayReceivePods: flag }), MAX_MODELS);

export function writeNodeConfig(config: NodeConfig, ids: Ids): unknown {
  const json = toJson(nodeConfigShape as Shape<NodeConfig>, config, (number) => ids.idOf(number));
  return {
    ...(json as object),
    ...(config.obeysOperators === true ? { obeysOperators: true } : {}),
    ...(config.isQueueElastic === true ? { isQueueElastic: true } : {}),
  };
}

/** Throws JsonError with the path of the bad field. */
export function readNodeConfig(json: unknown, ids: Ids): NodeConfig {
  const fields = fieldsOf(json, 'node');
  // A configuration may omit parameters.
  const parameters = { ...DEFAULT_PARAMETERS, ...fieldsOf(fields['parameters'], 'node.parameters') };
  const { upstreams, obeysOperators, isQueueElastic, ...others } = fields;
  const config = {
    ...fromJson(nodeConfigShape, { ...others, parameters }, ids, 'node'),
    ...(obeysOperators === true ? { obeysOperators } : {}),
    ...(isQueueElastic === true ? { isQueueElastic } : {}),
  };
  const detector = DETECTORS.find((one) => one === config.detector);
  if (detector === undefined) throw new JsonError(`node.detector: ${DETECTORS.join(' or ')} is expected`);
  if (upstreams === undefined) return { ...config, detector };
  return { ...config, detector, upstreams: fromJson(upstreamsShape, upstreams, ids, 'node.upstreams') };
}

/** Throws JsonError with the path of the bad field. */
export function readRoster(json: unknown): RosterEntry[] {
  if (!Array.isArray(json)) throw new JsonError('roster: a list is expected');
  return json.map((item: unknown, i) => {
    const place = `roster[${i}]`;
    const fields = fieldsOf(item, place);
    const textOf = (field: string): string => {
      const found = fields[field];
      if (typeof found === 'string') return found;
      throw new JsonError(`${place}.${field}: a text is expected`);
    };
    return {
      id: textOf('id'),
      name: textOf('name'),
      cluster: textOf('cluster'),
      publicKey: textOf('publicKey'),
    };
  });
}
