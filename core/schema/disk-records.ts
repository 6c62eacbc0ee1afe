import { conductRecordShape, evidenceRecordShape } from './index-records.ts';
import { modelRecordShape } from './model-record.ts';
import { agentRecordShape } from './agent-plan.ts';
import { certificateShape, seedShape } from './admission-documents.ts';
import { addedField, flag, integer, list, optional, record, text, type Of } from '../kernel/shape.ts';
import {
  absenceRecordShape,
  knownHostsRecordShape,
  podMetadataShape,
  podRecordShape,
} from './pod-records.ts';
import { stagedRecordShape } from './pod-chunks.ts';
import { versioned } from '../kernel/versions.ts';
import { diskRecordVersion1 } from '../../migrations/records/disk-records.ts';

/** A node's disk is a key-value store. Keys are strings such as `node` or `agent/…`, ordered by code unit. */
const MAX_DISK_KEY_BYTES = 160;
export const diskKey = text(MAX_DISK_KEY_BYTES);

/** The counters that keep a node's manifest versions increasing across restarts. */
const nodeRecordShape = record({ epoch: integer, manifestVersion: integer });
export type NodeRecord = Readonly<Of<typeof nodeRecordShape>>;
export const NODE_KEY = 'node';

/** The maximum number of members that a node remembers on disk. */
export const MAX_KNOWN_MEMBERS = 16;
/** The first incarnation reserved for the latest boot, and the members to contact after a restart (R5.1-1). */
const membershipRecordShape = record({ incarnation: integer, known: list(seedShape, MAX_KNOWN_MEMBERS) });
export const MEMBERSHIP_KEY = 'membership';

/** The certificate that the node obtained at run time, and whether it has left its cluster. */
const affiliationRecordShape = record({ certificate: optional(certificateShape), hasLeft: flag });
export type AffiliationRecord = Readonly<Of<typeof affiliationRecordShape>>;
export const AFFILIATION_KEY = 'affiliation';

/** A record that a feature encodes and decodes itself; see `core/feature/feature.ts`. */
export const featureName = text(32);
export const featureDocument = text(1 << 16);
const featureRecordShape = record({ feature: featureName, document: featureDocument });

const recordKinds = {
  node: optional(nodeRecordShape),
  membership: optional(membershipRecordShape),
  agent: optional(agentRecordShape),
  affiliation: optional(affiliationRecordShape),
  knownHosts: optional(knownHostsRecordShape),
  pod: optional(podRecordShape),
  podMetadata: optional(podMetadataShape),
  model: optional(modelRecordShape),
  evidence: optional(evidenceRecordShape),
  conduct: optional(conductRecordShape),
  feature: addedField(featureRecordShape),
  podAbsence: addedField(absenceRecordShape),
  podStaged: addedField(stagedRecordShape),
};
/** A union of all record types: at most one field is not null. */
export const diskRecordShape = versioned(record(recordKinds), diskRecordVersion1(recordKinds));
export type DiskRecord = Readonly<Of<typeof diskRecordShape>>;

/** Returns false for records that a backup must not restore: counters (risk of reuse), agents and transfers (may have ended). */
export function outlivesBackup({ node, agent, podStaged }: DiskRecord): boolean {
  return node === null && agent === null && podStaged === null;
}

export function recordOf(sort: Partial<DiskRecord>): DiskRecord {
  // Built field by field, because a spread gives each object its own hidden class, which costs about 500 bytes.
  return {
    node: sort.node ?? null,
    membership: sort.membership ?? null,
    agent: sort.agent ?? null,
    affiliation: sort.affiliation ?? null,
    knownHosts: sort.knownHosts ?? null,
    pod: sort.pod ?? null,
    podMetadata: sort.podMetadata ?? null,
    model: sort.model ?? null,
    evidence: sort.evidence ?? null,
    conduct: sort.conduct ?? null,
    feature: sort.feature ?? null,
    podAbsence: sort.podAbsence ?? null,
    podStaged: sort.podStaged ?? null,
  };
}

export const diskEntryShape = record({ key: diskKey, record: diskRecordShape });
export type DiskEntry = Readonly<Of<typeof diskEntryShape>>;

/** Replaces the record under a key, or deletes it if `record` is null. */
const diskWriteShape = record({ key: diskKey, record: optional(diskRecordShape) });
export type DiskWrite = Readonly<Of<typeof diskWriteShape>>;

/** The maximum number of writes in one STORE, which is atomic. */
export const MAX_DISK_WRITES = 16;
export const storeShape = record({ writes: list(diskWriteShape, MAX_DISK_WRITES) });

/** The maximum number of entries in one LOADED. */
export const MAX_DISK_PAGE = 64;
