/** The `watershed pod` subcommands that export and import archives, and transfer them to and from Solid servers. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isPatternSigned } from '../../../core/consent/consent-log.ts';
import type { Pattern } from '../../../core/schema/consent-documents.ts';
import type { Receipt } from '../../../core/schema/pod-records.ts';
import type { RecordedPod, PodRecords } from '../../../live/client/pod-records.ts';
import type { PodLog } from '../../../live/client/pod-log.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import { piecesOf, sourceOf, withProgress, type ByteSource } from '../../../live/base/byte-source.ts';
import { openFileSource, spoolStream, type FileSource } from '../../../live/base/file-source.ts';
import { MAX_FILE_BYTES } from '../../../live/client/pod-upload.ts';
import type { PodArchive } from '../../../live/portability/archive.ts';
import { openArchive, packArchive, restoreLarge } from '../../../live/portability/large-archive.ts';
import { findUnportableNames } from '../../../live/portability/file-names.ts';
import { readFolder } from '../../../live/portability/folder.ts';
import { MAX_ARCHIVE_BYTES } from '../../../live/portability/limits.ts';
import { RDF_FORMATS, type RdfFormatName } from '../../../live/portability/rdf-formats.ts';
import { authorisedReadersIn } from '../../../live/portability/owner-documents.ts';
import { contentOfTree } from '../../../live/portability/pod-content.ts';
import { exportPod, importPod } from '../../../live/portability/pod-migration.ts';
import { accessOf } from '../../../live/portability/solid-access.ts';
import { putOnSolidServer } from '../../../live/portability/solid-upload.ts';
import { SolidError, type SolidLocation } from '../../../live/portability/solid-http.ts';
import { getLargeContents, readFromSolidServer } from '../../../live/portability/solid-server.ts';
import type { ResourceTree } from '../../../live/portability/tree.ts';
import { printError } from '../../terminal/lines.ts';
import { checkOutput, writeOutput } from '../../terminal/files.ts';
import { pathInFolder } from './local-disk.ts';
import { describeEncryptionAndRetention } from './policy-options.ts';
import {
  endProgress,
  printDetails,
  saveStream,
  SHOW_PROGRESS,
  warnOfSingleReplica,
  warnOfStaleRead,
} from './transfers.ts';
import { confirmDestruction, type YesOption } from '../../terminal/confirm.ts';
import { UsageError, USAGE, REFUSED } from '../../terminal/usage.ts';
import { printJson } from '../../terminal/json.ts';
import { policyToJson } from './pod-json.ts';
import { counted } from '../../../formats/quantity-text.ts';

export interface SolidOptions {
  readonly webId?: string;
  readonly reader?: readonly string[];
  readonly header?: readonly string[];
  readonly force?: boolean;
}

const FORM_TITLES: Readonly<Record<RdfFormatName, string>> = {
  turtle: 'Turtle',
  'json-ld': 'JSON-LD',
  'n-quads': 'N-Quads',
};
const EXPECTED = 'expected a URL that ends with “/”, --web-id URL, and "Name: value" headers';
const ENDING = '.pod.zip';
const COLUMNS = 80;
const HASH_DIGITS = 12;
/** Maximum number of warnings to list. */
const MOST_NAMES = 10;
const PRIVATE_KEY = /^-----BEGIN [A-Z ]*PRIVATE KEY-----/;

/** The files that the running command has open. */
const opened = new AsyncLocalStorage<FileSource[]>();

async function hold(opening: Promise<FileSource>): Promise<ByteSource> {
  const file = await opening;
  opened.getStore()!.push(file);
  return file;
}

async function readArchiveFile(owner: PodOwner, file: string): ReturnType<typeof openArchive> {
  return openArchive(
    await hold(openFileSource(file, MAX_FILE_BYTES + MAX_ARCHIVE_BYTES)),
    owner.ids,
    SHOW_PROGRESS,
  ).finally(endProgress);
}

/** Runs `act`, and closes its files. */
export async function withArchiveFiles(act: () => Promise<number>): Promise<number> {
  const files: FileSource[] = [];
  try {
    return await opened.run(files, act).finally(endProgress);
  } finally {
    for (const file of files) await file.close();
  }
}

