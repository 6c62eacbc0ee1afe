/** Reads the data files that a scenario names. This is the only file of this folder that uses Node. */
import { accessSync, closeSync, constants, openSync, readSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, relative, resolve, sep } from 'node:path';
import { CHUNK_BYTES, type DataContent } from './data-content.ts';
import { DataError } from '../../../formats/csv/data-error.ts';

/**
 * Reads a file whose name is relative to a scenario. A scenario may come from someone else, and its data ends up in
 * shared results, so files outside its folder need `allowOutside`. Throws DataError.
 */
export function readDataFile(scenarioPath: string, name: string, allowOutside: boolean): DataContent {
  const folder = resolve(dirname(scenarioPath));
  const path = resolve(folder, name.replaceAll('\\', '/'));
  const refuseOutside = (base: string, target: string, cause: string): void => {
    const way = relative(base, target);
    if (allowOutside || (way.split(sep)[0] !== '..' && !isAbsolute(way))) return;
    throw new DataError(
      0,
      `${cause} outside the scenario's folder; move it there, or pass --allow-outside-data`,
    );
  };
  // Check the name first, so that errors do not reveal which files exist elsewhere.
  refuseOutside(folder, path, 'this file is');
  try {
    const real = realpathSync(path);
    refuseOutside(realpathSync(folder), real, 'a symbolic link leads to a file');
    const stat = statSync(real);
    if (!stat.isFile()) throw new DataError(0, 'this is not a regular file; name the file with the data');
    accessSync(real, constants.R_OK);
    return () => readChunks(real);
  } catch (error) {
    if (error instanceof DataError) throw error;
    const { code } = error as NodeJS.ErrnoException;
    const isAbsent = code === 'ENOENT' || code === 'ENOTDIR';
    throw new DataError(
      0,
      isAbsent
        ? "there is no such file; paths are relative to the scenario's folder"
        : `this file cannot be read (${code})`,
    );
  }
}

function* readChunks(path: string): Generator<Uint8Array> {
  const file = openSync(path, 'r');
  try {
    for (;;) {
      const chunk = new Uint8Array(CHUNK_BYTES);
      const length = readSync(file, chunk);
      if (length === 0) return;
      yield chunk.subarray(0, length);
    }
  } finally {
    closeSync(file);
  }
}
