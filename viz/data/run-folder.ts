/** Opens a run that is stored in a folder. This module needs Node. */
import { createHash } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { RUN_FILES } from '../../sim/record/files.ts';
import { findSession, readSession } from './recording.ts';
import type { RunFiles } from './run-files.ts';
import { RunView } from './run-view.ts';
import { ViewError } from './view.ts';

/** @throws ViewError if the path is missing or is a file */
export function checkFolder(folder: string): void {
  if (!existsSync(folder)) throw new ViewError(`${folder}: no such folder`);
  if (!statSync(folder).isDirectory())
    throw new ViewError(`${folder}: this is a file; name the folder that watershed run wrote`);
}

/**
 * Opens all files of a run at once, and holds them open because rerunning the scenario replaces them.
 * @throws ViewError if the folder is missing
 */
export async function openFolder(folder: string): Promise<RunFiles> {
  checkFolder(folder);
  const handles = new Map<string, FileHandle>();
  for (const name of RUN_FILES)
    if (existsSync(join(folder, name))) handles.set(name, await open(join(folder, name)));
  return {
    label: folder,
    has: (name) => handles.has(name),
    read: async (name, offset, length) => {
      const { buffer, bytesRead } = await handles
        .get(name)!
        .read(Buffer.allocUnsafe(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    },
    close: async () => {
      for (const handle of handles.values()) await handle.close();
    },
  };
}

/**
 * Opens a run, or the newest recording in the folder of a pilot or node.
 * @throws ViewError if the folder is missing, is not a run, or has a malformed line other than a truncated last one
 */
export async function openRun(folder: string): Promise<RunView> {
  const session = findSession(folder);
  return await RunView.open(await (session === null ? openFolder(folder) : readSession(session)), (header) =>
    createHash('sha256').update(JSON.stringify(header)).digest('hex').slice(0, 16),
  );
}
