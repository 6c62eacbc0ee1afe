/** Rules for the names of a model's files. Archives, ONNX graphs and the hub all supply names, and none of them is trusted. */

/** A model cannot be used. The message names the cause and any remedy. */
export class ModelError extends Error {
  override readonly name = 'ModelError';
}

/** Some exporters write one file per tensor, so a large model can have about a thousand. */
export const MAX_FILES = 4_096;
const MAX_DEPTH = 8;
const MAX_PART_BYTES = 255;
/** Characters that are invisible, come from invalid UTF-8, or have a special meaning on some file system. */
const UNSAFE_CHARACTER = /[\p{Cc}\p{Cf}\p{Cs}\ufffd:*?"<>|]/u;
const WINDOWS_DEVICE = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i;

/** Returns why `name` is not a safe relative path on every platform, or null if it is safe. */
export function findPathError(name: string): string | null {
  if (name.startsWith('/') || /^[a-z]:/i.test(name)) return 'is an absolute path';
  if (name.includes('\\')) return 'contains a backslash';
  const parts = name.split('/');
  if (parts.includes('..')) return "leaves the model's folder";
  if (parts.length > MAX_DEPTH || parts.some((part) => Buffer.byteLength(part) > MAX_PART_BYTES))
    return 'is too long';
  const isUnsafe = (part: string): boolean =>
    part === '' || /[. ]$/.test(part) || UNSAFE_CHARACTER.test(part) || WINDOWS_DEVICE.test(part);
  return parts.some(isUnsafe) ? 'is not a portable file name' : null;
}

/** Throws a ModelError unless all names are safe and can exist together on a file system that ignores case. */
export function checkFileNames(names: readonly string[]): void {
  if (names.length > MAX_FILES)
    throw new ModelError(`the model has ${names.length} files; the limit is ${MAX_FILES}`);
  const fold = (name: string): string => name.normalize('NFC').toUpperCase().toLowerCase();
  const seen = new Set<string>();
  for (const name of names) {
    const error = findPathError(name) ?? (seen.has(fold(name)) ? 'appears twice (ignoring case)' : null);
    if (error !== null) throw new ModelError(`the file name ${quoteName(name)} ${error}`);
    seen.add(fold(name));
  }
  for (const name of names)
    for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1))
      if (seen.has(fold(name.slice(0, end))))
        throw new ModelError(`${quoteName(name.slice(0, end))} is both a file and a folder`);
}

/** Quotes and shortens an untrusted name for an error message. */
export function quoteName(name: string): string {
  return JSON.stringify(name.length > 80 ? `${name.slice(0, 80)}...` : name);
}
