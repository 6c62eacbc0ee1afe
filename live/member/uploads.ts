/** Writes a member's files: new uploads, interrupted ones, replacements and changes of name. */
import { withHome, type DataLocationPolicy } from '../../core/schema/location-policy.ts';
import { cleanName, pathKeyOf, pathOf } from '../client/file-paths.ts';
import { GatewayRefused, versionsWithPrefix, type PodOwner } from '../client/pod-owner.ts';
import { MAX_NAME_BYTES, type RecordedPod } from '../client/pod-records.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import { uploadBatch } from './batch-upload.ts';
import { field, filesAction, note, paragraph, select, stack, type Child, type Show } from './elements.ts';
import type { Session } from './session.ts';
import { receive, transfer } from './transfers.ts';
import { describeRegion, formatSize } from './wording.ts';

const MAX_FILE_BYTES = 100e6;
/** More than encryption adds to the largest file. */
const OVERHEAD_BYTES = 4_000;

/** A pod with the name and folder of its file. */
export type NamedPod = RecordedPod & { readonly folder?: string };

export async function uploadForm(session: Session, onChange: () => void): Promise<HTMLElement> {
  const { owner } = session;
  const { region: home, cluster } = await session.client.calls.first(10_000);
  const regions = home.split('/').map((_, i, parts) => parts.slice(0, parts.length - i).join('/'));
  const place = select(
    regions.map((one) => [one, `${one === home ? 'Only' : 'Anywhere'} in ${describeRegion(one)}`]),
  );
  const limit = await findSizeLimit(owner);
  const uploadMany = (files: File[], show: Show): Promise<Child> => {
    const policy = policyFor(home, place.value);
    return uploadBatch(
      {
        owner,
        records: session.records,
        cluster,
        home,
        policy,
        shouldReplace: false,
        maxFileBytes: limit,
        onChange,
      },
      files,
      show,
    );
  };
  const upload = async (files: File[], show: Show): Promise<Child> => {
    if (files.length !== 1) return uploadMany(files, show);
    const [file] = files;
    checkSize(file, limit);
    return transfer(show, async (options) => {
      const pod = await beginPod(session, readName(file.name), home, place.value);
      return write(owner, pod, file, options);
    }).finally(onChange);
  };
  return stack(
    filesAction(
      'Upload files',
      { multiple: true },
      upload,
      'primary',
      field('Where may a new file be stored?', place),
    ),
    filesAction('Upload a folder', { webkitdirectory: true }, uploadMany),
    note(
      `Up to ${formatSize(limit)} per file. Each file gets its own pod (a personal data store), encrypted with a key that the service holds.`,
    ),
  );
}

/** Hosts state their own limit when they are asked about any pod. */
async function findSizeLimit(owner: PodOwner): Promise<number> {
  const limits = (await owner.where(1)).flatMap(({ maxPodBytes }) => maxPodBytes ?? []);
  return Math.min(MAX_FILE_BYTES, limits.length > 0 ? Math.max(...limits) - OVERHEAD_BYTES : Infinity);
}

function checkSize({ name, size }: File, limit = MAX_FILE_BYTES): void {
  if (size > limit) throw new Error(`${name} is too large. Choose a file of at most ${formatSize(limit)}.`);
}

function readName(text: string): string {
  const name = text
    .normalize()
    .replace(/\p{Cc}/gu, ' ')
    .trim();
  if (name === '' || Buffer.byteLength(name) > MAX_NAME_BYTES) throw new Error('Give the file a short name.');
  return name;
}

function nameTaken(name: string): Error {
  return new Error(`You already have a file named ${name}. Rename or replace it under “More”.`);
}

async function checkPathIsFree(owner: PodOwner, path: string, ownNumber?: number): Promise<void> {
  const pods = (await owner.pods()).filter(({ file }) => pathKeyOf(pathOf(file) ?? '') === pathKeyOf(path));
  if (pods.some(({ number }) => number !== ownNumber)) throw nameTaken(path);
}

