/**
 * Keeps an owner's deletions and policies in the owner's folder, and resubmits them after a rollback (R6.1-14).
 * lost-changes.ts decides what is safe to send. No failure here fails the owner's call; the next call tries again.
 */
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Identity } from '../base/identity.ts';
import { pathOf } from './file-paths.ts';
import { GatewayRefused, type Gateway, type GatewayCalls } from './gateway-calls.ts';
import {
  findLostPolicy,
  haveSameTerms,
  mergeSafeTerms,
  precedesLost,
  wasWrittenAfter,
  withoutHold,
} from './lost-changes.ts';
import { PodChanges, type KeptPolicy } from './pod-changes.ts';
import type { ListedPod } from './pod-listing.ts';
import { PodOwner, type ChangeKeeper } from './pod-owner.ts';
import { PodRecords, type RecordedPod } from './pod-records.ts';

/** A restore takes longer than this, so a busy client asks the gateway about rollbacks only this often. */
const CHECK_MS = 2_000;
/** The pause after an attempt that a silent host has left incomplete. */
const RETRY_MS = 30_000;
/** A closed cluster refuses the owner's own call too, so a resubmission does not wait for it to open. */
const PATIENCE_MS = 3_000;
/** A resubmitted deletion does not wait for its certificate. */
const DELETION_WAIT_MS = 200;

type LivingPod = ListedPod & { readonly policy: PodPolicy };
type Notify = (text: string) => void;

/** Returns a client that keeps its changes in the owner's folder. `notify` receives what the owner should know. */
export function openPodOwner(
  identity: Identity,
  gateways: readonly string[],
  folder: string,
  notify: Notify,
): PodOwner {
  const bare = new PodOwner(identity, gateways, { patienceMs: PATIENCE_MS });
  return new PodOwner(identity, gateways, { keeper: new PodKeeper(bare, folder, notify) });
}

class PodKeeper implements ChangeKeeper {
  rollbackWallUs = 0;
  /** A client without a keeper. Its peer number of the owner equals that of every other client of this key. */
  private readonly owner: PodOwner;
  private readonly folder: string;
  private readonly notify: Notify;
  private readonly notified = new Set<string>();
  private genesis = '';
  private changes: PodChanges | null = null;
  private checking: Promise<void> | null = null;
  private doneWallUs = 0;
  private retryMs = 0;
  private silentUntilMs = 0;

  constructor(owner: PodOwner, folder: string, notify: Notify) {
    this.owner = owner;
    this.folder = folder;
    this.notify = notify;
  }

  resubmit(gateways: GatewayCalls): Promise<void> {
    return (this.checking ??= this.tryCheck(gateways).finally(() => (this.checking = null)));
  }

  private async tryCheck(gateways: GatewayCalls): Promise<void> {
    // The owner should not wait for a silent gateway more than once.
    if (performance.now() < this.silentUntilMs) return;
    try {
      await this.check(await gateways.recent(CHECK_MS));
    } catch (error) {
      if (!(error instanceof GatewayRefused))
        this.tell(`your deletions and policies were not sent again: ${(error as Error).message}`);
      else if (error.code === 'UNREACHABLE') this.silentUntilMs = performance.now() + CHECK_MS;
    }
  }

  keep(
    gateways: GatewayCalls,
    deleted: readonly number[],
    policies: readonly PodPolicy[],
    leastWallUs = 0,
  ): void {
    const gateway = gateways.lastMet;
    if (gateway === null || deleted.length + policies.length === 0) return;
    const wallUs = Math.max(gateways.nowMs() * 1_000, leastWallUs, gateway.rollbackWallUs + 1);
    this.write(() => this.changesOf(gateway).add(deleted, policies, wallUs, gateway.rollbackWallUs));
  }

  private changesOf({ genesis }: Gateway): PodChanges {
    if (this.changes === null || genesis !== this.genesis)
      this.changes = new PodChanges(this.folder, genesis, this.owner);
    this.genesis = genesis;
    return this.changes;
  }

  private async check(gateway: Gateway): Promise<void> {
    const { rollbackWallUs } = gateway;
    this.rollbackWallUs = rollbackWallUs;
    if (rollbackWallUs === 0 || rollbackWallUs === this.doneWallUs || performance.now() < this.retryMs)
      return;
    // Another command or tab may have added to the file.
    this.changes = null;
    const changes = this.changesOf(gateway);
    if (changes.resubmittedWallUs !== rollbackWallUs && changes.deletions.size + changes.policies.size > 0) {
      if (!(await this.resubmitAll(changes))) return void (this.retryMs = performance.now() + RETRY_MS);
      this.write(() => changes.markResubmitted(rollbackWallUs));
    }
    this.doneWallUs = rollbackWallUs;
  }