export async function exportArchive(
  owner: PodOwner,
  records: PodRecords,
  log: PodLog,
  name: string,
  file: string | undefined,
  {
    format: form,
    version = '',
    patterns,
    force,
    allowStale,
  }: {
    readonly format: RdfFormatName;
    readonly version?: string;
    readonly patterns: readonly Pattern[];
    readonly force?: boolean;
    readonly allowStale?: boolean;
  },
): Promise<number> {
  const to = file ?? pathInFolder('.', `${name.replaceAll(/[^\p{L}\p{N}._-]/gu, '-')}${ENDING}`);
  checkOutput(to, force);
  // An archive with another owner's grant would fail verification on import.
  if (!patterns.every((one) => one.terms.owner === owner.peer && isPatternSigned(owner.ids, one)))
    throw new UsageError('--grant: only grants that you signed can be exported');
  const { number } = records.find(name);
  const usesWith = (held: readonly Receipt[]): Receipt[] => log.keep(number, held);
  const archive = await exportPod(owner, number, {
    form,
    version,
    patterns,
    usesWith,
    nowMs: Date.now(),
    ...SHOW_PROGRESS,
    spool: (pieces) => hold(spoolStream(pieces, Infinity)),
    onStale: allowStale === true ? warnOfStaleRead : undefined,
  }).catch((error: unknown) => {
    if (error instanceof GatewayRefused && error.code === 'MAY_BE_STALE')
      error.message = 'the latest write may be missing; --allow-stale exports anyway';
    throw error;
  });
  const size = await saveStream(to, await packArchive(archive, owner.identity, owner.ids), {
    force,
    mode: 0o600,
  });
  console.log(`${name}: ${contentsOf(archive)}`);
  console.log(`${to}: ${counted(size, 'byte')}, signed by you`);
  if (archive.contents.kind === 'tree') warnOfLostNames(archive.contents.tree, form);
  if (archive.documents.policy?.terms.policy.encryptionRequired)
    console.log('The archive is not encrypted, although the pod is. Store it safely.');
  return 0;
}

/** Asks unless the pod is deleted here already, or no host has heard of it. */
async function confirmImportedDeletion(
  owner: PodOwner,
  number: number,
  file: string,
  yes: boolean | undefined,
): Promise<void> {
  const places = await owner.where(number);
  if (places.some(({ isDeleted }) => isDeleted)) return;
  if (places.every(({ isSilent, policyVersion }) => !isSilent && policyVersion === 0)) return;
  const description = [`${file} records a deletion, so importing it permanently deletes the pod here too.`];
  await confirmDestruction({ description, yes });
}

export async function importArchive(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  file: string,
  { home, yes }: YesOption & { readonly home?: string },
): Promise<number> {
  const { archive } = await readArchiveFile(owner, file);
  const known = records.pods.find(({ number }) => number === archive.number);
  if (known?.goneWallUs === 0 && records.living(name) !== known)
    throw GatewayRefused.definitely('NAME_TAKEN', `this pod is already in your pod list as ${known.name}`);
  const namesake = records.living(name);
  const isTaken = namesake !== undefined && namesake !== known;
  // Importing the archive of a deleted pod uses no pod name, so there can be no name conflict.
  if (isTaken && archive.contents.kind !== 'none')
    throw GatewayRefused.definitely('NAME_TAKEN', `another pod is already named ${name}`);
  if (archive.contents.kind === 'none' && archive.ownerId === owner.id)
    await confirmImportedDeletion(owner, archive.number, file, yes);
  const imported = await importPod(owner, archive, {
    nowMs: Date.now(),
    homeRegion: home ?? null,
    ...SHOW_PROGRESS,
    noted: known?.policy ?? null,
  }).finally(endProgress);
  if (imported === 'deleted') {
    console.log(
      `${isTaken ? `an earlier ${name}` : name} is now deleted here too, because the archive records its deletion`,
    );
    return 0;
  }
  const { policy, vector, wasThere, isFragile, requestsLeftOut } = imported;
  const pod = known ?? records.add(name, policy);
  records.update(pod.number, {
    name,
    policy: policy as RecordedPod['policy'],
    vector: [...vector],
    isBegun: true,
    goneWallUs: 0,
  });
  console.log(`${name}: ${contentsOf(archive)}, ${wasThere ? 'already present' : 'written'}`);
  console.log(`policy ${policy.terms.version}: home region ${policy.terms.homeRegion}`);
  for (const line of describeEncryptionAndRetention(policy.terms.policy)) console.log(line);
  if (isFragile) warnOfSingleReplica();
  if (requestsLeftOut > 0)
    printError(`Omitted ${counted(requestsLeftOut, 'request')} for consent that you have not answered.`);
  return 0;
}

