/** `watershed pod` verbs that carry pods: as a file, to other hosts here, to Solid servers and back. */
import { isPatternSigned } from '../../../core/consent/consent-log.ts';
import type { Pattern } from '../../../core/schema/consent-documents.ts';
import type { Receipt } from '../../../core/schema/pod-records.ts';
import type { RecordedPod, PodRecords } from '../../../live/client/pod-records.ts';
import type { PodLog } from '../../../live/client/pod-log.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import { readArchive, writeArchive, type PodArchive } from '../../../live/portability/archive.ts';
import { ArchiveFault } from '../../../live/portability/archive-error.ts';
import { findLostNames } from '../../../live/portability/file-names.ts';
import { readFolder } from '../../../live/portability/folder.ts';
import { FORMS, type FormName } from '../../../live/portability/rdf-formats.ts';
import { consentedIn } from '../../../live/portability/owner-documents.ts';
import { contentOfTree } from '../../../live/portability/pod-content.ts';
import { exportPod, importPod } from '../../../live/portability/pod-migration.ts';
import { accessOf } from '../../../live/portability/solid-access.ts';
import { putOnSolidServer } from '../../../live/portability/solid-upload.ts';
import { SolidFault, type SolidPlace } from '../../../live/portability/solid-http.ts';
import { readFromSolidServer } from '../../../live/portability/solid-server.ts';
import type { ResourceTree } from '../../../live/portability/tree.ts';
import { complain, counted } from '../../terminal/lines.ts';
import { checkOutput, readInput, writeOutput } from '../../terminal/files.ts';
import { otherTermsOf } from './policy-options.ts';
import { Misused, USAGE } from '../../terminal/usage.ts';

export interface SolidOptions {
  readonly webId?: string;
  readonly reader?: readonly string[];
  readonly header?: readonly string[];
  readonly force?: boolean;
}

const FORM_TITLES: Readonly<Record<FormName, string>> = {
  turtle: 'Turtle',
  'json-ld': 'JSON-LD',
  'n-quads': 'N-Quads',
};
const EXPECTED = 'expected: an address that ends with “/”, --web-id URL, headers "Name: value"';
const ENDING = '.pod.zip';
const COLUMNS = 80;
const HASH_DIGITS = 12;
const REFUSED = 1;
/** So many names are told. */
const MOST_NAMES = 10;
const PRIVATE_KEY = /^-----BEGIN [A-Z ]*PRIVATE KEY-----/;

/** Says what is wrong with what is carried; throws on what is wrong otherwise. */
export async function refusing(act: () => Promise<number>): Promise<number> {
  try {
    return await act();
  } catch (error) {
    const isOurs = error instanceof ArchiveFault || error instanceof SolidFault;
    if (!isOurs) throw error;
    console.error((error as Error).message);
    return REFUSED;
  }
}

export async function exportArchive(
  owner: PodOwner,
  records: PodRecords,
  log: PodLog,
  name: string,
  file: string | undefined,
  {
    form,
    version = '',
    patterns,
    force,
  }: {
    readonly form: FormName;
    readonly version?: string;
    readonly patterns: readonly Pattern[];
    readonly force?: boolean;
  },
): Promise<number> {
  const to = file ?? `${name.replaceAll(/[^\p{L}\p{N}._-]/gu, '-')}${ENDING}`;
  checkOutput(to, force);
  // Nobody could read the archive.
  if (!patterns.every((one) => one.terms.owner === owner.peer && isPatternSigned(owner.ids, one)))
    throw new Misused('--grant: only grants that you have signed can go along');
  const { number } = records.find(name);
  const usesWith = (held: readonly Receipt[]): Receipt[] => log.keep(number, held);
  const archive = await exportPod(owner, number, { form, version, patterns, usesWith, nowMs: Date.now() });
  const bytes = await writeArchive(archive, owner.identity, owner.ids);
  writeOutput(to, bytes, force, 0o600);
  console.log(`${name}: ${contentsOf(archive)}`);
  console.log(`${to}: ${counted(bytes.length, 'byte')}, signed by you`);
  if (archive.contents.kind === 'tree') tellLostNames(archive.contents.tree, form);
  if (archive.documents.policy?.terms.policy.encryptionRequired)
    console.log('It is open: hosts have this pod sealed, and the archive is yours to keep.');
  return 0;
}

export async function importArchive(
  owner: PodOwner,
  records: PodRecords,
  name: string,
  file: string,
  { home }: { readonly home?: string },
): Promise<number> {
  const archive = await readArchive(readInput(file), owner.ids);
  const known = records.pods.find(({ number }) => number === archive.number);
  if (known?.goneWallUs === 0 && records.living(name) !== known)
    throw GatewayRefused.definitely('NAME_TAKEN', `your book calls this pod ${known.name}`);
  const namesake = records.living(name);
  const isTaken = namesake !== undefined && namesake !== known;
  // A deletion needs no name.
  if (isTaken && archive.contents.kind !== 'none')
    throw GatewayRefused.definitely('NAME_TAKEN', `another pod is called ${name} already`);
  const imported = await importPod(owner, archive, {
    ...{ nowMs: Date.now(), homeRegion: home ?? null },
    noted: known?.policy ?? null,
  });
  if (imported === 'deleted') {
    console.log(
      `${isTaken ? `an earlier ${name}` : name} is deleted there, too: the archive has its deletion`,
    );
    return 0;
  }
  const { policy, vector, wasThere, isFragile, requestsLeftOut } = imported;
  const pod = known ?? records.add(name, policy);
  records.update(pod.number, {
    ...{ name, policy: policy as RecordedPod['policy'], vector: [...vector] },
    ...{ isBegun: true, goneWallUs: 0 },
  });
  console.log(`${name}: ${contentsOf(archive)}, ${wasThere ? 'was there already' : 'written'}`);
  console.log(`policy ${policy.terms.version}: at home in ${policy.terms.homeRegion}`);
  for (const line of otherTermsOf(policy.terms.policy)) console.log(line);
  if (isFragile) console.log('Fragile: one host has it, and its policy lets no second one have it now.');
  if (requestsLeftOut > 0)
    complain(
      `Left out: ${counted(requestsLeftOut, 'request')} for consent that you have not answered yourself.`,
    );
  return 0;
}

