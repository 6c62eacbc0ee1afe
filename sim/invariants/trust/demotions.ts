import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Ruling } from '../../../core/rulings/ruling.ts';
import {
  CROSS,
  kindOf,
  POD_CHUNK,
  POD_COPY,
  POD_KEY_COPY,
  POD_WRITE,
  RUN,
} from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadClusterFault } from '../fault-model/history.ts';
import { ALWAYS, NEWS_US } from '../fault-model/limits.ts';
import { isInService } from '../fault-model/settled.ts';
import { hasDecided, AUTHORITY_CHANGES } from '../fault-model/votes.ts';
import { isEmptyChunk, trustToHold } from '../support/pod-transfers.ts';
import { COMMUNITY, PEER, VERIFIED, SKEW_US } from '../support/constants.ts';
import { Guarantee, trustFor, type Handled, type Sent } from '../support/invariant.ts';
import { isHonest, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { PerBoot } from '../support/per-boot.ts';
import { termAt } from '../support/written-membership.ts';
import { writtenBy } from '../support/written-records.ts';
import {
  ceilingBy,
  ceilingKnownTo,
  highestCeiling,
  presentTimes,
  writtenRulings,
} from '../fault-model/written-rulings.ts';

const RULE = kindOf('REQUEST', 29);
const RULINGS_GOSSIP = kindOf('REPLICATE', 12);

/** Checks what nodes store and send against the rulings that operators signed and that the nodes received (R8.1-5). */
export class DemotionCheck extends Guarantee {
  readonly name = 'demotion-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'a node stores the latest ruling that it has received on each node, and sends a demoted node no prompt, pod or key beyond its new level';
  readonly watches = {
    handled: [RULE, RULINGS_GOSSIP],
    sent: [RUN, CROSS, POD_WRITE, POD_COPY, POD_CHUNK, POD_KEY_COPY],
    ticks: true,
  } as const;
  /** The rulings that operators have submitted, by signature. */
  private readonly signed = new Map<string, Ruling>();
  /** By signature, in the node's own peer numbers. */
  private readonly received = new PerBoot(() => new Map<string, Ruling>());

  override onHandled(world: World, { kind, from, to, body }: Handled<DemotionCheck>): void {
    const rulings = kind === RULE ? [body.ruling] : body.rulings;
    if (kind === RULE) this.signed.set(rulings[0].signature, rulings[0]);
    const machine = world.machines[to];
    if (!isHonest(machine)) return;
    this.checkStored(world, machine);
    if (kind !== RULE && !mustListen(world, machine, world.machines[from])) return;
    // A removed operator may try to resubmit another's ruling.
    if (kind === RULE && !isInOffice(world, machine, from)) return;
    const latestWallUs = world.stepper.clockOf(machine).wallUs + SKEW_US;
    for (const ruling of rulings) {
      const genuine = this.signed.get(ruling.signature);
      if (genuine === undefined || !isSame(genuine, ruling)) continue;
      const [subject, issuer] = [ruling.subject, ruling.issuer].map((one) => ownPeerOf(world, machine, one));
      if (ruling.wallUs <= latestWallUs && isInOffice(world, machine, ruling.issuer))
        this.received.of(machine).set(ruling.signature, { ...ruling, subject, issuer });
    }
  }

  override onTick(world: World): void {
    if (this.signed.size === 0) return;
    for (const machine of world.own) if (isHonest(machine)) this.checkStored(world, machine);
  }

  private checkStored(world: World, machine: Machine): void {
    const { name } = machine.spec;
    const received = this.received.of(machine);
    for (const ruling of writtenRulings(machine)) {
      const genuine = this.signed.get(ruling.signature);
      if (
        genuine?.wallUs === ruling.wallUs &&
        genuine.ceiling === ruling.ceiling &&
        genuine.audit?.promisedPpm === ruling.audit?.promisedPpm
      )
        received.set(ruling.signature, ruling);
      else this.violate(world, `${name} stores a ruling that no operator signed`);
    }
    const all = [...received.values()];
    for (const subject of new Set(all.map((one) => one.subject))) {
      this.checked++;
      const peer = worldPeerOf(world, machine, subject);
      const stored = ceilingKnownTo(world, machine, peer);
      const ruled = ceilingBy(
        world,
        machine,
        all.filter((one) => one.subject === subject),
      );
      if (stored !== ruled)
        this.violate(
          world,
          `${name} limits ${world.identities.names[peer]} to trust level ${stored}, but its latest ruling says ${ruled}`,
        );
    }
  }

  override onSent(world: World, envelope: Sent<DemotionCheck>): void {
    const sender = world.machines[envelope.from];
    const receiver = world.machines[envelope.to];
    if (sender === undefined || receiver === undefined || sender.adversary !== null) return;
    // An agent's host sends each step to itself, which discloses nothing. Its queue then checks the trust level.
    if (sender === receiver || !writtenBy(sender)?.rulings.size) return;
    const ceiling = isReported(world, sender, receiver) ? PEER : highestCeiling(world, sender, receiver.peer);
    if (ceiling === VERIFIED || isEmptyChunk(envelope)) return;
    this.checked++;
    const needed = levelFor(envelope);
    if (ceiling < needed)
      this.violate(
        world,
        `${sender.spec.name} sends data that needs trust level ${needed} to ${receiver.spec.name}, which it knows to be limited to ${ceiling}`,
      );
  }
}

/** Returns true if two founders must have each other in their member lists, so that one accepts the other's gossip. */
function mustListen(world: World, machine: Machine, sender: Machine | undefined): boolean {
  const { operators, nowUs } = world;
  const isEstablished = (one: Machine): boolean =>
    operators.isFounder(one) &&
    operators.isWanted(one) &&
    operators.isAdmitted(one, -NEWS_US) &&
    one.anchorUs < nowUs - NEWS_US;
  return (
    sender?.cluster === machine.cluster &&
    isEstablished(machine) &&
    isEstablished(sender) &&
    !hadClusterFault(world, machine.cluster, 0) &&
    !hasDecided(world, machine.cluster, AUTHORITY_CHANGES)
  );
}

function isInOffice(world: World, machine: Machine, key: number): boolean {
  const id = world.identities.idOf(key);
  return presentTimes(world, machine).every((at) => termAt(world, machine, at).operators.includes(id));
}

function isSame(one: Ruling, other: Ruling): boolean {
  return (Object.keys(one) as (keyof Ruling)[]).every((field) => one[field] === other[field]);
}

/** Returns true if the sender has stored a report, by a bridge of the receiver's cluster, that the receiver is demoted. */
function isReported(world: World, sender: Machine, receiver: Machine): boolean {
  if (sender.cluster === receiver.cluster) return false;
  return [...writtenBy(sender)!.rulings.values()].some(({ report }) => {
    if (!report?.report.demoted.includes(ownPeerOf(world, sender, receiver.peer))) return false;
    const reporter = world.machines[worldPeerOf(world, sender, report.reporter)];
    return reporter === receiver || (reporter?.cluster === receiver.cluster && isInService(world, reporter));
  });
}

function levelFor(envelope: Envelope): number {
  const { kind, body } = envelope;
  if (kind === RUN) return trustFor(body);
  if (kind === CROSS) return body.want.minTrust >= PEER ? COMMUNITY : 1;
  return kind === POD_WRITE ? VERIFIED : trustToHold(envelope);
}
