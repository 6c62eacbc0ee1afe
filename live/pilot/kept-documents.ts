/**
 * Carries the signed documents of `watershed live` from one start to the next. A document is replaced only if the scenario now
 * asks for other terms, or if it is due for renewal. Decisions may have removed the operators who signed it, and it stays valid.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Certificate } from '../../core/schema/admission-documents.ts';
import type { ClusterRecord, Peering, PeeringSide } from '../../core/schema/border-documents.ts';
import type { NodeConfig } from '../../core/schema/config.ts';
import type { Attestation } from '../../core/schema/manifest.ts';
import type { Vouch } from '../../core/schema/standing-documents.ts';
import { isAdmitted } from '../../core/trust/admission.ts';
import { hashAttestation } from '../../core/trust/attestation.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { readIdentity, signHash, type LiveIds, type RosterEntry } from '../base/identity.ts';
import { formatTime } from '../client/times.ts';
import { offersOf, recordOf } from '../../core/board/batches.ts';
import { readDocuments, writeDocuments, type Documents } from '../folder/documents.ts';
import { CONFIG_FILE, readNodeConfig, readRoster, type LiveConfig } from '../node/config.ts';
import {
  ADMISSION_MS,
  DAY_MS,
  expiresSoon,
  MissingOperators,
  readAuthority,
  signAdmission,
  signAsFounders,
} from './admissions.ts';
import { keepPeering, keepVouch } from './scheduled-documents.ts';

type Signed = Pick<NodeConfig, 'certificate' | 'attestations' | 'vouches' | 'record' | 'peerings'>;
type Dated = Pick<Certificate, 'fromWallUs' | 'untilWallUs'>;

export interface FederationFolders {
  readonly federation: string;
  /** In the order of the scenario's nodes. */
  readonly nodes: readonly string[];
}

/**
 * Gives each configuration its signed documents, and stores them. A stored document is reused if it has the terms of the
 * draft in `configs` or, for a peering or a vouch, those of the scenario. `warn` gets the admissions that cannot be
 * renewed, and the peerings and vouches that have ended.
 * Throws MissingOperators if a cluster record or a peering cannot be signed.
 */
