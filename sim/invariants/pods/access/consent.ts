import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { INFER, POD_FOUND, POD_READ, type Infer } from '../../../../core/schema/kinds.ts';
import type { PodFound, PodRead } from '../../../../core/schema/pod-records.ts';
import type { ConsentFlow } from '../../../people/consent-flow.ts';
import type { OwnedPod } from '../../../people/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { rangesOf } from '../../support/node-conditions.ts';
import { refsIn } from '../../../base/contents.ts';
import { Invariant } from '../../invariant.ts';
import { podHostsOf, policiesOn } from '../replication/record-order.ts';
import { nameOf } from '../policy/data-residency.ts';
import type { Machine } from '../../../world/machine.ts';

/** More than the thousandth of a lease by which whoever waits for one to run out waits longer, and a tick of this watch, µs. */
const MARGIN_US = 1_100_000;

/** R6.2-1, R6.2-4: by what the owners have truly said, and when they were told that it is withdrawn. */
export class AccessConsented extends Invariant {
  readonly name = 'access-consented';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'nobody but its owner is given a pod, nor is a model, but by both locks, and not when they are shut again';
  readonly watches = { sent: [POD_READ, POD_FOUND, INFER], ticks: true } as const;
  /** By request: the proposal that it goes by. */
  private readonly grounds = new Map<string, string>();
  /** Since when most pod hosts have on disk that something is withdrawn. */
  private readonly knownUs = new Map<number, number>();

  override onSent(world: World, envelope: Envelope): void {
    if (envelope.kind === INFER) this.judgeModel(world, envelope);
    else if (envelope.kind === POD_FOUND) this.judgeGiving(world, envelope);
    else {
      const signature = (envelope.body as PodRead).permission?.proposal.signature;
      if (signature !== undefined) this.grounds.set(keyOf(envelope), signature);
    }
  }

  /** What most pod hosts know no lease outlives by more than its length (R6.2-4). */
  override onTick(world: World): void {
    if (world.scenario.faults.some(({ kind }) => kind === 'lostWrite' || kind === 'wipe')) return;
    for (const { index, pod, withdrawAskedUs, withdrawnUs } of world.consentFlows.all) {
      if (withdrawAskedUs === Infinity || withdrawnUs < Infinity || this.knownUs.has(index)) continue;
      const cluster = world.podOwners.clusterOf(pod.owner);
      const hosts = world.machines.filter(
        (machine) => machine.cluster === cluster && machine.spec.types.includes('pod-host'),
      );
      const knowing = hosts.filter(({ platter }) => {
        const log = platter.records.get(`pod-law/${pod.id}`)?.podLaw?.book;
        return log !== undefined && (log.withdrawals.length > 0 || log.all !== null);
      });
      const isFirst = !world.consentFlows.all.some(
        (other) => other.pod === pod && other.index !== index && other.withdrawAskedUs < Infinity,
      );
      if (isFirst && knowing.length * 2 > hosts.length) this.knownUs.set(index, world.nowUs);
    }
  }

  private judgeGiving(world: World, envelope: Envelope): void {
    const { from, to, origin, kind, body } = envelope;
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
    if (request !== null && request.flow === null) {
      if (!request.isConsented)
        this.violate(world, `${nameOf(request.pod)}: it is given to somebody to whom nobody has consented`);
      return;
    }
    const signature = this.grounds.get(keyOf(envelope)) ?? '';
    this.judgeAge(world, envelope, signature);
    this.judgeKnown(world, world.machines[from], signature);
    for (const { hash } of refsIn(kind, body)) {
      const pod = this.lineage.podOf(hash);
      if (pod !== undefined)
        this.judge(world, pod, world.consentFlows.flowOf(signature), signature, 'it is given out');
    }
  }

  /** A host need not wait until all others know what is on its own disk. */
  private judgeKnown(world: World, host: Machine, signature: string): void {
    const flow = world.consentFlows.flowOf(signature);
    if (flow === undefined || host.platter.hasRotten) return;
    const { pod, withdrawn, withdrawnWith, rounds } = flow;
    const { withdrawals = [], matters = [] } = policiesOn(host, pod.id)?.book ?? {};
    const veto = rounds.find(({ proposal }) => proposal.signature === signature)?.veto ?? null;
    const isWithdrawn = withdrawals.some(({ target, wallUs }) =>
      target === withdrawnWith?.target ? wallUs >= withdrawnWith.wallUs : withdrawn.includes(target),
    );
    if (
      isWithdrawn ||
      (veto !== null && matters.some(({ decided }) => decided?.signature === veto.signature))
    )
      this.violate(
        world,
        `${nameOf(pod)}: ${host.spec.name} gives it out, and has on its disk that this is taken back`,
      );
  }

