import type { Exports, PeeringNews, Session } from '../../../core/schema/border-bodies.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Agreement } from '../../../core/peering/agreements.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { acceptsFrom, READY } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PendingReplies } from '../support/pending-replies.ts';
import { mayHaveExhaustedVerification } from '../fault-model/attacks.ts';

/** The length limit of an export list. */
const MAX_MODELS = 64;

/** Checks that bridges apply and pass on changes to peerings and export lists (R5.2-4). */
export class PeeringUpdatesCheck extends InternalCheck {
  readonly name = 'peerings-kept';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge applies the latest signed peering on receipt, forwards it to bridges with an older one, and announces its cluster’s exports with a new version for each change';
  readonly watches = {
    handled: [kinds.PEERING, kinds.OFFERED, kinds.CROSS, kinds.EXPORTS, kinds.SESSION],
    sent: [kinds.WORKING, kinds.REFUSED, kinds.EXPORTS, kinds.PEERING, kinds.SESSION],
    steps: true,
    ticks: true,
  } as const;
  private received:
    | (Envelope<typeof kinds.OFFERED | typeof kinds.EXPORTS | typeof kinds.PEERING> & {
        /** For a peering update: the version that the bridge held before. */
        readonly version: number;
        readonly wasWithdrawn: boolean;
      })
    | null = null;
  private readonly owed = new PendingReplies();
  /** The last export list sent, keyed by bridge, boot and receiver. A receiver does not refetch a version that it knows. */
  private readonly sent = new Map<string, Exports>();
  /** The version of the last export list received, keyed by bridge and sender. */
  private readonly brought = new Map<number, number>();
  /** An incoming request that the peering does not allow. */
  private unwanted: { readonly event: number; readonly from: number; readonly why: string } | null = null;

  override onHandled(world: World, envelope: Handled<PeeringUpdatesCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[to];
    if (machine === undefined || machine.wire !== null || machine.node.phase !== READY) return;
    if (machine.node.bridge === null) return;
    if (kind === kinds.SESSION) {
      this.hearSession(world, machine, from, body);
      return;
    }
    if (kind === kinds.EXPORTS) this.brought.set(to * world.machines.length + from, body.version);
    if (kind !== kinds.CROSS) {
      const held = kind === kinds.PEERING ? heldWith(machine, otherOf(machine, body)) : undefined;
      const wasWithdrawn = (held?.revocation ?? null) !== null;
      this.received = { ...envelope, version: held?.peering.version ?? 0, wasWithdrawn };
      return;
    }
    const other = world.machines[from];
    if (body.path.length === 0 || other === undefined || other.cluster === machine.cluster) return;
    const held = heldWith(machine, other.spec.cluster);
    if (held === undefined) return;
    this.checked++;
    const { wallUs } = world.stepper.clockOf(machine);
    const { fromWallUs, untilWallUs } = held.peering;
    const isInForce = wallUs >= fromWallUs && wallUs < untilWallUs;
    const { exports } = sideOf(held, machine.spec.cluster);
    const { model } = body.want;
    const isExported =
      (exports.includes('*') || exports.includes(model)) &&
      machine.node.bridge.sessions.ownModels.includes(model);
    const lack = !isInForce ? 'is not in force' : isExported ? null : 'does not cover that model';
    const why = held.revocation !== null ? 'was withdrawn' : lack;
    this.unwanted = why === null ? null : { event: world.events, from, why };
  }

  /** A peer that uses an outdated or withdrawn peering has missed an update and must be sent it. */
  private hearSession(
    world: World,
    machine: Machine,
    from: number,
    { genesis, peeringVersion }: Session,
  ): void {
    const { agreements, directory, sessions } = machine.node.bridge!;
    const held = agreements.held.get(genesis);
    if (held === undefined || (held.revocation === null && peeringVersion >= held.peering.version)) return;
    // A bridge that its cluster has dropped from the record is owed nothing.
    if (directory.entries.get(genesis)?.record.bridges.every(({ peer }) => peer !== from) === true) return;
    if (machine.adversary !== null || world.machines[from].adversary !== null || !held.isProven) return;
    if (held.revocation !== null || sessions.sessions.some(({ peer }) => peer === from))
      this.owed.add(world, machine, kinds.PEERING, from, 'does not send the current peering to');
  }

