import { ACCELERATOR, KEYS, type Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { refsIn } from '../base/contents.ts';
import type { Machine } from '../world/machine.ts';
import type { OwnedPod, PodRequest } from '../people/pods/owned-pod.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';

/** The location of a blob: the memory of a running node, or the disk of any node. */
export interface Copy {
  readonly node: number;
  readonly place: 'memory' | 'disk';
}

/** An agent's task. Like a request, it is an origin of prompts. */
export interface AgentTask {
  /** Index among all requested agents. */
  readonly agent: number;
  readonly label: string;
  readonly cluster: number;
  readonly want: Pick<RequestSpec, 'model' | 'minTrust' | 'allowedRegions'>;
}

export type ContentOrigin = UserRequest | AgentTask;

/** The provenance of one blob. Every request creates two blobs, so the lists are shared, and replaced instead of mutated. */
interface Content {
  /** Hashes of the blobs that this blob derives from. Empty if a user wrote it. */
  inputs: readonly string[];
  /** The requests and agents from whose prompts this blob derives. */
  requests: readonly ContentOrigin[];
  /** The nodes whose devices produced this blob. */
  makers: readonly number[];
  /** A flat list of pairs: a node that received the blob, and the boot (`startCount`) in which it last received it. */
  readonly holders: number[];
}

interface Job {
  readonly startCount: number;
  readonly inputs: readonly string[];
  /** The hash of the last piece. */
  piece: string | null;
}

/**
 * Tracks the provenance of every blob: its inputs and the nodes that hold it. Only users (prompts) and devices
 * (results) can create blobs, so a reference to any other blob is a forgery.
 */
export class Lineage {
  /** For each node, the latest candidate entry that an index node sent it about each peer. */
  readonly offered = new Map<number, Map<Peer, kinds.Candidate>>();
  private readonly contents = new Map<string, Content>();
  private readonly ofPods = new Map<string, OwnedPod>();
  private readonly writes = new Map<string, PodRequest>();
  /** Running accelerator jobs, keyed by `jobOf`. */
  private readonly jobs = new Map<number, Job>();

  /** Returns the pod that a blob was written to, if any. */
  podOf(hash: string): OwnedPod | undefined {
    return this.ofPods.get(hash);
  }

  /** Returns the owner's write request for a plaintext blob, if any. */
  writeOf(hash: string): PodRequest | undefined {
    return this.writes.get(hash);
  }

  isMinted(hash: string): boolean {
    return this.contents.has(hash);
  }

  /** Returns true if `hash` is `source` or derives from it, directly or indirectly. */
  derivesFrom(hash: string, source: string): boolean {
    if (hash === source) return this.isMinted(hash);
    const content = this.contents.get(hash);
    return content !== undefined && content.inputs.some((input) => this.derivesFrom(input, source));
  }

  /** Returns the requests and agents from whose prompts a blob derives. */
  requestsOf(hash: string): readonly ContentOrigin[] {
    return this.contents.get(hash)?.requests ?? NONE;
  }

  isMadeBy(hash: string, node: number): boolean {
    return this.contents.get(hash)?.makers.includes(node) === true;
  }

  /** Returns every location of a blob, including the disks of nodes that are down. */
  copiesOf(hash: string, machines: readonly Machine[]): Copy[] {
    const content = this.contents.get(hash);
    if (content === undefined) return [];
    const copies: Copy[] = [];
    const { holders } = content;
    for (let i = 0; i < holders.length; i += 2) {
      const { isUp, startCount } = machines[holders[i]];
      if (isUp && startCount === holders[i + 1]) copies.push({ node: holders[i], place: 'memory' });
    }
    for (const [node, { disk }] of machines.entries())
      if (disk.holds(hash)) copies.push({ node, place: 'disk' });
    return copies;
  }

  /** Must be called for every envelope that a node or user sends. */
  onSent(world: World, envelope: Envelope): void {
    const { kind, from } = envelope;
    if (kind === kinds.ASK && from >= world.machines.length) {
      const request = world.users.requestOf(envelope);
      if (request !== null) this.mintPrompt(envelope.body.prompt.hash, request);
    } else if (kind === kinds.AGENT && from >= world.machines.length) {
      const task = world.owners.agentOf(envelope)?.asked ?? null;
      if (task !== null) for (const { hash } of refsIn(kind, envelope.body)) this.mintPrompt(hash, task);
    } else if (kind === kinds.POD_WRITE && from >= world.machines.length) {
      const request = world.podOwners.requestOf(envelope);
      if (request !== null && request.content !== null) this.mintPod(envelope.body.content.hash, request);
    } else if (kind === kinds.INFER) {
      const { startCount } = world.machines[from];
      const { prompt, contexts } = envelope.body;
      const inputs = [prompt, ...contexts].map(({ hash }) => hash);
      this.jobs.set(jobOf(world, from, envelope), { startCount, inputs, piece: null });
    }
  }

  /** Must be called for every handled envelope, before the invariants see it. */
  onHandled(world: World, envelope: Envelope): void {
    const { kind, to } = envelope;
    if (kind === kinds.INFERRED && envelope.from === ACCELERATOR) this.propagate(world, envelope);
    if (kind === kinds.PIECE && envelope.from === ACCELERATOR) this.mintPiece(world, envelope);
    if ((kind === kinds.SEALED || kind === kinds.WRAPPED) && envelope.from === KEYS)
      this.mintOfKeys(world, envelope);
    if (to >= world.machines.length) return;
    if (kind === kinds.FOUND) this.recordCandidates(to, envelope.body);
    for (const { hash } of refsIn(kind, envelope.body)) {
      const content = this.contents.get(hash);
      if (content !== undefined) hold(content, to, world.machines[to].startCount);
    }
  }

  /** Forgets the blobs that derive only from the first `count` requests. */
  release(count: number): void {
    const isReleased = (origin: ContentOrigin): boolean => 'index' in origin && origin.index < count;
    this.contents.forEach(({ requests }, hash) => {
      if (requests.length > 0 && requests.every(isReleased)) this.contents.delete(hash);
    });
  }

  mintPrompt(hash: string, request: ContentOrigin): void {
    if (this.contents.has(hash)) return;
    this.contents.set(hash, createContent([request]));
  }

  mintPod(hash: string, request: PodRequest): void {
    if (this.contents.has(hash)) return;
    this.contents.set(hash, createContent([]));
    this.ofPods.set(hash, request.pod);
    this.writes.set(hash, request);
  }

  /** Registers a ciphertext or wrapped key as belonging to its pod. */
  private mintOfKeys(
    { sealedContents, podOwners }: World,
    { kind, to, body }: Envelope<typeof kinds.WRAPPED | typeof kinds.SEALED>,
  ): void {
    const made = kind === kinds.SEALED ? body.content : body.wrapped;
    if (made === null) return;
    const sealed = sealedContents.sealed.get(made.hash);
    const id = sealed?.pod ?? sealedContents.wrapped.get(made.hash)?.pod ?? '';
    this.mintMade(made.hash, sealed === undefined ? [] : [sealed.plain.hash], to);
    const pod = podOwners.podOf(id);
    if (pod !== undefined) this.ofPods.set(made.hash, pod);
  }

  /** Registers a blob that a device derived from `inputs`. */
  mintMade(hash: string, inputs: Iterable<string>, node: number): void {
    let content = this.contents.get(hash);
    if (content === undefined) this.contents.set(hash, (content = createContent([])));
    content.makers = withNew(content.makers, [node]);
    for (const input of inputs) {
      if (input === hash) continue;
      content.inputs = withNew(content.inputs, [input]);
      content.requests = withNew(content.requests, this.requestsOf(input));
    }
  }

  private mintPiece(world: World, envelope: Envelope<typeof kinds.PIECE>): void {
    const job = this.jobs.get(jobOf(world, envelope.to, envelope));
    const { hash } = envelope.body.content;
    if (job?.piece === hash && this.isMinted(hash)) return;
    this.mintMade(hash, job?.inputs ?? NONE, envelope.to);
    if (job !== undefined) job.piece = hash;
  }

  private propagate(world: World, envelope: Envelope<typeof kinds.INFERRED>): void {
    const key = jobOf(world, envelope.to, envelope);
    const job = this.jobs.get(key);
    this.jobs.delete(key);
    const { answer } = envelope.body;
    // Ignore the results of jobs from an earlier boot.
    if (answer === null || job === undefined || job.startCount !== world.machines[envelope.to].startCount)
      return;
    this.mintMade(answer.hash, job.inputs, envelope.to);
  }

  private recordCandidates(node: number, { candidates }: kinds.Found): void {
    let offered = this.offered.get(node);
    if (offered === undefined) this.offered.set(node, (offered = new Map()));
    for (const candidate of candidates) offered.set(candidate.peer, candidate);
  }
}

const NONE: readonly never[] = [];

function createContent(requests: readonly ContentOrigin[]): Content {
  return { inputs: NONE, requests, makers: NONE, holders: [] };
}

function hold({ holders }: Content, node: number, startCount: number): void {
  for (let i = 0; i < holders.length; i += 2) {
    if (holders[i] !== node) continue;
    holders[i + 1] = startCount;
    return;
  }
  holders.push(node, startCount);
}

function withNew<T>(list: readonly T[], items: readonly T[]): readonly T[] {
  if (list.length === 0) return items;
  const added = items.filter((item) => !list.includes(item));
  return added.length === 0 ? list : [...list, ...added];
}

function jobOf({ machines }: World, node: Peer, { n }: Envelope): number {
  return n * machines.length + node;
}
