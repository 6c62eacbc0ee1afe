/**
 * Records whether a key folder has everything that its operator signed before a rollback. Only such a folder may tell a
 * closed cluster that it has resubmitted. A folder that fills from the closed cluster learns nothing about what was lost.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolderDurably, writeDurably } from '../../base/durable-file.ts';
import { parseJsonLines } from '../../base/json-lines.ts';
import {
  changeKeptFile,
  FILE_MODE,
  FOLDER_MODE,
  KEPT_FOLDER,
  keptFileOf,
  readKeptFile,
} from './kept-folder.ts';

const STATE_FILE = 'state.json';
const NEW_KEY_FILE = 'complete-since-creation';

export interface KeptState {
  /** The folder is complete for rollbacks after this date. Null until it has been filled from an open cluster. */
  readonly completeAfterWallUs: number | null;
  /** The hashes of refused entries about which the operator has been warned. */
  readonly refused: readonly string[];
  /** The date of the rollback after which this operator keeps the books without the missing operators, or null. */
  readonly resumedWallUs: number | null;
}

/** A new key has signed nothing, so its folder is complete for every cluster. */
export function markNewKey(folder: string): void {
  makeFolderDurably(join(folder, KEPT_FOLDER), FOLDER_MODE);
  writeDurably(join(folder, KEPT_FOLDER, NEW_KEY_FILE), '', FILE_MODE);
}

export function readKeptState(folder: string, genesis: string): KeptState {
  const text = readKeptFile(keptFileOf(folder, genesis, STATE_FILE));
  const isNewKey = text === null && existsSync(join(folder, KEPT_FOLDER, NEW_KEY_FILE));
  if (isNewKey) return { completeAfterWallUs: 0, refused: [], resumedWallUs: null };
  const { completeAfterWallUs, refused, resumedWallUs } = parseJsonLines(text ?? '')[0] ?? {};
  return {
    completeAfterWallUs: typeof completeAfterWallUs === 'number' ? completeAfterWallUs : null,
    refused: Array.isArray(refused) ? refused.map(String) : [],
    resumedWallUs: typeof resumedWallUs === 'number' ? resumedWallUs : null,
  };
}

export function updateKeptState(folder: string, genesis: string, change: Partial<KeptState>): void {
  const path = keptFileOf(folder, genesis, STATE_FILE);
  changeKeptFile(path, () => {
    const state = { ...readKeptState(folder, genesis), ...change };
    writeDurably(path, `${JSON.stringify(state)}\n`, FILE_MODE);
  });
}
