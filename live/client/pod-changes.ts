/**
 * The deletions and policies that an owner's folder keeps for one cluster (R6.1-14). The file holds pod numbers, and no
 * names. Every change is one appended line, so several commands can write at once.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import { formatJsonLines, parseJsonLines } from '../base/json-lines.ts';
import type { PodOwner } from './pod-owner.ts';

/** A policy, with the time by which hosts had it. */
export interface KeptPolicy {
  readonly policy: PodPolicy;
  readonly wallUs: number;
}

type Line =
  | { readonly deleted: number; readonly wallUs: number }
  | { readonly policy: unknown; readonly wallUs: number }
  | { readonly resubmitted: true; readonly wallUs: number };

export class PodChanges {
  /** The time by which each pod was deleted, by number. */
  readonly deletions = new Map<number, number>();
  /** Each pod's policies after the first, oldest first. */
  readonly policies = new Map<number, KeptPolicy[]>();
  /** The date of the latest rollback after which everything has been resubmitted. */
  resubmittedWallUs = 0;
  private readonly path: string;
  private readonly owner: PodOwner;

  /** @param owner the client whose peer numbers the policies use */
  constructor(folder: string, genesis: string, owner: PodOwner) {
    this.path = join(folder, `pod-changes-${genesis.replace(/\W/g, '').slice(0, 16)}.jsonl`);
    this.owner = owner;
    if (existsSync(this.path)) this.apply(parseJsonLines(readFileSync(this.path, 'utf8')) as Line[]);
  }

  /**
   * Records that these pods are deleted, and these policies in force, at `wallUs`. A record from before the latest
   * rollback does not make a new one redundant, because the pod may have had another history since.
   */
  add(
    deleted: readonly number[],
    policies: readonly PodPolicy[],
    wallUs: number,
    rollbackWallUs: number,
  ): void {
    const isNewDeletion = (number: number): boolean => (this.deletions.get(number) ?? 0) <= rollbackWallUs;
    const isNewPolicy = ({ terms }: PodPolicy): boolean => {
      const last = this.policies.get(terms.number)?.at(-1);
      if (last === undefined) return terms.version > 1;
      return last.wallUs <= rollbackWallUs || last.policy.terms.version < terms.version;
    };
    this.append([
      ...deleted.filter(isNewDeletion).map((number) => ({ deleted: number, wallUs })),
      ...policies
        .filter(isNewPolicy)
        .map((one) => ({ policy: this.owner.toJson(podPolicyShape, one), wallUs })),
    ]);
  }

  markResubmitted(rollbackWallUs: number): void {
    this.append([{ resubmitted: true, wallUs: rollbackWallUs }]);
  }

  private append(lines: readonly Line[]): void {
    if (lines.length === 0) return;
    this.apply(lines);
    appendFileSync(this.path, formatJsonLines(lines), { mode: 0o600, flush: true });
  }

  private apply(lines: readonly Line[]): void {
    for (const line of lines) {
      const { wallUs } = line;
      if ('deleted' in line) this.deletions.set(line.deleted, wallUs);
      if ('resubmitted' in line) this.resubmittedWallUs = wallUs;
      if (!('policy' in line)) continue;
      const policy = this.owner.fromJson(podPolicyShape, line.policy, this.path) as PodPolicy;
      const { number } = policy.terms;
      this.policies.set(number, [...(this.policies.get(number) ?? []), { policy, wallUs }]);
    }
  }
}
