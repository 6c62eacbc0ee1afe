/** The owner's local list of pods, stored next to the key: their names, policies and last seen versions. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { addedField, flag, integer, list, record, text, type Of } from '../../core/kernel/shape.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import { vectorShape, type Vector } from '../../core/schema/pod-version.ts';
import { writeDurably } from '../base/durable-file.ts';
import { withLock } from '../base/file-lock.ts';
import { fieldsOf, JsonError } from '../base/json-shape.ts';
import { GatewayRefused, type KnownPod, type PodDeletionState, type PodOwner } from './pod-owner.ts';
import { pathOf } from './file-paths.ts';
import { findNamed } from './name-matching.ts';

export const RECORDS_FILE = 'pods.json';
const FORMAT = 2;
const MAX_PODS = 65_536;
export const MAX_NAME_BYTES = 256;
const MAX_HINTED_NAMES = 20;
const recordsShape = record({
  format: integer,
  pods: list(
    record({
      /** The owner's private name for the pod, which is never sent. */
      name: text(MAX_NAME_BYTES),
      number: integer,
      policy: podPolicyShape,
      /** The versions that the owner has seen, used as the context of the next write. */
      vector: vectorShape,
      /** True once a federation has confirmed that the policy is in force. */
      isBegun: flag,
      /** When deletion from all pod hosts was certified, or 0. */
      goneWallUs: integer,
      /** True if the certificate excepts hosts that have left the cluster or were removed. */
      isQualified: addedField(flag),
    }),
    MAX_PODS,
  ),
});
export type RecordedPod = Of<typeof recordsShape>['pods'][number];

export function recordOf(name: string, policy: PodPolicy, isBegun: boolean): RecordedPod {
  const { number } = policy.terms;
  return { name, number, policy, vector: [], isBegun, goneWallUs: 0, isQualified: null } as RecordedPod;
}

/** Several commands may run at once, so every change rereads and rewrites the file under a lock. */
export class PodRecords {
  private noted: RecordedPod[];
  private readonly path: string;
  private readonly owner: PodOwner;

  /** Throws JsonError if the file in the folder is invalid. */
  constructor(folder: string, owner: PodOwner) {
    this.path = join(folder, RECORDS_FILE);
    this.owner = owner;
    this.noted = this.read();
  }

  get pods(): readonly RecordedPod[] {
    return this.noted;
  }

  /** Returns the existing pod with this name, or else the last deleted one. */
  lookUp(name: string): RecordedPod | undefined {
    return this.living(name) ?? findNamed(this.noted, name, (pod) => pod.name);
  }

  /** Like `lookUp`, but throws GatewayRefused if there is no such pod. */
  find(name: string): RecordedPod {
    const found = this.lookUp(name);
    if (found !== undefined) return found;
    const known = this.noted.filter(({ goneWallUs }) => goneWallUs === 0).map((pod) => pod.name);
    const hint =
      known.length === 0
        ? 'you have no pods yet; create one with watershed pod create NAME --home REGION'
        : `there are ${known.slice(0, MAX_HINTED_NAMES).join(', ')}${known.length > MAX_HINTED_NAMES ? ' and more; see pod list' : ''}`;
    throw GatewayRefused.definitely('UNKNOWN_POD', `there is no pod named ${name}; ${hint}`);
  }

  /** Records a new pod before contacting any host, so that a retry creates the same pod. Throws if the name is taken. */
  begin(
    name: string,
    sign: (number: number, before: PodPolicy['terms'] | null) => PodPolicy,
  ): { readonly pod: RecordedPod; readonly isNew: boolean } {
    return this.change(() => {
      const known = this.living(name);
      if (known?.isBegun === true)
        throw GatewayRefused.definitely('NAME_TAKEN', `a pod named ${name} already exists`);
      if (known === undefined) {
        // A random number reveals nothing about the pod.
        const policy = sign(randomBytes(6).readUIntBE(0, 6), null);
        return { pod: this.note(name, policy, false), isNew: true };
      }
      known.policy = sign(known.number, known.policy.terms as PodPolicy['terms']) as RecordedPod['policy'];
      return { pod: known, isNew: false };
    });
  }

  add(name: string, policy: PodPolicy): RecordedPod {
    return this.change(() => this.note(name, policy, true));
  }

  update(number: number, changed: Partial<RecordedPod>): void {
    this.change(() => {
      const pod = this.noted.find((one) => one.number === number);
      if (pod !== undefined) Object.assign(pod, changed);
    });
  }

  /** Records the versions that this device has read or written, by pod number. */
  setVectors(vectors: ReadonlyMap<number, Vector>): void {
    this.change(() => {
      for (const pod of this.noted) pod.vector = [...(vectors.get(pod.number) ?? pod.vector)];
    });
  }

