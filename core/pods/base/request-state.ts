/** A pod host's state for users' requests, and for its own requests to the KEYS device. */
import {
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  shared,
  text,
  upTo,
  type Of,
} from '../../kernel/shape.ts';
import { agreementKey, MAX_POD_KEYS } from '../../schema/key-bodies.ts';
import { MAX_KNOWN_HOSTS, podReadBody, wrappedKeyShape } from '../../schema/pod-records.ts';
import { podId } from '../../schema/pod-terms.ts';
import { dotShape, MAX_VERSIONS, versionShape } from '../../schema/pod-version.ts';

/** What a host has learnt from the other hosts before a read. */
const freshnessFields = {
  mayBeStale: flag,
  /** The writes that this host lacks, and that cannot be replicated to it. */
  strayWrites: list(dotShape, MAX_VERSIONS),
};
export type Freshness = Pick<Operation, keyof typeof freshnessFields>;

export const WRITING = 0;
export const SETTING_POLICY = 1;
export const DELETING = 2;
export const READING = 3;
/** A consent update. */
export const CONSENTING = 4;
/** A chunk of an upload, and a read that waits for the other hosts' versions. */
export const UPLOADING = 5;
export const POLLING = 6;

/** A request in progress on this host. */
export const operationShape = record({
  key: integer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  asker: peer,
  what: upTo(POLLING),
  pod: podId,
  /** For a write, the new version. `revision` is the replica revision that contains it. */
  version: optional(shared(versionShape)),
  revision: integer,
  /** Identifies a metadata update: the policy version or the hash of a consent update. Otherwise ''. */
  logHash: text(128),
  /** For a read: the request, the hosts that have not reported their versions, and the reported writes that this host lacks. */
  read: optional(shared(podReadBody)),
  silent: list(peer, MAX_KNOWN_HOSTS),
  reported: list(dotShape, MAX_VERSIONS),
  ...freshnessFields,
  /** For a chunk, the number of chunks that its upload has. */
  uploaded: integer,
  /** The other hosts that have confirmed. */
  heard: list(peer, MAX_KNOWN_HOSTS),
  /** The policy version to confirm, or for a consent update the metadata sequence number. */
  metadataVersion: integer,
  majorityUs: integer,
  /** Until this time, an earlier reader may still start using the data. */
  inUseUntilUs: integer,
  dueUs: integer,
  byWallUs: integer,
  /** Id of the pending signing request. */
  signing: integer,
  atWallUs: integer,
  /** While a qualified certificate is being signed, the removed hosts that it names. */
  excepted: optional(list(peer, MAX_KNOWN_HOSTS)),
});
export type Operation = Of<typeof operationShape>;

/** Purposes of a key request: wait for creation, give to a gateway, add to a read, send to a host, import. */
export const WAITING = 0;
export const KEY_FOR_GATEWAY = 1;
export const KEY_FOR_READ = 2;
export const KEY_FOR_HOST = 3;
export const KEY_IMPORT = 4;
/** A pending KEYS request and its recipient. */
export const keyRequestShape = record({
  what: upTo(KEY_IMPORT),
  pod: podId,
  keyId: integer,
  to: peer,
  origin: peer,
  originBoot: integer,
  n: integer,
  attempt: integer,
  agreement: agreementKey,
  /** For KEY_FOR_HOST; see PodKeyCopied. */
  byWallUs: integer,
  /** For KEY_FOR_READ, the keys wrapped so far. */
  wrapped: list(wrappedKeyShape, MAX_POD_KEYS),
  /** For KEY_FOR_READ, the read request. */
  read: optional(shared(podReadBody)),
  ...freshnessFields,
});
export type KeyRequest = Of<typeof keyRequestShape>;
