/** Earlier names of members of `World`, for programs written against earlier releases. */
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { SimulatedEncryption } from '../base/sealed-contents.ts';
import type { Adversary } from '../adversaries/adversary.ts';
import type { ConsentFlows } from '../people/consent/consent-flows.ts';
import type { Actor } from '../people/population.ts';
import type { Machine } from './machine.ts';

export abstract class DeprecatedWorldMembers {
  abstract readonly sealedContents: SimulatedEncryption;
  abstract readonly consentFlows: ConsentFlows;
  abstract readonly adversaries: readonly Adversary[];
  abstract readonly operators: Actor;
  abstract readonly users: Actor;
  abstract readonly owners: Actor;
  abstract readonly podOwners: Actor;
  abstract schedulePlan(actor: Actor, atUs: number, source: Peer, slot: number): void;
  abstract sendFromAdversary(machine: Machine, envelope: Envelope): void;

  /** @deprecated Use `sealedContents`. */
  get vault(): SimulatedEncryption {
    return this.sealedContents;
  }

  /** @deprecated Use `consentFlows`. */
  get dialogues(): ConsentFlows {
    return this.consentFlows;
  }

  /** @deprecated Use `adversaries`. */
  get villains(): readonly Adversary[] {
    return this.adversaries;
  }

  /** @deprecated Use `sendFromAdversary`. */
  sendFromVillain(machine: Machine, envelope: Envelope): void {
    this.sendFromAdversary(machine, envelope);
  }

  /** @deprecated Use `schedulePlan(world.operators, …)`. */
  scheduleOperator(atUs: number, source: Peer, slot: number): void {
    this.schedulePlan(this.operators, atUs, source, slot);
  }

  /** @deprecated Use `schedulePlan(world.users, …)`. */
  scheduleUser(atUs: number, source: Peer, slot: number): void {
    this.schedulePlan(this.users, atUs, source, slot);
  }

  /** @deprecated Use `schedulePlan(world.owners, …)`. */
  scheduleOwner(atUs: number, source: Peer, slot: number): void {
    this.schedulePlan(this.owners, atUs, source, slot);
  }

  /** @deprecated Use `schedulePlan(world.podOwners, …)`. */
  schedulePodOwner(atUs: number, source: Peer, slot: number): void {
    this.schedulePlan(this.podOwners, atUs, source, slot);
  }

  /** @deprecated Use `schedulePlan(world.consentFlows, …)`. */
  scheduleDialogue(atUs: number, source: Peer, slot: number): void {
    this.schedulePlan(this.consentFlows, atUs, source, slot);
  }
}