  /** Records deletion certificates, by pod number. */
  markDeleted(certificates: ReadonlyMap<number, PodDeletionState>): void {
    this.change(() => {
      for (const pod of this.noted) {
        const certificate = certificates.get(pod.number);
        if (certificate === undefined) continue;
        pod.goneWallUs = certificate.atWallUs;
        pod.isQualified = certificate.isQualified || null;
      }
    });
  }

  /** Removes a pod whose creation definitely failed. */
  forget(number: number): void {
    this.change(() => (this.noted = this.noted.filter((pod) => pod.number !== number)));
  }

  living(name: string): RecordedPod | undefined {
    const living = this.noted.filter(({ goneWallUs }) => goneWallUs === 0);
    return findNamed(living, name, (pod) => pod.name);
  }

  private note(name: string, policy: PodPolicy, isBegun: boolean): RecordedPod {
    const pod = recordOf(name, policy, isBegun);
    this.noted.push(pod);
    return pod;
  }

  /** Merges the hosts' list of pods into the local list, naming any new pods. Returns the numbers of deleted pods. */
  heed(known: readonly KnownPod[]): ReadonlySet<number> {
    const index = () => new Map(this.noted.map((pod) => [pod.number, pod]));
    let byNumber = index();
    const isNews = ({ number, policy }: KnownPod): boolean => {
      const booked = byNumber.get(number);
      if (policy === null) return false;
      return !booked?.isBegun || booked.goneWallUs > 0 || booked.policy.terms.version < policy.terms.version;
    };
    if (known.some(isNews))
      this.change(() => {
        byNumber = index();
        for (const { number, policy } of known.filter(isNews)) {
          const booked = byNumber.get(number);
          if (booked !== undefined) {
            const isTaken = booked.goneWallUs > 0 && this.living(booked.name) !== undefined;
            const name = isTaken ? `pod-${number}` : booked.name;
            Object.assign(booked, { name, policy, isBegun: true, goneWallUs: 0 });
          } else if (this.noted.length < MAX_PODS) this.note(`pod-${number}`, policy!, true);
        }
      });
    if (this.findRenames(known).length > 0)
      this.change(() => {
        for (const [pod, name] of this.findRenames(known)) pod.name = name;
      });
    return new Set(known.flatMap(({ number, policy }) => (policy === null ? [number] : [])));
  }

  /** A file in a folder is named by its current path, unless the owner has chosen a name, which never has a slash. */
  private findRenames(known: readonly KnownPod[]): [RecordedPod, string][] {
    const holders = new Map<string, number>();
    for (const { number, file } of known) {
      const path = pathOf(file)?.normalize() ?? '';
      if (path.includes('/') && Buffer.byteLength(path) <= MAX_NAME_BYTES) holders.set(path, number);
    }
    const paths = new Map(Array.from(holders, ([path, number]) => [number, path]));
    return this.noted.flatMap((pod): [RecordedPod, string][] => {
      const unnamed = `pod-${pod.number}`;
      if (pod.name !== unnamed && !pod.name.includes('/')) return [];
      const name = paths.get(pod.number) ?? (holders.has(pod.name) ? unnamed : pod.name);
      return name === pod.name ? [] : [[pod, name]];
    });
  }

  private change<T>(act: () => T): T {
    return withLock(`${this.path}.lock`, () => {
      this.noted = this.read();
      const result = act();
      const json = this.owner.toJson(recordsShape, { format: FORMAT, pods: this.noted });
      writeDurably(this.path, `${JSON.stringify(json, null, 1)}\n`, 0o600);
      return result;
    });
  }

  private read(): RecordedPod[] {
    if (!existsSync(this.path)) return [];
    let json: Record<string, unknown>;
    try {
      json = fieldsOf(JSON.parse(readFileSync(this.path, 'utf8')), this.path);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw new JsonError(`${this.path}: the file is truncated or is not a list of pods`);
    }
    const { format, pods } = json;
    if (format !== 1 && format !== FORMAT)
      throw new JsonError(
        `${this.path}: expected format ${FORMAT}, found ${JSON.stringify(format) ?? 'none'}`,
      );
    // Format 1 listed only created pods, and did not record deletions.
    const completed =
      format === 1 && Array.isArray(pods)
        ? pods.map((pod, i) => ({
            ...fieldsOf(pod, `${this.path}.pods[${i}]`),
            isBegun: true,
            goneWallUs: 0,
          }))
        : pods;
    return this.owner.fromJson(recordsShape, { format, pods: completed }, this.path).pods;
  }
}
