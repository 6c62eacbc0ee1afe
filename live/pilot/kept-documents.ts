/**
 * Carries the signed documents of `watershed live` from one start to the next. A document is replaced only if the scenario now
 * asks for other terms, or if it is due for renewal. Decisions may have removed the operators who signed it, and it stays valid.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Certificate, Genesis } from '../../core/schema/admission-documents.ts';
import type { ClusterRecord, Peering } from '../../core/schema/border-documents.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import type { Attestation } from '../../core/schema/manifest.ts';
import { isAdmitted } from '../../core/trust/admission.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import type { LiveIds } from '../base/identity.ts';
import { readDocuments, writeDocuments, type Documents } from '../host/documents.ts';
import { CONFIG_FILE, readNodeConfig, type LiveConfig } from '../node/config.ts';
import { ADMISSION_MS, MissingOperators, readAuthority, signAdmission } from './admissions.ts';

type Signed = Pick<NodeConfig, 'certificate' | 'attestations' | 'record' | 'peerings'>;
type Dated = Pick<Certificate, 'fromWallUs' | 'untilWallUs'>;

export interface FederationFolders {
  readonly federation: string;
  /** In the order of the configurations. */
  readonly nodes: readonly string[];
}

/** Reuses earlier starts' equivalent documents, and stores them. `warn` gets the nodes whose renewal cannot be signed. */
export function keepDocuments(
  configs: readonly NodeConfig[],
  { federation, nodes }: FederationFolders,
  ids: LiveIds,
  warn: (node: number, problem: string) => void,
): NodeConfig[] {
  const stored = nodes.map((folder) => readSigned(folder, ids));
  // All nodes choose shared documents from one list, so that they agree even after an interrupted start.
  const records = stored.flatMap((one) => one?.record ?? []);
  records.sort((left, right) => right.version.epoch - left.version.epoch);
  const peerings = stored.flatMap((one) => one?.peerings ?? []).map(({ peering }) => peering);
  const authorities = new Map<string, Genesis>();
  const authorityOf = (genesis: Genesis): Genesis => {
    const members = nodes.filter((_, i) => configs[i]!.genesis.cluster === genesis.cluster);
    const authority = authorities.get(genesis.cluster) ?? readAuthority(members, genesis, ids);
    authorities.set(genesis.cluster, authority);
    return authority;
  };
  const admissionOf = ({ genesis, manifest: { id } }: NodeConfig, i: number): Certificate | null => {
    const authority = authorityOf(genesis);
    const old = stored[i]?.certificate ?? null;
    const now = { monoUs: 0, wallUs: Date.now() * 1_000 };
    if (isRemoved(authority, id) || (isAdmitted(ids, authority, old, id, now) && !isDue(old!))) return old;
    try {
      return signAdmission(federation, authority, id, ids);
    } catch (error) {
      if (!(error instanceof MissingOperators)) throw error;
      warn(i, error.message);
      return old;
    }
  };
  return configs.map((config, i) => {
    const { record } = config;
    const latest = records.find(({ genesis }) => isDeepStrictEqual(genesis, config.genesis));
    const kept: NodeConfig = {
      ...config,
      certificate: config.certificate === null ? null : admissionOf(config, i),
      attestations: config.attestations.map(
        (fresh) => stored[i]?.attestations.find((old) => isSameAttestation(old, fresh)) ?? fresh,
      ),
      record: record !== null && latest !== undefined && isSameRecord(latest, record) ? latest : record,
      peerings: config.peerings.map(({ peering, revocation }) => ({
        peering: peerings.find((old) => isSamePeering(old, peering)) ?? peering,
        revocation,
      })),
    };
    writeDocuments(nodes[i]!, kept as unknown as Documents, ids);
    return kept;
  });
}

function readSigned(folder: string, ids: LiveIds): Signed | null {
  try {
    // Releases up to 0.1.0 stored the documents only in config.json.
    const legacy = (): LiveConfig =>
      JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')) as LiveConfig;
    return readDocuments(folder, ids) ?? readNodeConfig(legacy().node, ids);
  } catch {
    // The federation's folder holds every key, so missing or damaged documents can be signed again.
    return null;
  }
}

function isDue({ fromWallUs, untilWallUs }: Dated): boolean {
  const nowUs = Date.now() * 1_000;
  return nowUs < fromWallUs || untilWallUs - nowUs < (ADMISSION_MS / 2) * 1_000;
}

function isSameAttestation(old: Attestation, fresh: Attestation): boolean {
  const termsOf = ({ subject, level, issuer, runBy }: Attestation): unknown => [
    subject,
    level,
    issuer,
    runBy,
  ];
  return !isDue(old) && isDeepStrictEqual(termsOf(old), termsOf(fresh));
}

function isSameRecord(old: ClusterRecord, fresh: ClusterRecord): boolean {
  const termsOf = ({ region, bridges, exports }: ClusterRecord): unknown => [region, bridges, exports];
  return isDeepStrictEqual(termsOf(old), termsOf(fresh));
}

/** A scenario's peering dates are relative to each start, so only a peering without dates can be reused. */
function isSamePeering(old: Peering, fresh: Peering): boolean {
  const termsOf = ({ left, right, fromWallUs, maxInFlight, price }: Peering): unknown => [
    [left, right].map(({ genesis, exports }) => [genesis, exports]),
    [fromWallUs, maxInFlight, price],
  ];
  return !isDue(old) && !isDue(fresh) && isDeepStrictEqual(termsOf(old), termsOf(fresh));
}
