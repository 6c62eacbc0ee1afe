import type { Peer } from '../../core/kernel/peers.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import { Envelope, setPayload } from '../../core/kernel/envelope.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { ExchangeLog } from './base/exchange-log.ts';

export interface PendingMessage {
  readonly n: number;
  /** The current gateway, as an offset from the person's default gateway. */
  readonly gateway: number;
  attempt: number;
}

/** Sends a person's messages to their default gateway, or to a later one after failover. */
export class Client {
  /** Null in a run with `keepsRequests: false`, unless an extension may read it. */
  exchanges: ExchangeLog | null;
  private readonly world: World;
  private readonly gateways: readonly (readonly Machine[])[];
  private readonly envelope = new Envelope();

  constructor(world: World) {
    this.world = world;
    this.exchanges = new ExchangeLog(world.identities);
    this.gateways = world.scenario.clusters.map((_, cluster) =>
      world.machines.filter(
        (machine) => machine.cluster === cluster && machine.spec.types.includes('gateway'),
      ),
    );
  }

  countGateways(cluster: number): number {
    return this.gateways[cluster].length;
  }

  gatewayOf(person: Peer, cluster: number, gateway: number): Machine {
    const gateways = this.gateways[cluster];
    const name = this.world.users.gatewayNameOf(person);
    const chosen = name === undefined ? -1 : gateways.findIndex(({ spec }) => spec.name === name);
    // Use the person's key, because peer numbers shift when nodes are added to the scenario.
    const first = chosen < 0 ? this.world.keyOf(person) >>> 0 : chosen;
    return gateways[(first + gateway) % gateways.length];
  }

  /** Sends one attempt of a message. `boot` separates a person's independent request sequences. */
  say<K extends Kind>(
    person: Peer,
    cluster: number,
    message: PendingMessage,
    kind: K,
    body: BodyFor<K>,
    boot = 0,
  ): void {
    const gateway = this.gatewayOf(person, cluster, message.gateway);
    this.send(gateway, person, kind, message.n, body, message.attempt++, boot);
  }

  /** Sends a message once, to the given node. */
  sendTo<K extends Kind>(
    to: Machine,
    person: Peer,
    kind: K,
    n: number,
    body: BodyFor<K>,
    attempt = 0,
    boot = 0,
  ): void {
    this.send(to, person, kind, n, body, attempt, boot);
    this.exchanges?.onSent(this.envelope, this.world.nowUs);
  }

  private send<K extends Kind>(
    to: Machine,
    person: Peer,
    kind: K,
    n: number,
    body: BodyFor<K>,
    attempt: number,
    boot: number,
  ): void {
    const { envelope, world } = this;
    envelope.from = envelope.origin = person;
    envelope.to = to.peer;
    envelope.originBoot = boot;
    envelope.n = n;
    envelope.attempt = attempt;
    setPayload(envelope, kind, body);
    world.transport.sendFromUser(person, world.people(person).regionOf(person), to, envelope);
  }
}