  /** An owner consents to the use of what was there by the time that the proposal names. */
  private judgeAge(world: World, { from, body }: Envelope, signature: string): void {
    const flow = world.consentFlows.flowOf(signature);
    const round = flow?.rounds.find(({ proposal }) => proposal.signature === signature);
    if (flow === undefined || round === undefined) return;
    const { writtenByWallUs } = round.proposal.terms;
    if ((body as PodFound).copy.versions.some(({ wallUs }) => wallUs > writtenByWallUs))
      this.violate(
        world,
        `${nameOf(flow.pod)}: ${world.machines[from].spec.name} gives out what was written after its owner was asked`,
      );
  }

  /** What a model is given besides its prompt must be what the owner of the agent has been allowed. */
  private judgeModel(world: World, { from, body }: Envelope): void {
    const { prompt, contexts, resultKey = null } = body as Infer;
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
      // R6.1-4: a host stores the results of an agent's steps, and they can reveal the pod.
      if (isResultExposed && world.sealedContents.sealsOf(hash).length > 0)
        this.violate(
          world,
          `${nameOf(pod)}: an agent reads an encrypted pod, and does not encrypt its result for its owner`,
        );
      this.judge(world, pod, flow, flow?.permission?.proposal.signature ?? '', 'a model is given it');
    }
  }

  private judge(
    world: World,
    pod: OwnedPod,
    flow: ConsentFlow | undefined,
    signature: string,
    what: string,
  ): void {
    if (flow?.pod !== pod || !isUseAllowed(flow, signature, world.nowUs)) {
      const overUs = flow?.pod === pod ? overSince(flow, signature) : Infinity;
      const isOver = overUs < world.nowUs;
      if (isOver && isForgotten(world, pod, overUs)) return;
      const isWithdrawn = overUs === flow?.withdrawnUs;
      const toldWhat = isWithdrawn ? 'it is withdrawn' : 'this use is refused';
      const why = isOver ? `when its owner was told that ${toldWhat}` : 'and its owner has not consented';
      this.violate(world, `${nameOf(pod)}: ${what} ${why}`);
      return;
    }
    const knownUs = this.knownUs.get(flow.index) ?? Infinity;
    const [, { podLeaseUs }] = rangesOf(world);
    if (world.nowUs > knownUs + podLeaseUs + MARGIN_US)
      this.violate(world, `${nameOf(pod)}: ${what} though most pod hosts know that it was withdrawn`);
  }
}

/** What most pod hosts have lost with their disks, or by a backup that is older, nobody tells them again but the owner. */
function isForgotten(world: World, { owner }: OwnedPod, saidUs: number): boolean {
  const hosts = podHostsOf(world, world.podOwners.clusterOf(owner));
  return hosts.filter(({ diskLostUs }) => diskLostUs >= saidUs).length * 2 >= hosts.length;
}

/** Whether both locks are open by what the owner has truly said, who was not told that they are shut again. */
function isUseAllowed(flow: ConsentFlow, signature: string, atUs: number): boolean {
  const said = flow.rounds.find(({ proposal }) => proposal.signature === signature);
  if (said === undefined) return false;
  return said.understoodUs <= atUs && said.authorisedUs <= atUs && atUs <= overSince(flow, signature);
}

/** When the owner was told that it is withdrawn, or refused by itself, whoever had authorised it; Infinity: it is neither. */
function overSince({ rounds, withdrawnUs }: ConsentFlow, signature: string): number {
  const said = rounds.find(({ proposal }) => proposal.signature === signature);
  return Math.min(withdrawnUs, said?.vetoedUs ?? Infinity);
}

/** Whether a node that runs models asks, or hears, itself as its own gateway: no pod host has a part in that. */
export function isWithinNode({ from, to, attempt }: Pick<Envelope, 'from' | 'to' | 'attempt'>): boolean {
  return from === to && attempt === 0;
}

export function keyOf({ origin, originBoot, n }: Pick<Envelope, 'origin' | 'originBoot' | 'n'>): string {
  return `${origin}/${originBoot}/${n}`;
}
