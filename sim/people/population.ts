/**
 * Simulated people: users, owners, operators and voters. Each `Actor` schedules its own actions, and each `Population`
 * also exchanges envelopes with nodes.
 */
import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { World } from '../world/world.ts';
import { Testers } from './operators/testers.ts';
import { Voters } from './governance/voters.ts';

/** A participant that schedules its own actions with `World.schedulePlan`. */
export interface Actor {
  start?(): void;
  act(slot: number): void;
}

/** A group of people with consecutive peer numbers. */
export interface Population extends Actor {
  readonly firstPeer: Peer;
  /** Returns the person behind an identity, if that person has several. */
  personOf?(peer: Peer): Peer;
  clusterOf(person: Peer): number;
  regionOf(person: Peer): number;
  receive(envelope: Envelope): void;
  /** Called when one of these people has sent an envelope to a stopped node. */
  onConnectionRefused(envelope: Envelope): void;
}

/** Factories for additional populations. They run in order, after the nodes and built-in populations have their peer numbers. */
export const POPULATIONS: readonly ((world: World) => Population)[] = [
  // Add one factory per line.
  (world) => new Testers(world),
  (world) => new Voters(world),
];
