import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { INFER, POD_FOUND, POD_READ } from '../../../../core/schema/kinds.ts';
import type { ConsentFlow } from '../../../people/consent/consent-flow.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { nameOf, homeOf } from '../../support/pod-policies.ts';
import type { Machine } from '../../../world/machine.ts';
import { keyOf, isWithinNode, versionsIn } from '../support/envelopes.ts';
import type { ConsentLog } from '../../../../core/schema/consent-documents.ts';
import { mustBeVoid } from '../../fault-model/salvages.ts';
import { podHostsOf, policiesOn } from '../../support/stored-data.ts';

/** Slack for one tick, plus the 0.1 % margin that a node adds when it waits for a lease to expire. */
const MARGIN_US = 1_100_000;

/**
 * Checks pod use against the consent that owners really gave and the withdrawals confirmed to them (R6.2-1, R6.2-4).
 * Consent has two steps ("locks"): the owner confirms understanding the proposal, and then the use is authorised.
 */
export class PodConsentRequiredCheck extends Guarantee {
  readonly name = 'access-consented';
  readonly holds = withinModel('consents');
  override readonly subject = 'pods';
  readonly promise =
    'a pod reaches another person or a model only while its owner’s consent is both understood and authorised, and never after a confirmed withdrawal or a salvage';
  readonly watches = { sent: [POD_READ, POD_FOUND, INFER], ticks: true } as const;
  /** The signature of the proposal that each request relies on. */
  private readonly grounds = new Map<string, string>();
  /** The date of the owner's authorisation in each request. */
  private readonly signedWallUs = new Map<string, number>();
  /** Since when a majority of pod hosts have had each withdrawal on disk. */
  private readonly knownUs = new Map<number, number>();

  override onSent(world: World, envelope: Sent<PodConsentRequiredCheck>): void {
    if (envelope.kind === INFER) this.checkModel(world, envelope);
    else if (envelope.kind === POD_FOUND) this.checkServed(world, envelope);
    else {
      const { permission } = envelope.body;
      if (!permission) return;
      this.grounds.set(keyOf(envelope), permission.proposal.signature);
      this.signedWallUs.set(
        keyOf(envelope),
        (permission.pattern?.terms ?? permission.decided)?.wallUs ?? Infinity,
      );
    }
  }

  /** Once a majority of pod hosts store a withdrawal, all leases granted without it expire within one lease period (R6.2-4). */
  override onTick(world: World): void {
    for (const { index, pod, withdrawAskedUs, withdrawnUs } of world.consentFlows.all) {
      if (withdrawAskedUs === Infinity || withdrawnUs < Infinity || this.knownUs.has(index)) continue;
      const cluster = world.podOwners.clusterOf(pod.owner);
      const hosts = world.machines.filter(
        (machine) => machine.cluster === cluster && machine.spec.types.includes('pod-host'),
      );
      const knowing = hosts.filter(({ disk }) => {
        const log = disk.records.get(`pod-law/${pod.id}`)?.podMetadata?.consentLog;
        return log !== undefined && (log.withdrawals.length > 0 || log.all !== null);
      });
      const isFirst = !world.consentFlows.all.some(
        (other) => other.pod === pod && other.index !== index && other.withdrawAskedUs < Infinity,
      );
      if (isFirst && knowing.length * 2 > hosts.length) this.knownUs.set(index, world.nowUs);
    }
  }

  private checkServed(world: World, envelope: Envelope<typeof POD_FOUND>): void {
    const { from, to, origin, body } = envelope;
    const isHost = from < world.machines.length && world.machines[from].spec.types.includes('pod-host');
    if (
      !isHost ||
      isWithinNode(envelope) ||
      to >= world.machines.length ||
      world.machines[from].adversary !== null
    )
      return;
    const request = world.podOwners.requestOf(envelope);
    if (request === null && origin >= world.machines.length) return;
    this.checked++;
    if (request !== null && request.person === request.pod.owner) return;
    this.checkVoided(world, envelope);
    if (request !== null && request.flow === null) {
      if (!request.isConsented)
        this.violateAlways(world, `${nameOf(request.pod)}: it is served to a reader without consent`);
      return;
    }
    const signature = this.grounds.get(keyOf(envelope)) ?? '';
    this.checkAge(world, envelope, signature);
    this.checkKnown(world, world.machines[from], signature);
    for (const { hash } of versionsIn(body).map(({ content }) => content)) {
      const pod = this.lineage.podOf(hash);
      if (pod !== undefined)
        this.check(world, pod, world.consentFlows.flowOf(signature), signature, 'it is served');
    }
  }

  private checkVoided(world: World, envelope: Envelope): void {
    const host = world.machines[envelope.from];
    const signedWallUs = this.signedWallUs.get(keyOf(envelope)) ?? Infinity;
    if (mustBeVoid(world, host, podHostsOf(world, host.cluster), signedWallUs))
      this.violateAlways(world, `${host.spec.name} serves a pod under a consent that a salvage has voided`);
  }

  /** A host must apply a withdrawal on its own disk without waiting for other hosts. */
  private checkKnown(world: World, host: Machine, signature: string): void {
    const flow = world.consentFlows.flowOf(signature);
    if (flow !== undefined && storesWithdrawal(host, flow, signature))
      this.violateAlways(
        world,
        `${nameOf(flow.pod)}: ${host.spec.name} serves it although the withdrawal is on its disk`,
      );
  }

