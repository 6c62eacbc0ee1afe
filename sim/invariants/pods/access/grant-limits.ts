import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { POD_FOUND, POD_READ } from '../../../../core/schema/kinds.ts';
import type { PodRead } from '../../../../core/schema/pod-records.ts';
import type { ConsentFlow, SaidOfRound } from '../../../people/consent-flow.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { isWithinNode, keyOf } from './consent.ts';
import { Invariant } from '../../invariant.ts';
import { podHostsOf } from '../replication/record-order.ts';
import { nameOf } from '../policy/data-residency.ts';

/** On what somebody is given a pod. */
interface Ground {
  readonly flow: ConsentFlow;
  readonly round: SaidOfRound;
}

interface Use {
  readonly host: Machine;
  /** By which policy, and among how many hosts, its host has shared the uses. */
  readonly shares: string;
}

/** R6.2-4: by what owners have truly said, and how often each host has given it out. */
export class UsesLimited extends Invariant {
  readonly name = 'uses-limited';
  readonly tier = 'guarantee';
  override readonly subject = 'pods';
  readonly promise =
    'what an owner has authorised for so long, or for so many uses, is used no longer and no more often';
  readonly watches = { sent: [POD_READ, POD_FOUND] } as const;
  private readonly grounds = new Map<string, Ground>();
  /** By proposal: the hosts that gave it out, each with the request. */
  private readonly uses = new Map<string, Map<string, Use>>();
  /** By pod, policy, pod hosts of its cluster, and number of uses: the hosts that have given it out where only so many were authorised. */
  private readonly givers = new Map<string, Set<number>>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const key = keyOf(envelope);
    if (kind === POD_READ) {
      const signature = (body as PodRead).permission?.proposal.signature ?? '';
      const flow = world.consentFlows.flowOf(signature);
      const round = flow?.rounds.find(({ proposal }) => proposal.signature === signature);
      if (flow !== undefined && round !== undefined) this.grounds.set(key, { flow, round });
      return;
    }
    const host = world.machines[from];
    const ground = this.grounds.get(key);
    if (ground === undefined || (host?.spec.podStorage ?? null) === null || host.adversary !== null) return;
    if (to >= world.machines.length || isWithinNode(envelope)) return;
    this.checked++;
    this.judgeEnd(world, host, ground);
    this.judgeCount(world, host, ground, `${from} ${key}`);
    this.judgeShare(world, host, ground);
  }

  /** Hosts cannot always ask one another, so who may give out the last use is settled beforehand: of n uses n hosts give one at most. */
  private judgeShare(world: World, host: Machine, { flow: { pod }, round }: Ground): void {
    const { uses } = round.proposal.terms;
    const hosts = podHostsOf(world, host.cluster);
    const knowsAll = host.node.pods?.circle.length === hosts.length;
    if (uses === 0 || !knowsAll) return;
    const version = host.node.pods!.entries.get(pod.id)?.law.policy?.terms.version;
    const key = `${pod.index} ${version} ${hosts.length} ${uses}`;
    const givers = this.givers.get(key) ?? new Set();
    this.givers.set(key, givers.add(host.index));
    if (givers.size > uses)
      this.violate(
        world,
        `${nameOf(pod)}: ${host.spec.name} is host ${givers.size} to give it out where ${uses} uses are authorised`,
      );
  }

  /** By the clock of who gives it out. */
  private judgeEnd(world: World, host: Machine, { flow, round }: Ground): void {
    const { wallUs } = world.stepper.clockOf(host);
    const ends = [round.proposal.terms, round.decided, flow.pattern?.terms];
    if (ends.every((said) => wallUs < (said?.untilWallUs ?? Infinity))) return;
    this.violate(world, `${nameOf(flow.pod)}: ${host.spec.name} gives it out when the consent has run out`);
  }

  private judgeCount(world: World, host: Machine, { flow, round }: Ground, use: string): void {
    const { signature, terms } = round.proposal;
    // A disk that is lost has lost its count, too.
    if (terms.uses === 0 || podHostsOf(world, host.cluster).some(({ diskLostUs }) => diskLostUs >= 0)) return;
    const uses = this.uses.get(signature) ?? new Map<string, Use>();
    const { entries, circle } = host.node.pods!;
    const shares = `${entries.get(flow.pod.id)?.law.policy?.terms.version} ${circle.length}`;
    this.uses.set(signature, uses.set(use, { host, shares }));
    // Under another policy, or among more hosts, uses are shared anew, and a host may not have heard of those that others gave before.
    const known = [...uses.values()].filter((one) => one.host === host || one.shares === shares).length;
    if (known > terms.uses)
      this.violate(
        world,
        `${nameOf(flow.pod)}: ${host.spec.name} gives it out, use ${known} of ${terms.uses} that were authorised`,
      );
  }
}
