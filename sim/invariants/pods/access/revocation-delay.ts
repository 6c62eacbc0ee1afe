import type { Envelope } from '../../../../core/kernel/envelope.ts';
import {
  INFER,
  POD_CONSENT,
  POD_CONSENTED,
  POD_FOUND,
  POD_METADATA_STORED,
  POD_READ,
  POD_RULED,
  POD_DELETED,
} from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { isWithinNode, keyOf } from '../support/envelopes.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { DRIFT_US } from '../../support/constants.ts';
import type { ConsentLog } from '../../../../core/schema/consent-documents.ts';
import type { Machine } from '../../../world/machine.ts';
import { hasWithdrawal } from './consent.ts';
import { earlyConfirmationUs } from '../../fault-model/clock-jumps.ts';

/** A pod's data that a host has served for a model. */
interface Served {
  readonly host: Machine;
  readonly policyVersion: number;
  /** The signature of the proposal that allowed the read. */
  readonly proposal: string;
  readonly atUs: number;
  /** The receiving node may start to use the pod until this time. */
  readonly untilUs: number;
}

/** Checks that an owner's changes wait until no model may still start on an already fetched pod (R6.2-4). */
export class RevocationDelayCheck extends InternalCheck {
  readonly name = 'revocation-delay';
  readonly holds = withinModel('consents');
  override readonly subject = 'pods';
  readonly promise =
    'a deletion, policy, withdrawal or veto is confirmed only once no model may still start on data that any host served before it';
  readonly watches = {
    sent: [POD_READ, POD_FOUND, POD_METADATA_STORED, POD_RULED, POD_CONSENTED, POD_DELETED, INFER],
    handled: [POD_CONSENT],
  } as const;
  /** The latest time at which a model may start on a fetched pod, keyed by compute node, boot and fetch number. */
  private readonly freshUs = new Map<string, number>();
  /** The consent updates that withdraw or veto something, keyed by request. */
  private readonly updates = new Map<string, ConsentLog>();
  /** The proposal of each read for a model or an agent, keyed by request. Reads by people have no expiry. */
  private readonly proposals = new Map<string, string>();
  /** Keyed by pod. */
  private readonly served = new Map<string, Served[]>();

  /** Records the expiry of a fetched pod, counted from when the host sent it, so that network delay cannot extend it. */
  private noteFresh({ machines, nowUs }: World, { to, n, origin, body }: Envelope<typeof POD_FOUND>): void {
    const { leftUs } = body;
    if (origin !== to || machines[to] === undefined || machines[to].spec.compute === null) return;
    const key = `${to} ${machines[to].startCount} ${n}`;
    this.freshUs.set(key, Math.max(this.freshUs.get(key) ?? 0, nowUs + leftUs));
  }

  private checkModel(world: World, { from, n }: Envelope): void {
    const { node, startCount, spec, adversary } = world.machines[from];
    const job = node.compute?.jobs.find(({ number }) => number === n);
    if (job === undefined || adversary !== null) return;
    for (const [i, fetch] of job.fetches.entries()) {
      const untilUs = this.freshUs.get(`${from} ${startCount} ${fetch.n}`);
      if (untilUs === undefined) continue;
      this.checked++;
      if (world.nowUs > untilUs + DRIFT_US)
        this.violateFor(
          { by: spec.cluster, atUs: world.nowUs },
          world,
          `${spec.name} starts a model on pod ${i + 1} of ${job.fetches.length} after it should have fetched the pod again`,
        );
    }
  }

  override onHandled(_: World, envelope: Handled<RevocationDelayCheck>): void {
    const { submitted } = envelope.body;
    if (
      submitted.withdrawals.length > 0 ||
      submitted.matters.some(({ decided }) => decided !== null && decided.decision > 0)
    )
      this.updates.set(keyOf(envelope), submitted);
  }

  override onSent(world: World, envelope: Sent<RevocationDelayCheck>): void {
    const { kind, from, to, body } = envelope;
    if (kind === INFER) {
      this.checkModel(world, envelope);
      return;
    }
    if (isWithinNode(envelope)) return;
    if (kind === POD_READ) {
      const { use, permission } = body;
      if (use !== 0) this.proposals.set(keyOf(envelope), permission?.proposal.signature ?? '');
      return;
    }
    const machine = world.machines[from];
    if (machine === undefined || to >= world.machines.length || machine.adversary !== null) return;
    if (!machine.spec.types.includes('pod-host')) return;
    if (kind === POD_FOUND) {
      this.noteFresh(world, envelope);
      const { policy, leftUs } = body;
      const proposal = this.proposals.get(keyOf(envelope));
      const pod = world.podOwners.findPod(policy.terms);
      if (pod === undefined || proposal === undefined) return;
      const { nowUs } = world;
      const open = (this.served.get(pod.id) ?? []).filter(({ untilUs }) => untilUs > nowUs);
      const policyVersion = policy.terms.version;
      this.served.set(pod.id, [
        ...open,
        { host: machine, policyVersion, proposal, atUs: nowUs, untilUs: nowUs + leftUs },
      ]);
      return;
    }
    const { pod: id } = body;
    const reportedUs = kind === POD_METADATA_STORED ? body.inUseUs : 0;
    for (const served of this.served.get(id) ?? []) {
      // A host that lost its disk has forgotten the read.
      if (hasLostData(served.host, served.atUs) || !this.isEndedBy(world, served, envelope)) continue;

      this.checked++;
      const leftUs = served.untilUs - world.nowUs;
      if (leftUs - reportedUs > DRIFT_US + earlyConfirmationUs(world, machine.cluster))
        this.violateFor(
          { by: machine.spec.cluster, atUs: served.atUs },
          world,
          `${nameOf(world.podOwners.podOf(id)!)}: ${machine.spec.name} reports that use ends after ${reportedUs} µs, but it may continue for ${leftUs} µs`,
        );
    }
  }

  /** Returns true if a confirmation makes a claim about this read. */
  private isEndedBy(world: World, { host, policyVersion, proposal }: Served, envelope: Envelope): boolean {
    const { kind, from, body } = envelope;
    if (kind === POD_METADATA_STORED) return host.peer === from;
    if (kind === POD_RULED) return policyVersion < body.version;
    if (kind === POD_DELETED) {
      const { signature, missing } = body;
      return signature !== '' && !missing.includes(host.peer);
    }
    const update = this.updates.get(keyOf(envelope));
    const flow = world.consentFlows.flowOf(proposal);
    return update !== undefined && flow !== undefined && hasWithdrawal(update, flow, proposal);
  }
}