  /** Consent covers only data written before the time named in the proposal. */
  private checkAge(world: World, { from, body }: Envelope<typeof POD_FOUND>, signature: string): void {
    const flow = world.consentFlows.flowOf(signature);
    const round = flow?.rounds.find(({ proposal }) => proposal.signature === signature);
    if (flow === undefined || round === undefined) return;
    const { writtenByWallUs } = round.proposal.terms;
    if (versionsIn(body).some(({ wallUs }) => wallUs > writtenByWallUs))
      this.violateAlways(
        world,
        `${nameOf(flow.pod)}: ${world.machines[from].spec.name} serves data written after the time that the consent covers`,
      );
  }

  /** Checks that the requester has consent for every pod passed to a model. */
  private checkModel(world: World, { from, body }: Envelope<typeof INFER>): void {
    const { prompt, contexts, resultKey = null } = body;
    if (contexts.length === 0 || world.machines[from].adversary !== null) return;
    const asked = this.lineage.requestsOf(prompt.hash);
    const plans = asked.flatMap((one) => ('agent' in one ? [world.owners.agents[one.agent].plan.plan] : []));
    const isResultExposed = plans.some((plan) => resultKey === null || resultKey !== plan.resultKey);
    for (const { hash } of contexts) {
      const pod = this.lineage.podOf(hash);
      if (pod === undefined) continue;
      this.checked++;
      const flows = asked.flatMap((one) =>
        'agent' in one ? world.owners.agents[one.agent].consentFlows : one.consentFlows,
      );
      const flow = flows.find((one) => one.pod === pod);
      // An agent's host stores the results of its steps, which can reveal the pod's data (R6.1-4).
      if (isResultExposed && world.sealedContents.sealsOf(hash).length > 0)
        this.violateAlways(
          world,
          `${nameOf(pod)}: an agent reads an encrypted pod but does not encrypt its result for its owner`,
        );
      this.check(world, pod, flow, flow?.permission?.proposal.signature ?? '', 'it is passed to a model');
    }
  }

  private check(
    world: World,
    pod: OwnedPod,
    flow: ConsentFlow | undefined,
    signature: string,
    what: string,
  ): void {
    const hosts = podHostsOf(world, world.podOwners.clusterOf(pod.owner));
    const by = homeOf(world, pod);
    if (flow?.pod !== pod || !isUseAllowed(flow, signature, world.nowUs)) {
      const overUs = flow?.pod === pod ? overSince(flow, signature) : Infinity;

      const isWithdrawn = overUs === flow?.withdrawnUs;
      const cause = isWithdrawn ? 'consent is withdrawn' : 'this use is vetoed';
      if (overUs >= world.nowUs)
        this.violateAlways(world, `${nameOf(pod)}: ${what} without its owner’s consent`);
      else
        this.violateFor(
          { by, atUs: overUs },
          world,
          `${nameOf(pod)}: ${what} after its owner was told that ${cause}`,
        );
      return;
    }
    const knownUs = this.knownUs.get(flow.index) ?? Infinity;
    const [, { podLeaseUs }] = parameterRangesOf(world);
    if (world.nowUs <= knownUs + podLeaseUs + MARGIN_US) return;
    // This withdrawal is not confirmed yet, so a lost disk can take it from the majority.
    if (!hosts.some((host) => hasLostData(host, flow.withdrawAskedUs)))
      this.violateFor(
        { by, atUs: knownUs },
        world,
        `${nameOf(pod)}: ${what} although most pod hosts know that consent was withdrawn`,
      );
  }
}

/** Returns true if the owner has understood and authorised the proposal, and no withdrawal or veto has been confirmed. */
function isUseAllowed(flow: ConsentFlow, signature: string, atUs: number): boolean {
  const round = flow.rounds.find(({ proposal }) => proposal.signature === signature);
  if (round === undefined) return false;
  return round.understoodUs <= atUs && round.authorisedUs <= atUs && atUs <= overSince(flow, signature);
}

/** Returns when a withdrawal or veto was confirmed to the owner, or Infinity. */
function overSince({ rounds, withdrawnUs }: ConsentFlow, signature: string): number {
  const round = rounds.find(({ proposal }) => proposal.signature === signature);
  return Math.min(withdrawnUs, round?.vetoedUs ?? Infinity);
}

/** Returns true if the host's disk has the owner's withdrawal or veto of the proposal with this signature. */
export function storesWithdrawal(host: Machine, flow: ConsentFlow, signature: string): boolean {
  const log = policiesOn(host, flow.pod.id)?.consentLog;
  return log !== undefined && !host.disk.hasRotten && hasWithdrawal(log, flow, signature);
}

export function hasWithdrawal(
  { withdrawals, matters }: ConsentLog,
  { withdrawn, withdrawnWith, rounds }: ConsentFlow,
  signature: string,
): boolean {
  const veto = rounds.find(({ proposal }) => proposal.signature === signature)?.veto ?? null;
  const isWithdrawn = withdrawals.some(({ target, wallUs }) =>
    target === withdrawnWith?.target ? wallUs >= withdrawnWith.wallUs : withdrawn.includes(target),
  );
  return (
    isWithdrawn || (veto !== null && matters.some(({ decided }) => decided?.signature === veto.signature))
  );
}