/** Checks an archive, and tells what is in it: nobody need be asked. */
export async function showArchive(owner: PodOwner, file: string): Promise<number> {
  const archive = await readArchive(readInput(file), owner.ids);
  const { ownerId, number, madeAt, contents, documents } = archive;
  console.log(
    `pod ${number} of ${ownerId === owner.id ? 'yours' : shorten(ownerId, HASH_DIGITS + 1)}: ${contentsOf(archive)}`,
  );
  console.log(`made ${madeAt.slice(0, 19).replace('T', ' ')}, all checksums and its owner's signature hold`);
  if (documents.policy !== null)
    console.log(`policy ${documents.policy.terms.version}: at home in ${documents.policy.terms.homeRegion}`);
  if (contents.kind === 'tree') showTree(contents.tree);
  return 0;
}

export async function packFolder(
  folder: string,
  file: string | undefined,
  isForced?: boolean,
): Promise<number> {
  if (file !== undefined) checkOutput(file, isForced);
  else if (process.stdout.isTTY) throw new Misused('a tree is no text: name a file, or pipe it to pod write');
  const tree = await readFolder(folder, file);
  const bytes = await contentOfTree(tree);
  tellKeys(tree);
  if (file === undefined) {
    process.stdout.write(bytes);
    return 0;
  }
  writeOutput(file, bytes, isForced);
  showTree(tree);
  console.log(`${file}: ${counted(bytes.length, 'byte')}, for watershed pod write`);
  tellLostNames(tree, 'turtle');
  return 0;
}

/** To a Solid server, where nothing is yet. */
export async function carryArchive(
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
    throw new Misused('a WebID is a URL: --web-id https://ann.example/#me, --reader ID=URL');
  const packed = readInput(file);
  const archive = await readArchive(packed, owner.ids);
  const consented = consentedIn(
    archive.documents,
    owner.ids,
    owner.ids.peerOf(archive.ownerId),
    archive.number,
  );
  const access = accessOf(consented, options.webId, webIds, Date.now());
  const changed = await putOnSolidServer(packed, archive, place, access);
  console.log(`${contentsOf(archive)}, carried to`);
  console.log(place.url);
  for (const { id, until } of access.readers)
    console.log(`${shorten(id, HASH_DIGITS + 1)} reads; its end, ${until.slice(0, 10)}, no server heeds`);
  for (const { id, reason } of access.notCarried)
    console.log(`${shorten(id, HASH_DIGITS + 1)} does not read: ${reason}`);
  for (const line of changed) complain(line);
  return changed.length === 0 ? 0 : REFUSED;
}

/** From a Solid server: the archive that went there, or, if something was changed since, its resources to be written. */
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
  const { tree, packed, notKept } = await readFromSolidServer(place, 'turtle', owner.ids);
  const bytes = packed ?? (await contentOfTree(tree));
  writeOutput(file, bytes, options.force, 0o600);
  showTree(tree);
  console.log(
    packed === null
      ? `${file}: ${counted(bytes.length, 'byte')}, not signed: watershed pod write takes it`
      : `${file}: ${counted(bytes.length, 'byte')}, the archive that was carried there`,
  );
  for (const line of notKept) complain(line);
  return 0;
}

function placeOf(url: string, { header = [] }: SolidOptions): SolidPlace | null {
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

/** Whoever unpacks an archive elsewhere would miss them, and not know it. */
function tellLostNames({ resources }: ResourceTree, form: FormName): void {
  complainOfSome(findLostNames(resources, FORMS[form]));
}

/** The owner's key lies in runs/ of the working folder, so `pack .` takes it along. */
function tellKeys({ resources }: ResourceTree): void {
  const keys = resources.filter(
    (one) => one.kind === 'bytes' && PRIVATE_KEY.test(Buffer.from(one.bytes.subarray(0, 64)).toString()),
  );
  complainOfSome(keys.map(({ path }) => `${path} is a private key: whoever reads the pod will have it`));
}

function complainOfSome(lines: readonly string[]): void {
  for (const line of lines.slice(0, MOST_NAMES)) complain(line);
  if (lines.length > MOST_NAMES) complain(`and so with ${lines.length - MOST_NAMES} more`);
}

function contentsOf({ contents, form }: PodArchive): string {
  if (contents.kind === 'none') return 'deleted, and nothing left';
  if (contents.kind === 'bytes') return `${counted(contents.bytes.length, 'byte')} that are no tree`;
  return `${counted(contents.tree.resources.length, 'resource')} in ${FORM_TITLES[form]}`;
}

function shorten(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}