  override onTick(world: World): void {
    const unsent = this.owed.takeUnsent(world);
    if (unsent !== null) this.violate(world, unsent);
  }

  override onStep(world: World, machine: Machine): void {
    if (this.received !== null) this.checkStep(world, machine, this.received);
  }

  private checkStep(world: World, machine: Machine, received: NonNullable<typeof this.received>): void {
    this.received = null;
    const { bridge } = machine.node;
    if (bridge === null) return;
    this.checked++;
    if (received.kind === kinds.OFFERED) {
      // Operators may have voted to withhold some models from all peers.
      const withheld = machine.node.config.decided?.withheldModels ?? [];
      const models = received.body.models.filter((model) => !withheld.includes(model));
      const { ownModels } = bridge.sessions;
      // Other index nodes may list further models.
      const others = [...bridge.offers].flatMap(([index, offer]) =>
        index === received.from ? [] : offer.models,
      );
      const isTruncated = new Set([...received.body.models, ...others]).size > MAX_MODELS;
      const isTaken =
        (isTruncated || models.every((one) => ownModels.includes(one))) &&
        ownModels.every((one) => models.includes(one) || (others.includes(one) && !withheld.includes(one)));
      if (!isTaken && machine.node.membership !== null && acceptsFrom(world, machine, received.from))
        this.violate(
          world,
          `${machine.spec.name} does not update the list of models that its cluster offers`,
        );
    } else if (received.kind === kinds.EXPORTS)
      this.checkExports(world, machine, received.from, received.body);
    else {
      const news = received.body;
      const other = otherOf(machine, news);
      if ((heldWith(machine, other)?.peering.version ?? received.version) < received.version)
        this.violate(world, `${machine.spec.name} reverts to an earlier peering with ${other}`);
      if ((world.machines[received.from]?.adversary ?? null) === null)
        this.checkPeering(world, machine, news, received);
      const held = heldWith(machine, other);
      if (held === undefined || machine.adversary !== null) return;
      if (held.revocation !== null && held.revocation.peering !== held.hash)
        this.violate(
          world,
          `${machine.spec.name} applies the withdrawal of an earlier peering to its current peering with ${other}`,
        );
      if (held.peering.version === received.version && received.wasWithdrawn && held.revocation === null)
        this.violate(world, `${machine.spec.name} forgets that its peering with ${other} is withdrawn`);
      if (held.peering.version === received.version && received.wasWithdrawn === (held.revocation !== null))
        return;
      for (const { peer } of machine.node.config.record?.bridges ?? [])
        if (peer !== machine.peer && peer !== received.from)
          this.owed.add(world, machine, kinds.PEERING, peer, 'does not forward a peering update to');
    }
  }

  override onSent(world: World, envelope: Sent<PeeringUpdatesCheck>): void {
    const { kind, from, to, body } = envelope;
    if (kind === kinds.PEERING) {
      this.owed.onSent(world, envelope);
      return;
    }
    const machine = world.machines[from];
    if (machine === undefined || machine.wire !== null || machine.adversary !== null) return;
    if (kind === kinds.EXPORTS) {
      this.checkSent(world, machine, to, body);
      return;
    }
    if (kind === kinds.SESSION) {
      // The bridge must report the export list version that it really has, because the peer will not resend that
      // version.
      const { heardVersion } = body;
      const brought = this.brought.get(from * world.machines.length + to) ?? heardVersion;
      if (heardVersion !== 0 && heardVersion !== brought)
        this.violate(
          world,
          `${machine.spec.name} acknowledges an export version other than the last one received`,
        );
      return;
    }
    const { unwanted } = this;
    if (unwanted?.event !== world.events || unwanted.from !== to) return;
    this.unwanted = null;
    if (kind === kinds.REFUSED) return;
    const { cluster } = world.machines[to].spec;
    this.violate(
      world,
      `${machine.spec.name} accepts a request from ${cluster} although their peering ${unwanted.why}`,
    );
  }

