import { POD_FOUND, POD_READ } from '../../../../core/schema/kinds.ts';
import type { ConsentFlow, ConsentRound } from '../../../people/consent/consent-flow.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData } from '../../fault-model/history.ts';
import { ALWAYS, REPAIR_US } from '../../fault-model/limits.ts';
import { isWithinNode, keyOf } from '../support/envelopes.ts';
import { Guarantee, type Handled, type Sent } from '../../support/invariant.ts';
import { nameOf } from '../../support/pod-policies.ts';
import { knownHostsOn } from '../../support/host-views.ts';
import { hasSignedDeparture } from '../../support/node-conditions.ts';
import { podHostsOf, policiesOn } from '../../support/stored-data.ts';
import { lastImpedimentUs } from '../../fault-model/impediments.ts';

/** The consent on which a read relies. */
interface UsedConsent {
  readonly flow: ConsentFlow;
  readonly round: ConsentRound;
}

interface Use {
  readonly host: Machine;
  /** The policy version and host count under which the host divided the uses. */
  readonly shares: string;
}

/** Checks the owners' real grants against the reads that hosts have served (R6.2-4). */
export class GrantLimitsCheck extends Guarantee {
  readonly name = 'uses-limited';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise = 'a consent that is limited in time or number of uses is never used beyond its limit';
  readonly watches = { handled: [POD_READ], sent: [POD_READ, POD_FOUND] } as const;
  private readonly grounds = new Map<string, UsedConsent>();
  /** The reads served under each proposal, keyed by host and request. */
  private readonly uses = new Map<string, Map<string, Use>>();
  /** The hosts that served a limited grant, keyed by pod, policy version, host count and number of uses. */
  private readonly givers = new Map<string, Set<number>>();

  /** How each host divided the uses when a read first arrived, keyed by host and request. */
  private readonly divisions = new Map<string, string>();

  override onHandled(world: World, envelope: Handled<GrantLimitsCheck>): void {
    const host = world.machines[envelope.to];
    const ground = this.grounds.get(keyOf(envelope));
    const use = `${envelope.to} ${keyOf(envelope)}`;
    if (ground === undefined || usesOf(ground) === 0 || host.spec.podStorage === null) return;
    const version = policiesOn(host, ground.flow.pod.id)?.policy?.terms.version;
    if (!this.divisions.has(use)) this.divisions.set(use, divisionAt(world, host, version));
  }

  override onSent(world: World, envelope: Sent<GrantLimitsCheck>): void {
    const { kind, from, to, body } = envelope;
    const key = keyOf(envelope);
    if (kind === POD_READ) {
      const signature = body.permission?.proposal.signature ?? '';
      const flow = world.consentFlows.flowOf(signature);
      const round = flow?.rounds.find(({ proposal }) => proposal.signature === signature);
      if (flow !== undefined && round !== undefined) this.grounds.set(key, { flow, round });
      return;
    }
    const host = world.machines[from];
    const ground = this.grounds.get(key);
    if (ground === undefined || (host?.spec.podStorage ?? null) === null || host.adversary !== null) return;
    if (to >= world.machines.length || isWithinNode(envelope)) return;
    if (usesOf(ground) > 0 || ground.flow.lastsUs < Infinity) this.checked++;
    this.checkEnd(world, host, ground);
    // A download is one use, however many chunks it has. `receipts-true` checks that a read has preceded them.
    if (usesOf(ground) === 0 || world.podOwners.isChunkCall(envelope)) return;
    const use = `${from} ${key}`;
    const division = divisionAt(world, host, body.policy.terms.version);
    // A host counts a use before it replicates the receipt. If the division changes meanwhile, either may have applied.
    const shares = (this.divisions.get(use) ?? division) === division ? division : use;
    this.checkCount(world, host, ground, use, shares);
    this.checkShare(world, host, ground, shares);
  }

  /** Hosts cannot always coordinate, so uses are divided among them in advance. At most n hosts may serve a grant of n uses. */
  private checkShare(world: World, host: Machine, ground: UsedConsent, shares: string): void {
    const { pod } = ground.flow;
    const uses = usesOf(ground);
    if (knownHostsOn(host).length !== podHostsOf(world, host.cluster).length) return;
    const key = `${pod.index} ${shares} ${uses}`;
    const givers = this.givers.get(key) ?? new Set();
    this.givers.set(key, givers.add(host.index));
    if (givers.size > uses)
      this.violate(
        world,
        `${nameOf(pod)}: ${host.spec.name} is host number ${givers.size} to serve a grant of ${uses} uses`,
      );
  }

  /** Checks expiry by the serving host's clock. */
  private checkEnd(world: World, host: Machine, { flow, round }: UsedConsent): void {
    const { wallUs } = world.stepper.clockOf(host);
    const ends = [round.proposal.terms, round.decided, flow.pattern?.terms];
    if (ends.every((reply) => wallUs < (reply?.untilWallUs ?? Infinity))) return;
    this.violate(world, `${nameOf(flow.pod)}: ${host.spec.name} serves it after the consent has expired`);
  }

  private checkCount(
    world: World,
    host: Machine,
    { flow, round }: UsedConsent,
    use: string,
    shares: string,
  ): void {
    const { signature } = round.proposal;
    const limit = usesOf({ flow, round });
    // A lost disk also loses its use count.
    if (podHostsOf(world, host.cluster).some((one) => hasLostData(one, flow.begunUs))) return;
    const uses = this.uses.get(signature) ?? new Map<string, Use>();
    this.uses.set(signature, uses.set(use, { host, shares }));
    // A new policy or host count divides the uses afresh, and a host may not know how many uses other hosts served
    // before.
    const known = [...uses.values()].filter((one) => one.host === host || one.shares === shares).length;
    if (known > limit)
      this.violate(
        world,
        `${nameOf(flow.pod)}: ${host.spec.name} serves use ${known} of a grant of ${limit}`,
      );
  }
}

/** Returns the number of uses that the proposal or the advance authorisation allows, or 0 if neither has a limit. */
function usesOf({ flow, round }: UsedConsent): number {
  return round.proposal.terms.uses || (flow.pattern?.terms.uses ?? 0);
}

/** Identifies the inputs from which a host divides a grant's uses. The shares of a host that has left go to the others. */
function divisionAt(world: World, host: Machine, version: number | undefined): string {
  const { machines, scenario, nowUs } = world;
  const knownHosts = knownHostsOn(host);
  if (!knownHosts.some((peer) => hasSignedDeparture(world, machines[peer])))
    return `${version} ${knownHosts.length}`;
  const changes = [
    ...machines.map(({ spec }) => spec.leavesUs ?? 0),
    ...(scenario.orders ?? []).map(({ kind, atUs }) => (kind === 'leave' || kind === 'join' ? atUs : 0)),
  ];
  const changedUs = Math.max(0, ...changes.filter((atUs) => atUs <= nowUs));
  // Until the news has spread, each host may have its own division.
  const isSpread = nowUs > Math.max(changedUs, lastImpedimentUs(world, 'repair', host.cluster)) + REPAIR_US;
  return `${version} ${knownHosts.length} ${changedUs} ${isSpread ? '' : host.index}`;
}
