/** Exports a pod from one federation and imports it into another (R6.2-3). The key stays with the owner. */
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import { mergeLogs, isEmptyLog, pruneLog } from '../../core/consent/consent-log.ts';
import { EMPTY_CONSENT_LOG, type ConsentLog, type Pattern } from '../../core/schema/consent-documents.ts';
import { expiryOf, withHome } from '../../core/schema/location-policy.ts';
import { deletionHash } from '../../core/schema/pod-documents.ts';
import type { Receipt } from '../../core/schema/pod-records.ts';
import { collect, sourceOf, type ByteSource } from '../base/byte-source.ts';
import { hashBytes, signHash } from '../base/identity.ts';
import { cleanDetails } from '../client/pod-details.ts';
import { GatewayRefused, versionsWithPrefix, type PodContents, type PodOwner } from '../client/pod-owner.ts';
import type { OpenPod, OpenVersion, TransferOptions } from '../client/pod-responses.ts';
import type { PodArchive } from './archive.ts';
import { hashPieces, measureLarge } from './large-archive.ts';
import { MAX_ARCHIVE_BYTES, MAX_RESOURCE_BYTES } from './limits.ts';
import type { RdfFormatName } from './rdf-formats.ts';
import { MAX_RECEIPTS } from './owner-documents.ts';
import { contentOfTree, isTree, treeOfContent } from './pod-content.ts';

export interface ExportOptions extends TransferOptions {
  readonly form: RdfFormatName;
  readonly nowMs: number;
  /** A hash prefix that selects one of several concurrent versions. */
  readonly version?: string;
  /** Standing consents that the owner gave to readers. Hosts learn of a consent only when it is used. */
  readonly patterns?: readonly Pattern[];
  /** Merges the hosts' receipts with those that the owner has collected. By default only the hosts' are archived. */
  readonly usesWith?: (held: readonly Receipt[]) => readonly Receipt[];
  /** Buffers the downloaded contents. By default they stay in memory. */
  readonly spool?: (pieces: AsyncIterable<Uint8Array>) => Promise<ByteSource>;
  /** If this is given, a possibly stale read calls it, and is exported instead of being refused. */
  readonly onStale?: (() => void) | undefined;
}

/** Returns a pod's current state as an archive, or its deletion if it was deleted. Throws GatewayRefused or ArchiveError. */
export async function exportPod(
  owner: PodOwner,
  number: number,
  options: ExportOptions,
): Promise<PodArchive> {
  const common = {
    ownerId: owner.id,
    number,
    madeAt: new Date(options.nowMs).toISOString(),
    form: options.form,
  };
  const places = await owner.where(number);
  if (places.some(({ isDeleted }) => isDeleted) && (await hasSignedDeletion(owner, number))) {
    const signature = signHash(owner.identity, deletionHash(owner.ids, owner.peer, number));
    const deletion = { owner: owner.peer, number, signature };
    return {
      ...common,
      contents: { kind: 'none' },
      documents: { policy: null, deletion, consent: EMPTY_CONSENT_LOG, receipts: [] },
    } as PodArchive;
  }
  const found = await owner.open(number, { which: options.version ? 'all' : 'last' });
  if (found.mayBeStale) (options.onStale ?? refuseStale)();
  const { consentLog, receipts } = await owner.say(number, {});
  const given = { ...EMPTY_CONSENT_LOG, patterns: [...(options.patterns ?? [])] };
  const consent = mergeLogs(owner.ids, owner.peer, consentLog, given);
  const version = chooseVersion(found, options.version ?? '');
  const contents = await downloadContents(version, options);
  const file = cleanDetails(version.file ?? {});
  const uses = (options.usesWith?.(receipts) ?? receipts).slice(-MAX_RECEIPTS);
  const documents = {
    policy: found.policy,
    deletion: null,
    consent,
    receipts: uses,
  } as PodArchive['documents'];
  return { ...common, contents, documents, ...(Object.keys(file).length > 0 && { file }) };
}

function refuseStale(): never {
  const detail = 'the read may lack the latest write; check with pod where';
  throw GatewayRefused.temporarily('MAY_BE_STALE', detail);
}

