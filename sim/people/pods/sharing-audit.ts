import { READING_USE } from '../../../core/schema/consent-documents.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { CONSENT_REQUIRED, OK } from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import type { ConsentFlow } from '../consent/consent-flow.ts';
import type { OwnedPod, PodRequest } from './owned-pod.ts';
import { ALWAYS_CONSENT, CONSENT_US } from './pod-actions.ts';

const STEPS = ['write', 'share', 'visit', 'revoke', 'revisit', 'done'] as const;

/**
 * The part of the final audit that changes a pod. Its owner writes and shares it, a visitor reads the new version, the
 * owner revokes the grant, and the visitor is refused. An owner who is alone in a group only writes.
 */
export class SharingAudit {
  readonly pod: OwnedPod;
  /** The gateway, as an offset from the owner's default gateway. */
  readonly offset: number;
  step: (typeof STEPS)[number] = 'write';
  /** True once a step had to be repeated. */
  wasRetried = false;
  /** The latest attempts. */
  write: PodRequest | null = null;
  flow: ConsentFlow | null = null;
  visit: PodRequest | null = null;
  private readonly world: World;
  private readonly visitor: Peer;

  constructor(world: World, pod: OwnedPod, offset: number) {
    this.world = world;
    this.pod = pod;
    this.offset = offset;
    this.visitor = world.podOwners.visitorOf(pod);
  }

  /** Starts the next step if the current one has succeeded. Otherwise repeats it, if `mayRetry` and it has ended. */
  advance(mayRetry: boolean): void {
    const { step, write, flow, visit } = this;
    // A withdrawal repeats itself until it is confirmed.
    const isFlowOpen = step === 'revoke' ? flow!.withdrawnUs === Infinity : flow?.state === 'open';
    if (step === 'done' || isFlowOpen || write?.endedUs === 0 || visit?.endedUs === 0) return;
    if (this.hasSucceeded())
      this.step = this.visitor === this.pod.owner ? 'done' : STEPS[STEPS.indexOf(step) + 1];
    else if (write !== null) {
      if (!mayRetry) return;
      this.wasRetried = true;
    }
    this.attempt();
  }

  private hasSucceeded(): boolean {
    const { step, write, flow, visit } = this;
    if (step === 'write') return write?.code === OK;
    if (step === 'share') return flow!.state === 'permitted';
    if (step === 'visit') return visit!.found.includes(write!.content!.hash);
    return step === 'revoke' || visit!.code === CONSENT_REQUIRED;
  }

  private attempt(): void {
    const { podOwners, consentFlows, nowUs } = this.world;
    const { step, pod, offset, visitor, flow } = this;
    if (step === 'write') this.write = podOwners.probe(pod, 'write', offset);
    else if (step === 'share' && flow !== null) consentFlows.resume(flow);
    else if (step === 'share') {
      const wanted = { use: READING_USE, plan: '', untilWallUs: WALL_EPOCH_US + nowUs + CONSENT_US } as const;
      this.flow = consentFlows.begin(pod, visitor, { ...ALWAYS_CONSENT, standingPpm: 1_000_000 }, wanted);
    } else if (step === 'revoke') consentFlows.withdraw(flow!);
    else if (step !== 'done') this.visit = podOwners.probe(pod, 'read', this.visitorOffset(), flow);
  }

  /** The visitor uses the owner's gateway, because the policy may forbid the others. */
  private visitorOffset(): number {
    const { client, podOwners } = this.world;
    const cluster = podOwners.clusterOf(this.pod.owner);
    const gateway = client.gatewayOf(this.pod.owner, cluster, this.offset);
    let offset = 0;
    while (client.gatewayOf(this.visitor, cluster, offset) !== gateway) offset++;
    return offset;
  }
}
