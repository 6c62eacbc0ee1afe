/** A subscriber's local copies of usage receipts, for checking bills without trusting the cluster. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { useShape, type UsageRecord } from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { mergeUses } from '../../core/economy/ledger/records.ts';
import type { LiveIds } from '../base/identity.ts';
import { fromJson, JsonError, toJson } from '../base/json-shape.ts';

const RECEIPT_START = '{"id":';

export class Receipts {
  private readonly path: string;
  private readonly ids: LiveIds;

  /** @param genesis the cluster's genesis hash, because a subscriber may have accounts in several clusters */
  constructor(folder: string, genesis: string, ids: LiveIds) {
    this.path = join(folder, `receipts-${genesis.slice(0, 8)}.jsonl`);
    this.ids = ids;
  }

  /** Returns the distinct receipts by date. A truncated last line is ignored, because its answer was lost too. */
  all(): UsageRecord[] {
    if (!existsSync(this.path)) return [];
    const lines = readFileSync(this.path, 'utf8').split('\n');
    const whole = lines.slice(0, -1).filter((line) => line !== '');
    return mergeUses(
      this.ids,
      whole.map((line, i) => this.readOne(line, i + 1)),
    );
  }

  keep(receipts: readonly UsageRecord[]): void {
    const lines = receipts.map((one) => JSON.stringify(toJson(useShape, one, (peer) => this.ids.idOf(peer))));
    if (lines.length > 0)
      appendFileSync(this.path, lines.map((line) => `${line}\n`).join(''), { mode: 0o600 });
  }

  private readOne(line: string, number: number): UsageRecord {
    const place = `${this.path}, line ${number}`;
    // A receipt that was appended after a truncated line shares that line.
    const last = line.slice(Math.max(0, line.lastIndexOf(RECEIPT_START)));
    try {
      return readReceipt(JSON.parse(last), this.ids, place);
    } catch (error) {
      throw error instanceof SyntaxError ? new JsonError(`${place} is not valid JSON`) : error;
    }
  }
}

/** Parses a receipt. Throws JsonError if the gateway's signature is invalid. */
export function readReceipt(json: unknown, ids: LiveIds, place: string): UsageRecord {
  const use = fromJson(useShape, json, ids, place) as UsageRecord;
  if (ids.verify(use.gateway, nameOf(ids, 'use', use), use.signature)) return use;
  throw new JsonError(`${place}: the gateway's signature does not match this receipt`);
}
