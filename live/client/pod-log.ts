/** The owner's local access log of each pod. Hosts store a limited number of receipts, so a device takes over the oldest (R6.2-1). */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { receiptShape, type Receipt } from '../../core/schema/pod-records.ts';
import type { Dot } from '../../core/schema/pod-version.ts';
import { writeDurably } from '../base/durable-file.ts';
import { withLock } from '../base/lock.ts';
import { JsonError } from '../base/json-shape.ts';
import { GatewayRefused, type PodDescription, type PodOwner } from './pod-owner.ts';

/** Half the number of receipts that hosts store for a single reader. */
export const HALF_RECEIPT_LIMIT = 64;
/** The number of latest receipts that stay on the hosts, for the owner's other devices. */
const KEPT_RECEIPTS = 32;

export class PodLog {
  private readonly folder: string;
  private readonly owner: PodOwner;

  /** @param folder the owner's folder, which holds the key and the pod records */
  constructor(folder: string, owner: PodOwner) {
    this.folder = folder;
    this.owner = owner;
  }

  /** Returns the collected receipts of a pod, oldest first. Throws JsonError with the line number if the file is corrupt. */
  read(number: number): Receipt[] {
    const path = this.pathOf(number);
    if (!existsSync(path)) return [];
    const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
    return lines.map((line, i) => {
      const place = `${path}:${i + 1}`;
      try {
        return this.owner.fromJson(receiptShape, JSON.parse(line), place) as Receipt;
      } catch (error) {
        if (!(error instanceof SyntaxError)) throw error;
        throw new JsonError(`${place}: the line is truncated or corrupt`);
      }
    });
  }

  /** Durably stores the receipts that are new, and returns all receipts. */
  keep(number: number, receipts: readonly Receipt[]): Receipt[] {
    if (receipts.length === 0) return this.read(number);
    const path = this.pathOf(number);
    return withLock(`${path}.lock`, () => {
      const known = this.read(number);
      const names = new Set(known.map((one) => this.nameOf(one)));
      const news = receipts.filter((one) => !names.has(this.nameOf(one)));
      const all = [...known, ...news].sort((one, other) => one.wallUs - other.wallUs);
      const lines = all.map((receipt) => `${JSON.stringify(this.owner.toJson(receiptShape, receipt))}\n`);
      if (news.length > 0) writeDurably(path, lines.join(''), 0o600);
      return all;
    });
  }

  /** Counts the receipts that another of the owner's devices collected, and that hosts have since dropped. */
  countElsewhere(number: number, { taken }: PodDescription): number {
    const known = this.read(number);
    const countHere = (one: Dot): number =>
      new Set(known.filter(({ dot }) => covers(one, dot)).map(({ dot }) => dot.n)).size;
    return taken.reduce((sum, one) => sum + one.n - countHere(one), 0);
  }

  /** Takes over the oldest receipts before the hosts' logs fill up and block reads. If a host refuses, the next call tries again. */
  async makeRoom(number: number): Promise<void> {
    try {
      const description = await this.owner.look(number);
      if (description.receipts.length < HALF_RECEIPT_LIMIT) return;
      this.keep(number, description.receipts);
      await this.owner.takeOver(number, { ...description, receipts: oldestOf(description.receipts) });
    } catch (error) {
      if (!(error instanceof GatewayRefused)) throw error;
    }
  }

  /** Returns a receipt's unique key. Its dot (host and counter) is not enough: a host that lost data may reuse it. */
  private nameOf({ dot, asker, askerBoot, n }: Receipt): string {
    const [host, by] = [dot.host, asker].map((peer) => this.owner.ids.idOf(peer));
    return `${host} ${dot.epoch} ${dot.n} ${by} ${askerBoot} ${n}`;
  }

  private pathOf(number: number): string {
    return join(this.folder, `uses-${number}.jsonl`);
  }
}

/** Returns all but the latest receipts. Hosts drop receipts in the order of their numbers, which a clock may contradict. */
function oldestOf(receipts: readonly Receipt[]): Receipt[] {
  const oldest = receipts.toSorted((one, other) => one.wallUs - other.wallUs).slice(0, -KEPT_RECEIPTS);
  return receipts.filter(({ dot }) => oldest.some((one) => covers(one.dot, dot)));
}

function covers(last: Dot, dot: Dot): boolean {
  return dot.host === last.host && dot.epoch === last.epoch && dot.n <= last.n;
}