function policyFor(home: string, place: string): DataLocationPolicy {
  const crossBorderAllowed = place !== home;
  return {
    allowedRegions: crossBorderAllowed ? [...withHome(home, [place])] : [],
    crossBorderAllowed,
    requiredRegion: null,
    encryptionRequired: true,
    retention: { maxDays: null, legalHold: false },
  };
}

/** Creates a pod, or returns that of an unfinished upload with this name, whose chunks the hosts may still have. */
async function beginPod(
  { owner, records }: Session,
  name: string,
  home: string,
  place: string,
): Promise<RecordedPod> {
  await checkPathIsFree(owner, name);
  const policy = policyFor(home, place);
  const earlier = records.living(name);
  if (earlier !== undefined) {
    if (await hasContents(owner, earlier)) throw nameTaken(name);
    if (earlier.policy.terms.policy.allowedRegions.join() !== policy.allowedRegions.join())
      throw new Error(`You began to upload ${name} with another choice of place. Finish or delete it below.`);
    return earlier;
  }
  const { pod } = records.begin(name, (number) => owner.signPolicy(number, 1, home, policy));
  await owner.setPolicy(pod.policy).catch((error: unknown) => {
    if (error instanceof GatewayRefused && error.definite) records.forget(pod.number);
    throw error;
  });
  return pod;
}

async function hasContents(owner: PodOwner, { number }: RecordedPod): Promise<boolean> {
  return (await owner.where(number)).some(({ sizes }) => sizes.length > 0);
}

async function write(
  owner: PodOwner,
  { policy, name, folder = '', vector }: NamedPod,
  chosen: File,
  options: TransferOptions,
): Promise<Child> {
  const file = { name, folder, type: chosen.type, modifiedMs: chosen.lastModified };
  const { isFragile, hasDetails, isSuperseded } = await owner.upload(policy, chosen, {
    ...options,
    context: vector,
    file,
  });
  if (isSuperseded)
    throw new Error(
      `${name} was uploaded before, and a newer version has replaced it. To store it again, reload this page and use “Replace contents” under “More”.`,
    );
  const sentences = [
    `${name} is stored.`,
    isFragile && 'Only one computer has it so far, so keep your own copy.',
    !hasDetails && 'Other devices will not see its name, because the service needs an upgrade.',
  ];
  return paragraph(sentences.filter(Boolean).join(' '), 'good');
}

/** Writes a file to a pod that has no contents. The pod takes the file's name. */
export async function finishUpload(
  { owner }: Session,
  pod: NamedPod,
  file: File,
  show: Show,
): Promise<Child> {
  checkSize(file);
  return transfer(show, (options) => write(owner, { ...pod, name: readName(file.name) }, file, options));
}

export async function replaceFile({ owner }: Session, pod: NamedPod, file: File, show: Show): Promise<Child> {
  checkSize(file);
  if (!confirm(`Replace the contents of ${pod.name} with ${file.name}?`)) return false;
  return transfer(show, async (options) => {
    const vector = (await hasContents(owner, pod)) ? [...(await owner.look(pod.number)).vector] : [];
    return write(owner, { ...pod, vector }, file, options);
  });
}

/** A name is stored with a version, so the file is written again. */
export async function renameFile(
  { owner, records }: Session,
  pod: NamedPod,
  text: string,
  show: Show,
): Promise<Child> {
  const name = cleanName(readName(text));
  const path = pathOf({ ...pod, name })!;
  if ((records.living(path) ?? pod).number !== pod.number) throw nameTaken(path);
  await checkPathIsFree(owner, path, pod.number);
  return transfer(show, async (options) => {
    const found = await owner.open(pod.number);
    const [version, ...others] = versionsWithPrefix(found, '');
    if (found.mayBeStale) throw GatewayRefused.definitely('MAY_BE_STALE', '');
    if (version === undefined || others.length > 0)
      throw new Error('This file has no single version. Use “Replace contents” first.');
    const { type = '', modifiedMs: lastModified = version.wallUs / 1_000 } = version.file ?? {};
    const file = new File([await receive(version, options)], name, { type, lastModified });
    const result = await write(owner, { ...pod, name, vector: [...found.vector] }, file, options);
    if (Buffer.byteLength(path) <= MAX_NAME_BYTES) records.update(pod.number, { name: path });
    return result;
  });
}
