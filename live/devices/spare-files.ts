/**
 * Checksummed second copies of the small files that a node needs to start (R6.1-12). The files themselves have no checksums,
 * and a private key with a flipped bit is simply another key.
 */
import { existsSync, lstatSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFolderDurably, writeDurably } from '../base/durable-file.ts';
import { hashBytes, KEY_FILE } from '../base/identity.ts';
import { readIfThere } from './damaged-reads.ts';
import { withReserve } from './reserve.ts';
import {
  BOOT_FILE,
  checkStoredFormat,
  hasStaleSpares,
  SPARE_FOLDER,
  USAGE_MARK_FILE,
} from './stored-format.ts';

interface Rule {
  readonly mode: number;
  /** True if operators may change the file. Only Watershed writes the others, so any difference in them is damage. */
  readonly isEditable?: true;
  /** True if operators delete the file to get a new one. */
  readonly isDeletable?: true;
}

const FILES = {
  [KEY_FILE]: { mode: 0o600 },
  'user/key.pem': { mode: 0o600 },
  [BOOT_FILE]: { mode: 0o644 },
  'cluster.json': { mode: 0o600 },
  'documents.json': { mode: 0o644 },
  'node.yaml': { mode: 0o600, isEditable: true },
  'model-pins.json': { mode: 0o644, isEditable: true, isDeletable: true },
  'users-key.pem': { mode: 0o600, isEditable: true, isDeletable: true },
  'users-cert.pem': { mode: 0o644, isEditable: true, isDeletable: true },
} satisfies Record<string, Rule>;
type Name = keyof typeof FILES;
const NAMES = Object.keys(FILES) as Name[];
const HASH_DIGITS = 64;

interface Copy {
  readonly bytes: Buffer;
  /** The ctime of an editable file. Every write changes it, but decay does not. */
  readonly stamp: string;
}

/** Replaces a file that only Watershed writes. The spare goes first, so a repair completes an interrupted write. */
export function writeWithSpare(folder: string, name: Name, text: string): void {
  withReserve(folder, () => {
    if (existsSync(join(folder, SPARE_FOLDER)))
      writeSpare(folder, name, { bytes: Buffer.from(text), stamp: '' });
    writeDurably(join(folder, name), text, FILES[name].mode);
  });
}

/** Returns the names of the damaged or missing files that have an intact spare. It writes nothing. */
export function findDamagedFiles(folder: string): Name[] {
  if (!existsSync(join(folder, SPARE_FOLDER)) || hasStaleSpares(folder)) return [];
  return NAMES.filter(
    (name) => isLocal(folder, name) && isDamaged(name, readCopy(folder, name), readSpare(folder, name)),
  );
}

/** Restores the damaged files, and returns their names. Their contents stay in the spare folder. Throws UnknownFormat. */
export function repairFiles(folder: string): string[] {
  checkStoredFormat(folder);
  if (hasStaleSpares(folder))
    for (const name of [SPARE_FOLDER, USAGE_MARK_FILE])
      rmSync(join(folder, name), { recursive: true, force: true });
  const names = findDamagedFiles(folder);
  for (const name of names)
    withReserve(folder, () => {
      const path = join(folder, name);
      const damaged = readIfThere(path);
      if (damaged !== null) writeDurably(`${sparePathOf(folder, name)}.damaged`, damaged, 0o600);
      makeFolderDurably(dirname(path), 0o700);
      writeDurably(path, readSpare(folder, name)!.bytes, FILES[name].mode);
    });
  return names;
}

/**
 * Writes the spares that are missing, damaged or older than an edit, but only of the files in `usable`.
 * Returns the names of the files that are in order, and of those that would be if they were in `usable`.
 */
export function updateSpares(
  folder: string,
  usable: readonly string[],
): { intact: string[]; unchecked: string[] } {
  makeFolderDurably(join(folder, SPARE_FOLDER), 0o700);
  const unchecked: string[] = [];
  const isUsable = (name: string): boolean => {
    if (!usable.includes(name)) unchecked.push(name);
    return usable.includes(name);
  };
  const intact = NAMES.filter((name) => {
    if (!isLocal(folder, name)) {
      rmSync(sparePathOf(folder, name), { force: true });
      return isUsable(name);
    }
    const copy = readCopy(folder, name);
    const spare = readSpare(folder, name);
    if (copy === null) return 'isDeletable' in FILES[name];
    if (isDamaged(name, copy, spare)) return false;
    if (copy.stamp === spare?.stamp) return true;
    if (!isUsable(name)) return false;
    writeSpare(folder, name, copy);
    return true;
  });
  return { intact, unchecked };
}

function isDamaged(name: Name, copy: Copy | null, spare: Copy | null): boolean {
  const { isEditable, isDeletable }: Rule = FILES[name];
  if (spare === null) return false;
  if (copy === null) return !isDeletable;
  if (copy.bytes.equals(spare.bytes)) return false;
  // UTF-16 text has single zero bytes, but no text has a run of them.
  return (
    !isEditable ||
    copy.stamp === spare.stamp ||
    copy.bytes.includes('\0\0\0\0') ||
    isCutShort(copy.bytes, spare.bytes)
  );
}

/** Half of node.yaml is often valid YAML. An operator may remove the last lines, but would not also cut one in two. */
function isCutShort(bytes: Buffer, original: Buffer): boolean {
  if (!original.subarray(0, bytes.length).equals(bytes)) return false;
  return bytes.length === 0 || /^[^\r\n]{2,}\r?\n\s*\S/.test(original.toString('latin1', bytes.length - 1));
}

/** A symbolic link is left alone, because the operator has chosen to store that file elsewhere. */
function isLocal(folder: string, name: Name): boolean {
  return lstatSync(join(folder, name), { throwIfNoEntry: false })?.isSymbolicLink() !== true;
}

/** An editable file is read twice, so that a concurrent edit cannot look like decay. */
function readCopy(folder: string, name: Name): Copy | null {
  const path = join(folder, name);
  const bytes = readIfThere(path);
  const { isEditable }: Rule = FILES[name];
  if (bytes === null) return null;
  if (!isEditable) return { bytes, stamp: '' };
  const stamp = String(statSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs);
  return { bytes, stamp: readIfThere(path)?.equals(bytes) === true ? stamp : `${stamp} changing` };
}

function sparePathOf(folder: string, name: Name): string {
  return join(folder, SPARE_FOLDER, name.replace('/', '-'));
}

/** A spare's first line has a hash of everything after the hash, and the stamp. */
function writeSpare(folder: string, name: Name, { bytes, stamp }: Copy): void {
  const rest = Buffer.concat([Buffer.from(` ${stamp}\n`), bytes]);
  writeDurably(sparePathOf(folder, name), Buffer.concat([Buffer.from(hashBytes(rest)), rest]), 0o600);
}

function readSpare(folder: string, name: Name): Copy | null {
  const stored = readIfThere(sparePathOf(folder, name)) ?? Buffer.alloc(0);
  const rest = stored.subarray(HASH_DIGITS);
  if (stored.toString('latin1', 0, HASH_DIGITS) !== hashBytes(rest)) return null;
  const end = rest.indexOf('\n');
  return { stamp: rest.toString('latin1', 1, end), bytes: rest.subarray(end + 1) };
}
