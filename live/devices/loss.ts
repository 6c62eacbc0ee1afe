/** Remembers that a node has lost records, across restarts, until peers or an operator have accounted for them (R6.1-12). */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder, writeDurably } from '../base/durable-file.ts';
import { readIfThere } from './damaged-reads.ts';
import { withReserve } from './reserve.ts';

export const LOSS_FILE = 'loss.json';

/** The kinds of records, which are accounted for separately. */
const PARTS = {
  ledger: 'ledger entries and decisions',
  policies: 'pod policies, revocations and deletions',
  replicas: 'pods that no other host has',
  usage: 'usage records',
};
export type LossPart = keyof typeof PARTS;
const ALL_PARTS = Object.keys(PARTS) as LossPart[];
export const LOG_PARTS: readonly LossPart[] = ['ledger', 'policies', 'replicas'];

/** The cause of the loss, for each part that is still unaccounted for. */
export type Loss = Partial<Record<LossPart, string>>;

export interface LossReport {
  readonly message: string;
  readonly remedy: string;
}

export function readLoss(folder: string): Loss {
  const bytes = readIfThere(join(folder, LOSS_FILE));
  if (bytes === null) return {};
  try {
    const loss = JSON.parse(bytes.toString()) as Loss;
    if (Object.keys(loss).every((part) => part in PARTS)) return loss;
  } catch {
    // Any part may have been listed.
  }
  return lossOf(ALL_PARTS, `${LOSS_FILE} is damaged`);
}

export function noteLoss(folder: string, parts: readonly LossPart[], cause: string): void {
  writeLoss(folder, { ...readLoss(folder), ...lossOf(parts, cause) });
}

export function clearLoss(folder: string, parts: readonly LossPart[] = ALL_PARTS): void {
  const loss = readLoss(folder);
  for (const part of parts) delete loss[part];
  writeLoss(folder, loss);
}

export function lossOf(parts: readonly LossPart[], cause: string): Loss {
  return Object.fromEntries(parts.map((part) => [part, cause]));
}

function writeLoss(folder: string, loss: Loss): void {
  const path = join(folder, LOSS_FILE);
  if (Object.keys(loss).length > 0)
    return withReserve(folder, () => writeDurably(path, `${JSON.stringify(loss)}\n`));
  rmSync(path, { force: true });
  syncFolder(folder);
}

export function describeLoss(folder: string, loss: Loss): LossReport[] {
  return [...new Set(Object.values(loss))].map((cause) => {
    const parts = ALL_PARTS.filter((part) => loss[part] === cause).map((part) => PARTS[part]);
    return {
      message: `The node has lost records (${cause}). It may lack ${parts.join('; ')}.`,
      remedy: `If other nodes have the records, run them and this node until it has caught up. Otherwise stop it. ${adviseSalvage(folder)}`,
    };
  });
}

export function adviseSalvage(folder: string, beforeCommand = ' '): string {
  return `Restore a backup with \`watershed node restore\`, or keep the intact records:${beforeCommand}watershed node salvage ${folder}`;
}
