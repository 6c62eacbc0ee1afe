/** The path of a stored file: its folder and its name, joined by slashes. */
import type { FileDetails } from './pod-responses.ts';

/** Path separators, control characters, line separators, bidirectional overrides and unpaired surrogates. */
const UNSAFE = /[/\\\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]|^\.\.?$/gu;

export function cleanName(name: string): string {
  return name.replace(UNSAFE, '_');
}

/** Returns a relative path that is safe to print, and cannot lead out of a folder. */
export function cleanPath(path: string): string {
  return path.split('/').filter(Boolean).map(cleanName).join('/');
}

/** Paths with the same key name the same file. Case matters, but the Unicode form does not, because systems change it. */
export function pathKeyOf(path: string): string {
  return cleanPath(path).normalize();
}

/** Orders an upload. The first of several files with one key is stored, which should be the one that really has that name. */
export function cleanPathsFirst<File extends { readonly path: string }>(files: readonly File[]): File[] {
  const isClean = ({ path }: File): boolean => cleanPath(path) === path;
  return [...files.filter(isClean), ...files.filter((file) => !isClean(file))];
}

export function pathOf({ folder, name }: FileDetails = {}): string | undefined {
  return folder && name ? `${folder}/${name}` : name;
}

/** Returns the keys of all folders that contain a path, starting with the empty key of the top level. */
export function foldersOf(path: string): string[] {
  return pathKeyOf(path)
    .split('/')
    .map((_, depth, names) => names.slice(0, depth).join('/'));
}

export function splitPath(path: string): { folder: string; name: string } {
  const at = path.lastIndexOf('/');
  return { folder: path.slice(0, Math.max(0, at)), name: path.slice(at + 1) };
}