async function downloadContents(
  version: OpenVersion,
  options: ExportOptions,
): Promise<PodArchive['contents']> {
  const pieces = version.download(options);
  const source = await (options.spool?.(pieces) ?? collect(pieces).then(sourceOf));
  const { size } = source;
  if (size > MAX_RESOURCE_BYTES && (size > MAX_ARCHIVE_BYTES || !isTree(await source.read(0, 1_024))))
    return measureLarge(source, options);
  const bytes = await source.read(0, size);
  const tree = await treeOfContent(bytes);
  return tree === null ? { kind: 'bytes', bytes } : { kind: 'tree', tree };
}

/** Checks for the owner's own earlier signature, so that a host cannot trick the owner into signing a deletion. */
async function hasSignedDeletion(owner: PodOwner, number: number): Promise<boolean> {
  return (await owner.pods()).some((pod) => pod.number === number && pod.policy === null);
}

export interface ImportOptions extends TransferOptions {
  readonly nowMs: number;
  readonly homeRegion?: string | null;
  /** The latest policy in the owner's local records. */
  readonly noted?: PodPolicy | null;
}

export interface Imported {
  /** The pod's policy in the target federation. */
  readonly policy: PodPolicy;
  readonly vector: PodContents['vector'];
  /** True if the same contents were already there, so nothing was written. */
  readonly wasThere: boolean;
  readonly isFragile: boolean;
  readonly hasDetails: boolean;
  /** Consent requests that the owner never answered. Hosts accept those only from their authors. */
  readonly requestsLeftOut: number;
}

/**
 * Imports an archive into the federation that `owner` is connected to. The pod keeps the owner's latest policy, or gets
 * a successor if its home region changes. Consents and withdrawals carry over. Throws GatewayRefused if the pod was
 * deleted there or has different contents.
 */
export async function importPod(
  owner: PodOwner,
  { ownerId, number, contents, documents, file = {} }: PodArchive,
  { nowMs, homeRegion = null, noted = null, ...transfer }: ImportOptions,
): Promise<Imported | 'deleted'> {
  if (ownerId !== owner.id)
    throw GatewayRefused.definitely('NOT_YOURS', `the archive belongs to the owner ${ownerId}`);
  if (contents.kind === 'none') {
    const { isCertified, isQualified, missing } = await owner.remove(number);
    if (isCertified || isQualified) return 'deleted';
    const detail = `the pod is deleted in the target federation; ${missing.join(', ')} has not confirmed`;
    throw new GatewayRefused({
      code: 'NOT_CERTIFIED',
      definite: false,
      retryable: true,
      retryAfterMs: 0,
      detail,
    });
  }
  const places = await owner.where(number);
  if (places.some(({ isDeleted }) => isDeleted))
    throw GatewayRefused.definitely(
      'DELETED',
      'the pod was deleted in the target federation, which cannot be undone',
    );
  const known = Math.max(0, ...places.map(({ policyVersion }) => policyVersion));
  const there = places.some(({ sizes }) => sizes.length > 0) ? await owner.open(number) : null;
  if (there?.mayBeStale) refuseStale();
  const data =
    contents.kind === 'large'
      ? contents.source
      : contents.kind === 'tree'
        ? await contentOfTree(contents.tree)
        : contents.bytes;
  const sha256 = contents.kind === 'large' ? contents.sha256 : hashBytes(data as Uint8Array);
  const others: OpenVersion[] = [];
  // Hash the bytes, so that "already present" also means readable.
  for (const version of there?.versions ?? [])
    if ((await hashPieces(version.download(transfer))) !== sha256) others.push(version);
  if (others.length > 0) {
    const detail = `the target pod already has different contents: ${others.map(({ content }) => content.hash.slice(0, 12)).join(', ')}`;
    throw GatewayRefused.definitely('NOT_EMPTY', detail);
  }
  const carried = documents.policy!;
  const held = there?.policy ?? (known === 0 ? null : await findPolicy(owner, number));
  const isSettled =
    there !== null &&
    there.policy.terms.version >= carried.terms.version &&
    (homeRegion ?? there.policy.terms.homeRegion) === there.policy.terms.homeRegion;
  const policy = isSettled
    ? there.policy
    : chooseImportPolicy(owner, { carried, held, noted, known }, homeRegion, nowMs);
  if (policy !== there?.policy) await owner.setPolicy(policy);
  const consent = pruneLog(documents.consent, nowMs * 1_000);
  // The withdrawals precede the contents, so that an interrupted import leaves nothing for a withdrawn grant to read.
  const { withdrawals, all } = consent;
  if (withdrawals.length > 0 || all !== null) await owner.say(number, { withdrawals, all });
  const written =
    there === null
      ? await owner.upload(policy, data, { ...transfer, file })
      : { vector: there.vector, isFragile: false, hasDetails: false, isSuperseded: false };
  if (written.isSuperseded)
    throw GatewayRefused.definitely('NOT_EMPTY', 'a later write has already replaced the imported contents');
  const requestsLeftOut = await importConsent(owner, number, consent);
  return {
    policy,
    vector: written.vector,
    wasThere: there !== null,
    isFragile: written.isFragile,
    hasDetails: written.hasDetails,
    requestsLeftOut,
  };
}

