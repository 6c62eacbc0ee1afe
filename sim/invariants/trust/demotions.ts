import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Gossip } from '../../../core/rulings/replication.ts';
import type { Ruling } from '../../../core/rulings/ruling.ts';
import type { Rulings, BridgeReport } from '../../../core/rulings/state.ts';
import {
  CROSS,
  kindOf,
  POD_COPY,
  POD_KEY_COPY,
  POD_WRITE,
  RUN,
  type Cross,
} from '../../../core/schema/kinds.ts';
import type { PodCopied } from '../../../core/schema/pod-records.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { COMMUNITY, PEER, VERIFIED, SKEW_US } from '../support/constants.ts';
import { WhiteBoxGuarantee, trustFor } from '../support/invariant.ts';
import { flatten } from '../support/lists.ts';
import { isHonest, acceptsFrom, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { PerBoot } from '../support/per-boot.ts';
import { ceilingAppliedBy } from './attested-trust.ts';

const RULE = kindOf('REQUEST', 29);
const RULINGS_GOSSIP = kindOf('REPLICATE', 12);
const DEMOTED_BRIDGES = kindOf('ANNOUNCE', 13);

/** Checks nodes against the rulings that operators signed and that the nodes received (R8.1-5). */
export class DemotionCheck extends WhiteBoxGuarantee {
  readonly name = 'demotion-honoured';
  readonly promise =
    'a node applies the latest ruling that it has received on each node, and sends a demoted node no prompt, pod or key beyond its new level';
  readonly watches = {
    handled: [RULE, RULINGS_GOSSIP],
    sent: [RUN, CROSS, POD_WRITE, POD_COPY, POD_KEY_COPY, DEMOTED_BRIDGES],
    ticks: true,
  } as const;
  /** The rulings that operators have submitted, by signature. */
  private readonly signed = new Map<string, Ruling>();
  private readonly received = new PerBoot(() => new Set<Ruling>());

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    const rulings = kind === RULE ? [(body as { ruling: Ruling }).ruling] : (body as Gossip).rulings;
    if (kind === RULE) this.signed.set(rulings[0].signature, rulings[0]);
    const machine = world.machines[to];
    if (!isHonest(machine)) return;
    this.checkApplied(world, machine);
    if (kind !== RULE && !acceptsFrom(world, machine, from)) return;
    const latestWallUs = world.stepper.clockOf(machine).wallUs + SKEW_US;
    for (const ruling of rulings) {
      const genuine = this.signed.get(ruling.signature);
      if (genuine === undefined || !isSame(genuine, ruling)) continue;
      if (ruling.wallUs <= latestWallUs && isInOffice(world, machine, ruling))
        this.received.of(machine).add(genuine);
    }
  }

  override onTick(world: World): void {
    if (this.signed.size === 0) return;
    for (const machine of world.own) if (isHonest(machine)) this.checkApplied(world, machine);
  }

  private checkApplied(world: World, machine: Machine): void {
    const { spec } = machine;
    const received = this.received.of(machine);
    // The node's own table adds the rulings from earlier boots.
    for (const { signature, wallUs, ceiling, audit } of flatten(rulingsAt(machine)?.rulings.values() ?? [])) {
      const genuine = this.signed.get(signature);
      if (
        genuine?.wallUs === wallUs &&
        genuine.ceiling === ceiling &&
        genuine.audit?.promisedPpm === audit?.promisedPpm
      )
        received.add(genuine);
      else this.violate(world, `${spec.name} stores a ruling that no operator signed`);
    }
    for (const { subject } of received) {
      this.checked++;
      const [applied, ruled] = [
        ceilingAppliedBy(world, machine, subject),
        ceilingBy(world, machine, received, subject),
      ];
      if (applied !== ruled)
        this.violate(
          world,
          `${spec.name} limits ${world.identities.names[subject]} to trust level ${applied}, but its latest ruling says ${ruled}`,
        );
    }
  }

  override onSent(world: World, envelope: Envelope): void {
    const [sender, receiver] = [world.machines[envelope.from], world.machines[envelope.to]];
    if (sender === undefined || receiver === undefined || sender.adversary !== null) return;
    // An agent's host sends each step to itself, which discloses nothing. Its queue then checks the trust level.
    if (sender === receiver || rulingsAt(sender) === null) return;
    if (envelope.kind === DEMOTED_BRIDGES)
      return this.checkReport(world, sender, envelope.body as BridgeReport);
    const ceiling = isReported(world, sender, receiver)
      ? PEER
      : ceilingAppliedBy(world, sender, receiver.peer);
    if (ceiling === VERIFIED) return;
    this.checked++;
    const needed = levelFor(envelope);
    if (ceiling < needed)
      this.violate(
        world,
        `${sender.spec.name} sends data that needs trust level ${needed} to ${receiver.spec.name}, which it knows to be limited to ${ceiling}`,
      );
  }

  private checkReport(world: World, reporter: Machine, { demoted }: BridgeReport): void {
    const { directory, agreements } = reporter.node.bridge!;
    for (const { peer } of directory.entries.get(agreements.own)?.record.bridges ?? []) {
      const bridge = worldPeerOf(world, reporter, peer);
      if (demoted.includes(bridge) !== ceilingAppliedBy(world, reporter, bridge) < COMMUNITY)
        this.violate(
          world,
          `${reporter.spec.name} misreports whether ${world.identities.names[bridge]} is demoted`,
        );
    }
  }
}

export function rulingsAt({ node }: Machine): Rulings | null {
  return node.features['rulings'] as Rulings | null;
}

/** The latest ruling of an operator in office applies. A former operator's last ruling can only lower the ceiling. */
function ceilingBy(world: World, machine: Machine, rulings: Iterable<Ruling>, subject: Peer): number {
  const latestFirst = [...rulings]
    .filter((one) => one.subject === subject && !one.audit)
    .sort((left, right) => right.wallUs - left.wallUs || left.ceiling - right.ceiling)
    .filter((one, i, all) => all.findIndex(({ issuer }) => issuer === one.issuer) === i);
  const end = latestFirst.findIndex((one) => isInOffice(world, machine, one)) + 1 || Infinity;
  return Math.min(VERIFIED, ...latestFirst.slice(0, end).map(({ ceiling }) => ceiling));
}

function isInOffice(world: World, machine: Machine, { issuer }: Ruling): boolean {
  return machine.node.config.genesis.operators.includes(ownPeerOf(world, machine, issuer));
}

function isSame(one: Ruling, other: Ruling): boolean {
  return (Object.keys(one) as (keyof Ruling)[]).every((field) => one[field] === other[field]);
}

/** Returns true if a bridge of the receiver's cluster has told the sender that the receiver is demoted. */
function isReported(world: World, sender: Machine, receiver: Machine): boolean {
  return (sender.node.bridge?.sessions.sessions ?? []).some(
    ({ peer }) =>
      world.machines[worldPeerOf(world, sender, peer)]?.cluster === receiver.cluster &&
      rulingsAt(sender)!
        .reports.get(peer)
        ?.demoted.includes(ownPeerOf(world, sender, receiver.peer)),
  );
}

function levelFor({ kind, body }: Envelope): number {
  if (kind === RUN) return trustFor(body as RequestSpec);
  if (kind === CROSS) return (body as Cross).want.minTrust >= PEER ? COMMUNITY : 1;
  if (kind === POD_COPY && (body as PodCopied).policy.terms.policy.encryptionRequired) return PEER;
  return kind === POD_WRITE ? VERIFIED : COMMUNITY;
}