/** Verifies an archive offline and prints its contents. */
export async function showArchive(owner: PodOwner, file: string, json: boolean): Promise<number> {
  const { archive } = await readArchiveFile(owner, file);
  const { ownerId, number, madeAt, contents, documents } = archive;
  if (json) {
    printJson({
      owner: ownerId,
      number,
      created: madeAt,
      isDeleted: contents.kind === 'none',
      sizeBytes:
        contents.kind === 'large'
          ? contents.source.size
          : contents.kind === 'bytes'
            ? contents.bytes.length
            : null,
      policy: documents.policy && policyToJson(documents.policy.terms),
      file: archive.file ?? null,
      resources:
        contents.kind === 'tree' ? contents.tree.resources.map(({ path, kind }) => ({ path, kind })) : [],
    });
    return 0;
  }
  console.log(
    `pod ${number} of ${ownerId === owner.id ? 'yours' : shorten(ownerId, HASH_DIGITS + 1)}: ${contentsOf(archive)}`,
  );
  console.log(
    `created ${madeAt.slice(0, 19).replace('T', ' ')} UTC; checksums and owner's signature are valid`,
  );
  if (documents.policy !== null)
    console.log(`policy ${documents.policy.terms.version}: home region ${documents.policy.terms.homeRegion}`);
  printDetails(archive.file);
  if (contents.kind === 'tree') showTree(contents.tree);
  return 0;
}

export async function packFolder(
  folder: string,
  file: string | undefined,
  isForced?: boolean,
): Promise<number> {
  if (file !== undefined) checkOutput(file, isForced);
  else if (process.stdout.isTTY)
    throw new UsageError('the output is binary; name a file, or pipe it to watershed pod write');
  const tree = await readFolder(folder, file);
  const bytes = await contentOfTree(tree);
  warnOfPrivateKeys(tree);
  if (file === undefined) {
    process.stdout.write(bytes);
    return 0;
  }
  writeOutput(file, bytes, isForced);
  showTree(tree);
  console.log(`${file}: ${counted(bytes.length, 'byte')}, for watershed pod write`);
  warnOfLostNames(tree, 'turtle');
  return 0;
}

/** Uploads an archive to an unused URL on a Solid server. */
export async function uploadArchive(
  owner: PodOwner,
  file: string,
  url: string,
  options: SolidOptions,
): Promise<number> {
  const place = placeOf(url, options);
  if (options.webId === undefined || place === null) {
    console.error(EXPECTED);
    return USAGE;
  }
  const webIds = new Map((options.reader ?? []).map((pair) => pair.split(/=(.*)/s, 2) as [string, string]));
  if (![options.webId, ...webIds.values()].every((webId) => URL.canParse(webId)))
    throw new UsageError('a WebID must be a URL, e.g. --web-id https://ann.example/#me or --reader ID=URL');
  const { archive, packed } = await readArchiveFile(owner, file);
  const consented = authorisedReadersIn(
    archive.documents,
    owner.ids,
    owner.ids.peerOf(archive.ownerId),
    archive.number,
  );
  const access = accessOf(consented, options.webId, webIds, Date.now());
  const changed = await putOnSolidServer(packed, archive, place, access, SHOW_PROGRESS).finally(endProgress);
  console.log(`${contentsOf(archive)}, uploaded to`);
  console.log(place.url);
  for (const { id, until } of access.readers)
    console.log(
      `${shorten(id, HASH_DIGITS + 1)} can read it; the server will not enforce the expiry on ${until.slice(0, 10)}`,
    );
  for (const { id, reason } of access.notCarried)
    console.log(`${shorten(id, HASH_DIGITS + 1)} has no access: ${reason}`);
  for (const line of changed) printError(line);
  return changed.length === 0 ? 0 : REFUSED;
}