/** Imports delegations, and then decisions. Returns the number of skipped requests. */
async function importConsent(owner: PodOwner, number: number, log: ConsentLog): Promise<number> {
  const { patterns } = log;
  const matters = log.matters.filter(({ proposal, understood, decided }) =>
    [proposal.terms.proposer, understood?.by, decided?.by].includes(owner.peer),
  );
  try {
    for (const part of [{ patterns }, { matters }])
      if (!isEmptyLog({ ...EMPTY_CONSENT_LOG, ...part })) await owner.say(number, part);
  } catch (error) {
    if (!(error instanceof GatewayRefused)) throw error;
    const { code, retryable, retryAfterMs, message } = error;
    const detail = `the pod is written, but your consents may not be in force in the target federation: ${message}`;
    throw new GatewayRefused({ code, definite: false, retryable, retryAfterMs, detail });
  }
  return log.matters.length - matters.length;
}

/** A pod's policy according to the archive, the hosts and the owner's records. */
interface Policies {
  readonly carried: PodPolicy;
  readonly held: PodPolicy | null;
  readonly noted: PodPolicy | null;
  /** The highest policy version that any host reports. */
  readonly known: number;
}

async function findPolicy(owner: PodOwner, number: number): Promise<PodPolicy | null> {
  return (await owner.pods()).find((pod) => pod.number === number)?.policy ?? null;
}

function laterOf(one: PodPolicy, other: PodPolicy | null): PodPolicy {
  return other !== null && other.terms.version > one.terms.version ? other : one;
}

/**
 * Chooses the policy for an import. It is based on the latest one, so that an old archive cannot lift a legal hold,
 * encryption or a region limit. Expired retention is the exception, so that a backup can undo a mistyped period.
 */
function chooseImportPolicy(
  owner: PodOwner,
  { carried, held, noted, known }: Policies,
  homeRegion: string | null,
  nowMs: number,
): PodPolicy {
  const latest = laterOf(laterOf(carried, held), noted);
  const { terms } = latest;
  const isOver = hasExpired(latest, nowMs);
  // Hosts would accept the expired policy and then treat the pod as deleted.
  if (isOver && hasExpired(carried, nowMs))
    throw GatewayRefused.definitely(
      'EXPIRED',
      'the retention period of the pod has expired; unpack the archive to get its files',
    );
  const home = homeRegion ?? terms.homeRegion;
  if (home === terms.homeRegion && (known < terms.version || held?.signature === latest.signature) && !isOver)
    return latest;
  const { policy } = terms;
  const { retention } = (isOver ? carried : latest).terms.policy;
  const allowedRegions = policy.crossBorderAllowed
    ? [...withHome(home, policy.allowedRegions)]
    : policy.allowedRegions;
  const version = Math.max(known, terms.version) + 1;
  return owner.signPolicy(
    terms.number,
    version,
    home,
    { ...policy, allowedRegions, retention },
    terms.sinceWallUs,
  );
}

function hasExpired({ terms }: PodPolicy, nowMs: number): boolean {
  return (expiryOf(terms.policy, terms.sinceWallUs) ?? Infinity) <= nowMs * 1_000;
}

function chooseVersion(found: OpenPod, beginning: string): OpenVersion {
  const chosen = versionsWithPrefix(found, beginning);
  if (chosen.length === 1) return chosen[0]!;
  const hashes = versionsWithPrefix(found, '')
    .map(({ content }) => content.hash.slice(0, 12))
    .join(', ');
  throw GatewayRefused.definitely(
    'SEVERAL_VERSIONS',
    `${chosen.length} versions match; choose with --version: ${hashes}`,
  );
}
