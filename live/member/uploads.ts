/** Writes to an existing pod: finishes its upload, replaces its contents or changes its name. */
import { cleanName, pathKeyOf, pathOf, splitPath } from '../client/file-paths.ts';
import { groupByPath } from '../client/pod-library.ts';
import { GatewayRefused, versionsWithPrefix, type PodOwner } from '../client/pod-owner.ts';
import { MAX_NAME_BYTES, type RecordedPod } from '../client/pod-records.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import { paragraph, type Child, type Show } from './elements.ts';
import type { Session } from './session.ts';
import { receive, transfer } from './transfers.ts';
import { describeVersion } from './wording.ts';
import { formatBytes } from '../../formats/quantity-text.ts';

export const MAX_FILE_BYTES = 100e6;

/** A pod with the name and folder of its file. */
export type NamedPod = RecordedPod & { readonly folder?: string };

export function checkSize({ name, size }: File, limit = MAX_FILE_BYTES): void {
  if (size > limit) throw new Error(`${name} is too large. Choose a file of at most ${formatBytes(limit)}.`);
}

function readName(text: string): string {
  const name = text
    .normalize()
    .replace(/\p{Cc}/gu, ' ')
    .trim();
  if (name === '' || Buffer.byteLength(name) > MAX_NAME_BYTES) throw new Error('Give the file a short name.');
  return name;
}

async function write(
  owner: PodOwner,
  { policy, name, folder = '', vector }: NamedPod,
  chosen: File,
  options: TransferOptions,
): Promise<Child> {
  const file = { name, folder, type: chosen.type, modifiedMs: chosen.lastModified };
  const { isFragile, isSuperseded } = await owner.upload(policy, chosen, {
    ...options,
    context: vector,
    file,
  });
  if (isSuperseded)
    throw new Error(
      `${name} was uploaded before, and a newer version has replaced it. To store it again, refresh the list and use “Replace contents” under “More”.`,
    );
  const sentences = [
    `${name} is stored.`,
    isFragile && 'Only one computer has it so far, so keep your own copy.',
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

/** Replaces only the versions that the question describes. */
export async function replaceFile(
  { owner, files }: Session,
  pod: NamedPod,
  file: File,
  show: Show,
): Promise<Child> {
  checkSize(file);
  await files.refresh([pod.number]);
  const listed = files.find(pod.number);
  if (!listed?.policy) throw new Error('This file is no longer listed.');
  const { versions, vector } = listed;
  // Another device may have renamed the file.
  const current = { ...pod, ...splitPath(listed.path), vector: [...vector] };
  const lines = [
    `Replace the contents of ${current.name} with ${file.name}? This cannot be undone.`,
    ...(listed.isShared ? ['This file is shared, and its readers will get the new contents.'] : []),
    ...versions.map(
      ({ sizeBytes, wallUs, file: stored }) =>
        `Stored: ${describeVersion({ sizeBytes, modifiedMs: stored?.modifiedMs ?? wallUs / 1_000 })}`,
    ),
    `On this device: ${describeVersion({ sizeBytes: file.size, modifiedMs: file.lastModified })}`,
  ];
  if (!confirm(lines.join('\n'))) return false;
  return transfer(show, (options) => write(owner, current, file, options));
}

/** A name is stored with a version, so the file is written again. */
export async function renameFile(
  { owner, files }: Session,
  pod: NamedPod,
  text: string,
  show: Show,
): Promise<Child> {
  const name = cleanName(readName(text));
  const path = pathOf({ ...pod, name })!;
  // Only a whole listing shows that a name is free.
  await files.refresh();
  if (
    groupByPath(files.library.pods)
      .get(pathKeyOf(path))
      ?.some(({ number }) => number !== pod.number)
  )
    throw new Error(`You already have a file named ${path}. Choose another name.`);
  return transfer(show, async (options) => {
    const found = await owner.open(pod.number);
    const [version, ...others] = versionsWithPrefix(found, '');
    if (found.mayBeStale) throw GatewayRefused.definitely('MAY_BE_STALE', '');
    if (version === undefined || others.length > 0)
      throw new Error('This file has no single version. Use “Replace contents” first.');
    const { type = '', modifiedMs: lastModified = version.wallUs / 1_000 } = version.file ?? {};
    const file = new File([await receive(version, options)], name, { type, lastModified });
    return write(owner, { ...pod, name, vector: [...found.vector] }, file, options);
  });
}