/** Downloads a pod from a Solid server: as the signed archive if it is unchanged, or else as unsigned resources. */
export async function fetchArchive(
  owner: PodOwner,
  url: string,
  file: string,
  options: SolidOptions,
): Promise<number> {
  const place = placeOf(url, options);
  if (place === null) {
    console.error(EXPECTED);
    return USAGE;
  }
  checkOutput(file, options.force);
  const { tree, packed, notKept, large } = await readFromSolidServer(place, 'turtle', owner.ids);
  let source: ByteSource;
  let signed: AsyncIterable<Uint8Array> | null = null;
  if (large === null) source = sourceOf(packed ?? (await contentOfTree(tree)));
  else {
    source = await hold(
      spoolStream(
        withProgress(getLargeContents(place), 'receiving' as const, Infinity, SHOW_PROGRESS.onProgress),
      ),
    );
    if (source.size > MAX_FILE_BYTES)
      throw new SolidError(`${place.url}: its contents exceed a pod's limit of 1 GiB`);
    signed = await restoreLarge(large, source, owner.ids, SHOW_PROGRESS);
    printWarnings(tree.resources.map(({ path }) => `${path}: is left out, as the pod holds one large file`));
  }
  const size = await saveStream(file, signed ?? piecesOf(source), { force: options.force, mode: 0o600 });
  if (large === null) showTree(tree);
  console.log(
    (packed ?? signed) === null
      ? `${file}: ${counted(size, 'byte')}, unsigned; store it with watershed pod write`
      : `${file}: ${counted(size, 'byte')}, the signed archive that was uploaded`,
  );
  for (const line of notKept) printError(line);
  return 0;
}

function placeOf(url: string, { header = [] }: SolidOptions): SolidLocation | null {
  const headers = header.map((line) => /^([\w-]+):\s*(.*)$/.exec(line));
  if (!/^https?:\/\/[^?#]*\/$/.test(url) || !URL.canParse(url) || headers.includes(null)) return null;
  return {
    url: new URL(url).href,
    headers: Object.fromEntries(headers.map((parts) => [parts![1]!, parts![2]!])),
  };
}

function showTree({ resources }: ResourceTree): void {
  for (const resource of resources) {
    const isGraph = resource.kind === 'graph';
    const size = isGraph
      ? counted(resource.canonical.split('\n').length - 1, 'triple')
      : counted(resource.bytes.length, 'byte');
    const line = `  ${size.padStart(15)}  ${resource.path}`;
    console.log(shorten(line, COLUMNS));
  }
}

/** Warns about file names that would be lost when the archive is unpacked on another system. */
function warnOfLostNames({ resources }: ResourceTree, form: RdfFormatName): void {
  printWarnings(findUnportableNames(resources, RDF_FORMATS[form]));
}

/** Warns about private keys. The owner's key is in runs/ by default, so `pack .` would include it. */
function warnOfPrivateKeys({ resources }: ResourceTree): void {
  const keys = resources.filter(
    (one) => one.kind === 'bytes' && PRIVATE_KEY.test(Buffer.from(one.bytes.subarray(0, 64)).toString()),
  );
  printWarnings(keys.map(({ path }) => `${path} is a private key; anyone who reads the pod will get it`));
}

function printWarnings(lines: readonly string[]): void {
  for (const line of lines.slice(0, MOST_NAMES)) printError(line);
  if (lines.length > MOST_NAMES) printError(`and ${lines.length - MOST_NAMES} more like this`);
}

function contentsOf({ contents, form }: PodArchive): string {
  if (contents.kind === 'none') return 'deleted, no contents';
  if (contents.kind === 'large') return `${counted(contents.source.size, 'byte')} of raw data`;
  if (contents.kind === 'bytes') return `${counted(contents.bytes.length, 'byte')} of raw data`;
  return `${counted(contents.tree.resources.length, 'resource')} in ${FORM_TITLES[form]}`;
}

function shorten(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}
