/** Keeps pod data in memory for exactly as long as the core needs it, so that gateways and compute nodes retain none (R6.1-2). */
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { visitRefs, type Ref, type Shape } from '../../core/kernel/shape.ts';
import type { Node } from '../../core/node/node-state.ts';
import { pendingPayload } from '../../core/pods/client/state.ts';
import { LOADED, POD_FOUND, POD_WRITE } from '../../core/schema/kinds.ts';
import { podFoundBody } from '../../core/schema/pod-records.ts';
import { totalBytesOf } from '../../core/schema/pod-version.ts';
import type { Contents } from '../devices/contents.ts';
import type { Release } from '../devices/pod-buffer.ts';
import { refsOf } from '../net/content-transfer.ts';
import { Lanes } from '../net/lanes.ts';
import { carriesPodData, placeOf, podOf } from '../net/pod-data.ts';

const MAX_LOCAL_READS = 8;

/** Blobs that a pod host received while its STORE number `storing` was in progress. */
interface Unstored {
  readonly pod: string;
  readonly storing: number;
  readonly refs: readonly Ref[];
}

export class PodBlobs {
  private readonly node: Node;
  private readonly contents: Contents;
  private unstored: Unstored[] = [];
  /** The content that was last sent to a host for each pending write. The host may still download it. */
  private readonly sent = new WeakMap<object, Ref>();
  private readonly reads = new Lanes(MAX_LOCAL_READS);

  constructor(node: Node, contents: Contents) {
    this.node = node;
    this.contents = contents;
    contents.pods.findNeeded = () => this.findNeeded();
  }

  /** Holds an envelope's blobs while it is in the inbox. Call the result after its step. */
  claim(envelope: Envelope): Release | null {
    const { pods } = this.contents;
    const refs = pods.size === 0 || envelope.kind === LOADED ? [] : refsOf(envelope);
    if (refs.length === 0) return null;
    const release = pods.hold(refs);
    return () => {
      const { node } = this;
      const entry = carriesPodData(envelope) ? node.pods?.entries.get(podOf(node.pure, envelope)) : undefined;
      // The pod's next STORE takes the blobs that the host has accepted.
      if (entry !== undefined && entry.storing !== 0)
        this.unstored.push({ pod: entry.pod, storing: entry.storing, refs });
      release();
    };
  }

  /** Call this for every envelope that the core sends to another node. */
  noteSent({ kind, origin, originBoot, n, body }: Envelope): void {
    if (kind !== POD_WRITE) return;
    const request = this.node.podClient?.pending.get(origin, originBoot, n);
    if (request !== undefined) this.sent.set(request, body.content);
  }

  /**
   * Delivers an envelope from the node to itself, after reading the chunks of a host's reply into memory. If that fails,
   * the envelope is lost, and the pod client asks again.
   */
  loopBack(reused: Envelope, deliver: (envelope: Envelope) => void): void {
    const { contents } = this;
    if (reused.kind !== POD_FOUND) return deliver(reused);
    const refs = refsOf(reused);
    const missing = refs.filter((content) => contents.getFromMemory(content) === undefined);
    if (missing.length === 0) return deliver(reused);
    const envelope = copyEnvelope(reused, new Envelope());
    const pod = podOf(this.node.pure, envelope);
    const release = contents.pods.hold(refs);
    const read = async (): Promise<void> => {
      const blobs = await Promise.all(missing.map((chunk) => contents.podStore?.readWhole(pod, chunk)));
      if (blobs.includes(undefined)) return;
      missing.forEach((chunk, i) => contents.pods.add('relayed', chunk, blobs[i]!));
      deliver(envelope);
    };
    void this.reads
      .run(...placeOf('', pod, envelope), () =>
        contents.pods.withRoom('relayed', totalBytesOf(missing), read),
      )
      .finally(release);
  }

  private findNeeded(): Set<string> {
    const { podClient, pods, compute } = this.node;
    const needed = new Set<string>();
    const need = (content: Ref | undefined): void => void (content && needed.add(content.hash));
    for (const request of podClient?.pending.entries() ?? []) {
      const found = podClient!.found.byKey.get(request.key);
      if (found !== undefined) visitRefs(podFoundBody as Shape, found, need);
      const { kind, body } = pendingPayload(podClient!, request);
      if (kind === POD_WRITE) need(body.content);
      need(this.sent.get(request));
      request.opened.forEach(need);
    }
    // A job reads its pods in the step that starts it.
    for (const { isStarted, fetches } of compute?.jobs ?? [])
      if (!isStarted) for (const { contents } of fetches) contents.forEach(need);
    for (const ask of pods?.keyAsks.values() ?? []) for (const { wrapped } of ask.wrapped) need(wrapped);
    this.unstored = this.unstored.filter(({ pod, storing }) => pods?.entries.get(pod)?.storing === storing);
    for (const { refs } of this.unstored) refs.forEach(need);
    return needed;
  }
}