  /** Checks that a bridge applies an update from its operators or an honest bridge. Such updates are always validly signed. */
  private checkPeering(
    world: World,
    machine: Machine,
    { peering, revocation }: PeeringNews,
    received: { readonly from: number; readonly version: number },
  ): void {
    const { version } = peering;
    const other = otherOf(machine, { peering });
    const { directory, agreements } = machine.node.bridge!;
    const isKnown = [...directory.entries.values()].some(({ record }) => record.genesis.cluster === other);
    const isFull = agreements.held.size >= machine.node.config.parameters.maxPeerings;
    const held = heldWith(machine, other);
    // Any forger may exhaust the bridge's budget for signature verification, but not halfway through an update.
    const wasVerified = received.version < version && held?.peering.version === version;
    const mayInterfere = (one: Machine): boolean => !wasVerified || one.peer === received.from;
    if (!isKnown || isFull || mayHaveExhaustedVerification(world, mayInterfere)) return;
    // After a pause, an honest sender's burst of updates can exhaust that budget too.
    const spent = directory.checks.get(received.from) ?? Math.max(0, ...directory.checks.values());
    if (!wasVerified && spent >= machine.node.config.parameters.clusterChecks) return;
    // A bridge whose owner supplies its documents takes peerings from no other source.
    if (machine.node.config.hasSuppliedDocuments === true) return;
    const isTaken =
      held !== undefined &&
      (held.peering.version > version ||
        (held.peering.version === version && (revocation === null || held.revocation !== null)));
    if (!isTaken)
      this.violate(
        world,
        `${machine.spec.name} was notified of ${revocation === null ? 'a' : 'the end of its'} peering with ${other} but does not apply the update`,
      );
  }

  private checkExports(world: World, machine: Machine, from: number, { models, version }: Exports): void {
    const { sessions } = machine.node.bridge!.sessions;
    const session = sessions.find(({ peer, lastHeardUs }) => peer === from && lastHeardUs > 0);
    const held = session === undefined ? undefined : heldWith(machine, session.cluster);
    if (session === undefined || held === undefined) return;
    const allowed = sideOf(held, session.cluster).exports;
    const due = models.filter((model) => allowed.includes('*') || allowed.includes(model));
    const isTaken =
      due.length === session.models.length && due.every((model) => session.models.includes(model));
    if (isTaken && session.exportsVersion === version) return;
    const { name } = world.machines[from].spec;
    this.violate(world, `${machine.spec.name} does not apply the export list of ${name}`);
  }

  private checkSent(world: World, machine: Machine, to: number, exported: Exports): void {
    const { version, models } = exported;
    const key = `${machine.index} ${machine.startCount} ${to}`;
    const before = this.sent.get(key);
    this.sent.set(key, exported);
    if (before?.version === version && before.models.join() !== models.join())
      this.violate(
        world,
        `${machine.spec.name} sends ${world.machines[to].spec.name} a changed export list under the previous version`,
      );
    const { sessions, ownModels } = machine.node.bridge!.sessions;
    const session = sessions.find(({ peer }) => peer === to);
    const held = session === undefined ? undefined : heldWith(machine, session.cluster);
    if (held === undefined) return;
    this.checked++;
    const allowed = sideOf(held, machine.spec.cluster).exports;
    const due = ownModels.filter((model) => allowed.includes('*') || allowed.includes(model));
    const isTrue = due.length === models.length && due.every((model) => models.includes(model));
    if (isTrue) return;
    const { name } = world.machines[to].spec;
    this.violate(
      world,
      `${machine.spec.name} sends ${name} a list that differs from the models that it exports`,
    );
  }
}

function otherOf({ spec }: Machine, { peering: { left, right } }: Pick<PeeringNews, 'peering'>): string {
  return left.cluster === spec.cluster ? right.cluster : left.cluster;
}

function heldWith({ node }: Machine, cluster: string): Agreement | undefined {
  for (const held of node.bridge!.agreements.held.values())
    if (held.peering.left.cluster === cluster || held.peering.right.cluster === cluster) return held;
  return undefined;
}

function sideOf({ peering: { left, right } }: Agreement, cluster: string) {
  return left.cluster === cluster ? left : right;
}