export function keepDocuments(
  scenario: ResolvedScenario,
  configs: readonly NodeConfig[],
  { federation, nodes }: FederationFolders,
  ids: LiveIds,
  warn: (problem: string) => void,
): NodeConfig[] {
  const stored = nodes.map((folder) => readSigned(folder, ids));
  // All nodes choose shared documents from one list, so that they agree even after an interrupted start.
  const records = stored.flatMap((one) => one?.record ?? []);
  records.sort((left, right) => right.version.epoch - left.version.epoch);
  const storedPeerings = stored.flatMap((one) => one?.peerings ?? []).map(({ peering }) => peering);
  const foundings = new Map(configs.map(({ genesis }) => [genesis.cluster, genesis]));
  const clusters = new Map(
    [...foundings].map(([name, founding]) => {
      const members = nodes.filter((_, i) => configs[i]!.genesis.cluster === name);
      return [name, { founding, authority: readAuthority(members, founding, ids) }];
    }),
  );
  const warnIfEnded = (what: string, wallUs: number): void => {
    if (wallUs > Date.now() * 1_000) return;
    warn(
      `${what} ended at ${formatTime(wallUs)}. Its times in the scenario count from when it was first signed; change them, or use a new folder`,
    );
  };
  const admissionOf = ({ genesis, manifest: { id } }: NodeConfig, i: number): Certificate | null => {
    const { authority } = clusters.get(genesis.cluster)!;
    const old = stored[i]?.certificate ?? null;
    const now = { monoUs: 0, wallUs: Date.now() * 1_000 };
    if (isRemoved(authority, id) || (isAdmitted(ids, authority, old, id, now) && !isDue(old!))) return old;
    try {
      return signAdmission(federation, authority, id, ids);
    } catch (error) {
      if (!(error instanceof MissingOperators)) throw error;
      warn(`the admission of ${scenario.nodes[i]!.name} needs renewal: ${error.message}`);
      return old;
    }
  };
  const attestationOf = (draft: Attestation, i: number): Attestation => {
    const old = stored[i]?.attestations.find((one) => isSameAttestation(one, draft));
    if (old !== undefined) return old;
    const attestor = readIdentity(attestorFolder(federation, configs[i]!.genesis.cluster));
    const nowMs = Date.now();
    const terms = {
      ...draft,
      fromWallUs: (nowMs - DAY_MS) * 1_000,
      untilWallUs: (nowMs + ADMISSION_MS) * 1_000,
    };
    return { ...terms, signature: signHash(attestor, hashAttestation(ids, terms)) };
  };
  const keptRecord = (draft: ClusterRecord): ClusterRecord => {
    const latest = records.find(({ genesis }) => isDeepStrictEqual(genesis, draft.genesis));
    if (latest !== undefined && isSameRecord(latest, draft)) return latest;
    const batch = signAsFounders(federation, clusters.get(draft.genesis.cluster)!, { record: draft }, ids);
    records.unshift(recordOf(batch)!);
    return records[0]!;
  };
  const signPeering = (draft: Peering): Peering => {
    const sign = (side: PeeringSide): PeeringSide => {
      const batch = signAsFounders(federation, clusters.get(side.cluster)!, { peerings: [draft] }, ids);
      return { ...side, signatures: offersOf(batch)[0]!.signatures };
    };
    return { ...draft, left: sign(draft.left), right: sign(draft.right) };
  };
  const peerings = scenario.peerings.map((wanted) => {
    const peering = keepPeering(wanted, storedPeerings, foundings, ids, signPeering);
    warnIfEnded(`the peering of ${wanted.between.join(' and ')}`, peering.untilWallUs);
    return { peering, revocation: null };
  });
  const vouchesOf = (i: number): Vouch[] =>
    (scenario.vouches ?? []).flatMap((wanted) => {
      if (wanted.by !== scenario.nodes[i]!.name) return [];
      const subject = configs[scenario.nodes.findIndex(({ name }) => name === wanted.subject)]!.manifest.id;
      const vouches = keepVouch(wanted, stored[i]?.vouches ?? [], readIdentity(nodes[i]!), subject, ids);
      const endUs = Math.min(vouches[0]!.untilWallUs, vouches[1]?.fromWallUs ?? Infinity);
      warnIfEnded(`the vouch of ${wanted.by} for ${wanted.subject}`, endUs);
      return vouches;
    });
  const kept = configs.map((config, i): NodeConfig => ({
    ...config,
    certificate: config.certificate === null ? null : admissionOf(config, i),
    attestations: config.attestations.map((draft) => attestationOf(draft, i)),
    vouches: vouchesOf(i),
    record: config.record === null ? null : keptRecord(config.record),
    peerings: peerings.filter((_, k) => scenario.peerings[k]!.between.includes(config.genesis.cluster)),
  }));
  for (const [i, config] of kept.entries()) writeDocuments(nodes[i]!, config as unknown as Documents, ids);
  return kept;
}

export function attestorFolder(federation: string, cluster: string): string {
  return join(federation, 'attestors', cluster);
}

/** Returns the operators that the nodes' earlier configurations name. */
export function readFounders(nodes: readonly string[]): RosterEntry[] {
  return nodes.flatMap((folder) => {
    try {
      return readRoster(readConfig(folder).roster).filter(({ name }) => name.startsWith('operator '));
    } catch {
      // The node is new, or its configuration is damaged. The other nodes have the same roster.
      return [];
    }
  });
}

function readConfig(folder: string): LiveConfig {
  return JSON.parse(readFileSync(join(folder, CONFIG_FILE), 'utf8')) as LiveConfig;
}

function readSigned(folder: string, ids: LiveIds): Signed | null {
  try {
    // Releases up to 0.1.0 stored the documents only in config.json.
    return readDocuments(folder, ids) ?? readNodeConfig(readConfig(folder).node, ids);
  } catch {
    // The keys in the federation's folder can sign missing or damaged documents again.
    return null;
  }
}

function isDue(document: Dated): boolean {
  return Date.now() * 1_000 < document.fromWallUs || expiresSoon(document);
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
