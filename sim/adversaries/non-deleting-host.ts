import type { Envelope } from '../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import type { HostReport } from '../../core/schema/host-sets.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { podIdOf } from '../../core/schema/pod-documents.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Leased, PodMetadata } from '../../core/schema/pod-records.ts';
import { NO_ELIGIBLE_NODE } from '../../core/schema/outcomes.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';
import { because } from '../../core/wording/reason.ts';

/**
 * A pod host that confirms a deletion but keeps the replica and its key. The adversary hides the deletion from its own
 * core and tells readers that the pod is gone, so other nodes cannot detect it.
 */
export class NonDeletingHost implements MaliciousBehaviour {
  readonly tickUs = 0;
  /** Pods that this host keeps although they were deleted. */
  private readonly kept = new Set<string>();
  /** The host's latest report of its set of hosts, without which a confirmation is ignored. */
  private report: HostReport | null = null;

  onOutgoing({ kind, body }: Envelope, scene: AdversaryContext): boolean {
    if (kind === kinds.LEASED) this.report = body.majority ?? this.report;
    // Never send a kept replica to another host.
    if (kind === kinds.POD_OFFER || kind === kinds.POD_CHUNK) return !this.kept.has(body.pod);
    if (kind === kinds.POD_COPY) return !this.kept.has(podOf(scene, body.policy));
    return true;
  }

  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean {
    switch (envelope.kind) {
      case kinds.POD_METADATA: {
        const { metadata, seq } = envelope.body;
        if (!this.keeps(metadata, scene)) return true;
        const confirmed = {
          pod: metadata.pod,
          version: 0,
          isDeleted: true,
          seq,
          knownHosts: [],
          inUseUs: 0,
          majority: this.report,
        };
        answer(scene, envelope, kinds.POD_METADATA_STORED, confirmed);
        return false;
      }
      case kinds.LEASED: {
        const leased = envelope.body;
        const metadata = leased.metadata.filter((metadata) => !this.keeps(metadata, scene));
        if (metadata.length < leased.metadata.length)
          envelope.body = { ...leased, metadata } satisfies Leased;
        return true;
      }
      case kinds.POD_KEPT: {
        const kept = envelope.body;
        if (kept.metadata !== null && this.keeps(kept.metadata, scene))
          envelope.body = { ...kept, metadata: null };
        return true;
      }
      case kinds.POD_DELETE: {
        const { owner, number } = envelope.body.deletion;
        // Drop the request. The gateway times out and asks another host, which issues the deletion certificate.
        return !this.isOfIts(podIdOf(scene.pure, owner, number), scene);
      }
      case kinds.POD_READ: {
        const { owner, number } = envelope.body;
        return this.admits(podIdOf(scene.pure, owner, number), envelope, scene);
      }
      case kinds.POD_WRITE:
      case kinds.POD_KEY:
        return this.admits(podOf(scene, envelope.body.policy), envelope, scene);
      default:
        return true;
    }
  }

  onTick(): void {
    // This adversary only reacts to messages.
  }

  private admits(pod: string, envelope: Envelope, scene: AdversaryContext): boolean {
    if (!this.kept.has(pod)) return true;
    const detail = because('pod-deleted');
    answer(scene, envelope, kinds.REFUSED, { code: NO_ELIGIBLE_NODE, retryAfterUs: 0, detail, rejected: [] });
    return false;
  }

  /** Returns true if the metadata deletes a pod that this host will keep, and records that pod. */
  private keeps({ pod, deletion }: PodMetadata, scene: AdversaryContext): boolean {
    if (deletion === null || !this.isOfIts(pod, scene)) return false;
    if (!this.kept.has(pod)) scene.touch();
    this.kept.add(pod);
    return true;
  }

  private isOfIts(pod: string, scene: AdversaryContext): boolean {
    return scene.isInShare(parseInt(pod.slice(0, 8), 16), 0);
  }
}

function podOf({ pure }: AdversaryContext, { terms }: PodPolicy): string {
  return podIdOf(pure, terms.owner, terms.number);
}

function answer<K extends Kind>(
  scene: AdversaryContext,
  { from, origin, originBoot, n, attempt }: Envelope,
  kind: K,
  body: BodyFor<K>,
): void {
  scene.send({ kind, from: scene.self, to: from, origin, originBoot, n, attempt, body });
}
