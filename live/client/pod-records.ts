/** The owner's local list of pods, stored next to the key: their names, policies and last seen versions. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { addedField, flag, integer, list, record, text, type Of } from '../../core/kernel/shape.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import { vectorShape, type Vector } from '../../core/schema/pod-version.ts';
import { writeDurably } from '../base/durable-file.ts';
import { withLock } from '../base/lock.ts';
import { fieldsOf, JsonError } from '../base/json-shape.ts';
import { GatewayRefused, type KnownPod, type PodDeletionState, type PodOwner } from './pod-owner.ts';
import { pathKeyOf, pathOf } from './file-paths.ts';
import { findNamed } from './name-matching.ts';

export const RECORDS_FILE = 'pods.json';
const FORMAT = 2;
/** The most pods that are copied from the hosts' list. It keeps the file below the largest string that Node can read. */
export const MAX_PODS = 500_000;
export const MAX_NAME_BYTES = 256;
const MAX_HINTED_NAMES = 20;
const recordsShape = record({
  format: integer,
  pods: list(
    record({
      /** A name that the owner chose, `pod-NUMBER`, or a path, which starts with a slash if it has no folder. It is never sent. */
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
    2 * MAX_PODS,
  ),
});
export type RecordedPod = Of<typeof recordsShape>['pods'][number];

export function recordOf(name: string, policy: PodPolicy, isBegun: boolean): RecordedPod {
  const { number } = policy.terms;
  return { name, number, policy, vector: [], isBegun, goneWallUs: 0, isQualified: null } as RecordedPod;
}

interface News {
  readonly policy: PodPolicy;
  readonly pod: RecordedPod | undefined;
}

function hasChosenName({ name, number }: RecordedPod): boolean {
  return name !== `pod-${number}` && !name.includes('/');
}

function recordedNameOf(path: string): string {
  return (path.includes('/') ? path : `/${path}`).normalize();
}

/** Several commands may run at once, so every change rereads and rewrites the file under a lock. */
export class PodRecords {
  private noted: RecordedPod[];
  /** The paths of the files in the listings that `heed` has received, by pod number. */
  private readonly listedPaths = new Map<number, string>();
  /** A cache of the names in `noted`. */
  private names: Set<string> | null = null;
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

  /**
   * Finds a pod by a chosen name, as `pod-NUMBER`, or by its path, in that order. An existing pod precedes a deleted one.
   * Throws GatewayRefused if several listed files have the path.
   */
  lookUp(name: string): RecordedPod | undefined {
    const named = this.lookUpPodName(name);
    if (named !== undefined) return named;
    const key = pathKeyOf(name);
    const files = this.noted.filter(({ number }) => this.listedPaths.get(number)?.normalize() === key);
    if (files.length <= 1) return files[0] ?? this.lookUpRecorded(recordedNameOf(key));
    const names = files.slice(0, MAX_HINTED_NAMES).map(({ number }) => `pod-${number}`);
    throw GatewayRefused.definitely(
      'AMBIGUOUS_NAME',
      `${files.length} files have the path ${key}; see pod list, and name one of ${names.join(', ')}`,
    );
  }

  /** Returns true if `lookUp` takes this name as a file's path. */
  isPath(name: string): boolean {
    return this.lookUpPodName(name) === undefined;
  }

  private lookUpPodName(name: string): RecordedPod | undefined {
    if (name.includes('/')) return undefined;
    return this.lookUpRecorded(name) ?? this.noted.find(({ number }) => name === `pod-${number}`);
  }

  private lookUpRecorded(name: string): RecordedPod | undefined {
    return this.living(name) ?? findNamed(this.noted, name, (pod) => pod.name);
  }

  /** Returns the name to show. A path keeps its leading slash only if it would otherwise name another pod. */
  nameOf({ name }: RecordedPod): string {
    if (!name.startsWith('/')) return name;
    this.names ??= new Set(this.noted.map((pod) => pod.name.normalize()));
    return this.names.has(name.slice(1)) || /^\/pod-\d+$/.test(name) ? name : name.slice(1);
  }

  /** Returns the path of a pod's file, as far as this device knows it. */
  pathOf({ name, number }: RecordedPod): string | undefined {
    return this.listedPaths.get(number) ?? (name.includes('/') ? pathKeyOf(name) : undefined);
  }

  /** Like `lookUp`, but returns a copy with the name to show, and throws GatewayRefused if there is no such pod. */
  find(name: string): RecordedPod {
    const found = this.lookUp(name);
    if (found !== undefined) return { ...found, name: this.nameOf(found) };
    const known = this.noted.filter(({ goneWallUs }) => goneWallUs === 0).map((pod) => this.nameOf(pod));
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
    const isNews = ({ number, vector }: RecordedPod): boolean =>
      vectors.has(number) && JSON.stringify(vectors.get(number)) !== JSON.stringify(vector);
    if (!this.noted.some(isNews)) return;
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
    for (const { number, file, contents, policy } of known) {
      if (file?.name !== undefined) this.listedPaths.set(number, pathOf(file)!);
      else if (policy === null || contents === undefined) this.listedPaths.delete(number);
    }
    const deleted = new Set(known.flatMap(({ number, policy }) => (policy === null ? [number] : [])));
    if (this.findNews(known).length > 0 || this.findRenames().length > 0)
      this.change(() => {
        this.addNews(this.findNews(known), deleted);
        for (const [pod, name] of this.findRenames()) pod.name = name;
      });
    return deleted;
  }

  /** Returns each listed policy that the records lack, with the pod's record if it has one. */
  private findNews(known: readonly KnownPod[]): News[] {
    const byNumber = new Map(this.noted.map((pod) => [pod.number, pod]));
    return known.flatMap(({ number, policy }) => {
      if (policy === null) return [];
      const pod = byNumber.get(number);
      const isNews = !pod?.isBegun || pod.goneWallUs > 0 || pod.policy.terms.version < policy.terms.version;
      return isNews ? [{ policy, pod }] : [];
    });
  }

  private addNews(news: readonly News[], deleted: ReadonlySet<number>): void {
    if (this.noted.length + news.length > MAX_PODS)
      this.noted = this.noted.filter((pod) => hasChosenName(pod) || !deleted.has(pod.number));
    const taken = new Set(
      this.noted.filter((pod) => pod.goneWallUs === 0).map((pod) => pod.name.normalize()),
    );
    for (const { policy, pod } of news) {
      const unnamed = `pod-${policy.terms.number}`;
      if (pod !== undefined) {
        const name = pod.goneWallUs > 0 && taken.has(pod.name.normalize()) ? unnamed : pod.name;
        taken.add(name.normalize());
        Object.assign(pod, { name, policy, isBegun: true, goneWallUs: 0 });
      } else if (this.noted.length < MAX_PODS) this.note(unnamed, policy, true);
    }
  }

  /** A file is named by its current path, unless the owner has chosen a name, or the path is too long or ambiguous. */
  private findRenames(): [RecordedPod, string][] {
    const paths = new Map(Array.from(this.listedPaths, ([number, path]) => [number, recordedNameOf(path)]));
    const counts = new Map<string, number>();
    for (const path of paths.values()) counts.set(path, (counts.get(path) ?? 0) + 1);
    return this.noted.flatMap((pod): [RecordedPod, string][] => {
      const path = paths.get(pod.number);
      if (hasChosenName(pod) || (path === undefined && !counts.has(pod.name))) return [];
      const isUsable =
        path !== undefined && counts.get(path) === 1 && Buffer.byteLength(path) <= MAX_NAME_BYTES;
      const name = isUsable ? path : `pod-${pod.number}`;
      return name === pod.name ? [] : [[pod, name]];
    });
  }

  private change<T>(act: () => T): T {
    return withLock(`${this.path}.lock`, () => {
      this.noted = this.read();
      const result = act();
      this.names = null;
      const json = this.owner.toJson(recordsShape, { format: FORMAT, pods: this.noted });
      writeDurably(this.path, `${JSON.stringify(json)}\n`, 0o600);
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