  /** Returns false if something is left for a later attempt. */
  private async resubmitAll(changes: PodChanges): Promise<boolean> {
    let isComplete = true;
    const pods = await this.owner.list({ onSilence: () => (isComplete = false) });
    for (const pod of pods.filter(isLiving)) {
      try {
        if (changes.deletions.has(pod.number) && (await this.resubmitDeletion(pod.number, changes))) continue;
        await this.resubmitPolicy(pod, changes.policies.get(pod.number) ?? []);
      } catch (error) {
        if (!(error instanceof GatewayRefused)) throw error;
        // A closed cluster refuses the other pods' changes too.
        if (error.code === 'NOT_READY') {
          this.tell(
            'the cluster was restored, so files that you deleted may be back, and earlier policies may apply. Your first command after it opens sends those changes again',
          );
          return false;
        }
        if (error.retryable || !error.definite) isComplete = false;
        this.tell(
          `the cluster was restored, and lacks your last change to ${this.nameOf(pod)}: ${error.message}`,
        );
      }
    }
    return isComplete;
  }

  /** Returns false if the pod stays. It lists the pod again, because the first listing may be minutes old. */
  private async resubmitDeletion(number: number, changes: PodChanges): Promise<boolean> {
    const { owner } = this;
    const silent: string[] = [];
    const [pod] = await owner.list({ only: number, onSilence: (host) => silent.push(host) });
    if (pod === undefined || !isLiving(pod)) return true;
    if (wasWrittenAfter(pod, changes.deletions.get(number)!)) {
      this.tell(
        `the cluster was restored, and ${this.nameOf(pod)} stays, because it was written after you deleted it`,
      );
      return false;
    }
    // A silent host may have a later upload.
    if (silent.length > 0)
      throw GatewayRefused.temporarily('INCOMPLETE', `it is deleted again once ${silent.join(', ')} answers`);
    const { homeRegion, policy, version, sinceWallUs } = pod.policy.terms;
    // The deletion proves that the owner had lifted the hold.
    if (policy.retention.legalHold && this.isFromBeforeRollback(pod, changes))
      await owner.setPolicy(
        owner.signPolicy(number, version + 1, homeRegion, withoutHold(policy), sinceWallUs),
      );
    await owner.remove(number, DELETION_WAIT_MS);
    return true;
  }

  private isFromBeforeRollback({ number, policy }: LivingPod, { policies }: PodChanges): boolean {
    const isSeen = ({ policy: kept, wallUs }: KeptPolicy): boolean =>
      kept.signature === policy.signature && wallUs <= this.rollbackWallUs;
    return policy.terms.version === 1 || (policies.get(number) ?? []).some(isSeen);
  }

  private async resubmitPolicy(pod: LivingPod, kept: readonly KeptPolicy[]): Promise<void> {
    const lost = findLostPolicy(pod, kept, this.rollbackWallUs);
    if (lost === null) return;
    const policy = precedesLost(pod, lost, kept) ? await this.choosePolicy(pod, lost) : pod.policy;
    if (policy !== pod.policy) await this.owner.setPolicy(policy);
    if (policy === lost.policy) return;
    // A write carries the recorded policy to the hosts, and would undo this choice.
    this.write(() => {
      const records = new PodRecords(this.folder, this.owner);
      if (records.pods.some(({ number }) => number === pod.number))
        records.update(pod.number, { policy: policy as RecordedPod['policy'] });
    });
    if (!haveSameTerms(policy.terms, lost.policy.terms))
      this.tell(
        `the cluster was restored, and the policy of ${this.nameOf(pod)} is not the last that you set; check it`,
      );
  }

  private async choosePolicy(pod: LivingPod, lost: KeptPolicy): Promise<PodPolicy> {
    const { owner } = this;
    const hasPlaintext = (await owner.where(pod.number)).some(({ isOpen }) => isOpen);
    const terms = mergeSafeTerms(pod, lost, { hasPlaintext, nowWallUs: owner.nowMs() * 1_000 });
    const { version, sinceWallUs } = lost.policy.terms;
    if (haveSameTerms(terms, lost.policy.terms)) return lost.policy;
    if (haveSameTerms(terms, pod.policy.terms)) return pod.policy;
    return owner.signPolicy(pod.number, version + 1, terms.homeRegion, terms.policy, sinceWallUs);
  }

  private nameOf({ file, number }: ListedPod): string {
    const unnamed = `pod-${number}`;
    const records = new PodRecords(this.folder, this.owner);
    const record = records.pods.find((pod) => pod.number === number && pod.name !== unnamed);
    return record === undefined ? pathOf(file) || unnamed : records.nameOf(record);
  }

  private write(act: () => void): void {
    try {
      act();
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const cause = typeof code === 'string' ? code : message;
      this.tell(
        `your deletions and policies cannot be saved (${cause}), so a restore of the cluster could undo them`,
      );
    }
  }

  private tell(text: string): void {
    if (!this.notified.has(text)) this.notify(text);
    this.notified.add(text);
  }
}

function isLiving(pod: ListedPod): pod is LivingPod {
  return pod.policy !== null;
}
