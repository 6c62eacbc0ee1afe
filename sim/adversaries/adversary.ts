import type { Peer, Pure } from '../../core/kernel/peers.ts';
import { hashManifest } from '../../core/schema/manifest-hash.ts';
import type { Manifest, ManifestVersion } from '../../core/schema/manifest.ts';
import { sizeOfEnvelope } from '../../core/node/codec.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { Envelope, type AnyEnvelope } from '../../core/kernel/envelope.ts';
import type { Machine } from '../world/machine.ts';
import type { MaliciousRole, ResolvedAdversary } from '../scenario/adversaries/resolved-adversaries.ts';
import { drawKeyed, keyOfName } from '../engine/seeds.ts';
import type { World } from '../world/world.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { AddressBorrower } from './address-borrower.ts';
import { CertificateForger } from './certificate-forger.ts';
import { CapturedVoucher } from './captured-voucher.ts';
import { CapabilityLiar } from './capability-liar.ts';
import { ConsentForger } from './consent-forger.ts';
import { EquivocatingIndex } from './equivocating-index.ts';
import { DocumentForger } from './document-forger.ts';
import { EquivocatingValidator } from './equivocating-validator.ts';
import { Equivocator } from './equivocator.ts';
import { Forger } from './forger.ts';
import {
  NOISE_BOOT,
  type NetworkFilter,
  type MaliciousBehaviour,
  type AdversaryContext,
} from './behaviour.ts';
import { NonDeletingHost } from './non-deleting-host.ts';
import { KeyThief } from './key-thief.ts';
import { ChunkCorrupter } from './chunk-corrupter.ts';
import { PeeringForger } from './peering-forger.ts';
import { RecordForger } from './record-forger.ts';
import { PlanTamperer } from './plan-tamperer.ts';
import { RegionLiar } from './region-liar.ts';
import { RegionLyingHost } from './region-lying-host.ts';
import { ReplayingBridge } from './replaying-bridge.ts';
import { RumourMonger } from './rumour-monger.ts';
import { SelectiveGateway } from './selective-gateway.ts';

function createBehaviour(role: MaliciousRole): MaliciousBehaviour {
  switch (role) {
    case 'equivocating-index':
      return new EquivocatingIndex();
    case 'equivocator':
      return new Equivocator();
    case 'capability-liar':
      return new CapabilityLiar();
    case 'region-liar':
      return new RegionLiar();
    case 'replaying-bridge':
      return new ReplayingBridge();
    case 'plan-tamperer':
      return new PlanTamperer();
    case 'selective-gateway':
      return new SelectiveGateway();
    case 'forger':
      return new Forger();
    case 'record-forger':
      return new RecordForger();
    case 'rumour-monger':
      return new RumourMonger();
    case 'captured-voucher':
      return new CapturedVoucher();
    case 'peering-forger':
      return new PeeringForger();
    case 'double-teller':
      return new EquivocatingValidator();
    case 'document-forger':
      return new DocumentForger();
    case 'key-thief':
      return new KeyThief();
    case 'consent-forger':
      return new ConsentForger();
    case 'lying-holder':
      return new ChunkCorrupter();
    case 'keeping-holder':
      return new NonDeletingHost();
    case 'region-lying-host':
      return new RegionLyingHost();
    case 'certificate-forger':
      return new CertificateForger();
    case 'address-borrower':
      return new AddressBorrower();
  }
}

/** Maximum number of nodes outside its cluster that an adversary knows. */
const MAX_STRANGERS = 32;

/** Runs a malicious role on one node, during the role's time window and while the node is up. */
export class Adversary implements AdversaryContext, NetworkFilter {
  readonly role: ResolvedAdversary;
  readonly label: string;
  readonly armed = 1;
  /** 1 once the adversary has handled an envelope or a tick within its time window. */
  fired = 0;
  affected = 0;
  readonly neighbours: readonly Peer[];
  readonly indexNodes: readonly Peer[];
  readonly strangers: readonly Peer[];
  readonly models: readonly string[];
  private readonly world: World;
  private readonly machine: Machine;
  private readonly behaviour: MaliciousBehaviour;
  private readonly root: number;
  private readonly speech = new Envelope();

  constructor(world: World, machine: Machine, role: ResolvedAdversary) {
    this.world = world;
    this.machine = machine;
    this.role = role;
    this.label = `${role.as} ${role.node}`;
    this.behaviour = createBehaviour(role.as);
    this.root = drawKeyed(world.roots.nodes, keyOfName(role.as), machine.key);
    const cluster = world.machines.filter((other) => other.cluster === machine.cluster);
    this.neighbours = cluster.filter((other) => other !== machine).map(({ peer }) => peer);
    this.indexNodes = cluster.filter(({ spec }) => spec.types.includes('index')).map(({ peer }) => peer);
    this.strangers = world.machines
      .filter(
        (other) =>
          other !== machine && (other.cluster !== machine.cluster || other.spec.isAdmitted === false),
      )
      .slice(0, MAX_STRANGERS)
      .map(({ peer }) => peer);
    this.models = world.scenario.models
      .map(({ name }) => name)
      .sort((left, right) => (left < right ? -1 : 1));
  }

  get self(): Peer {
    return this.machine.peer;
  }

  get sharePpm(): number {
    return this.role.sharePpm;
  }

  get region(): string {
    return this.role.region;
  }

  get ownRegion(): string {
    return this.machine.spec.region;
  }

  get genesis(): Genesis {
    return this.world.operators.genesisOf(this.machine);
  }

  get second(): number {
    return Math.floor(this.world.nowUs / 1_000_000);
  }

  get wallUs(): number {
    return WALL_EPOCH_US + this.world.nowUs;
  }

  get tickUs(): number {
    return this.behaviour.tickUs;
  }

  letsOut(envelope: Envelope): boolean {
    if (!this.isActing()) return true;
    if (!this.behaviour.onOutgoing(envelope, this)) return false;
    envelope.sizeBytes = sizeOfEnvelope(envelope);
    return true;
  }

  letsIn(envelope: Envelope): boolean {
    if (!this.isActing()) return true;
    // A role must not learn from noise, or from the replies to its own noise.
    if (envelope.originBoot === NOISE_BOOT || !this.behaviour.onIncoming(envelope, this)) return false;
    envelope.sizeBytes = sizeOfEnvelope(envelope);
    return true;
  }

  tick(): void {
    if (this.machine.isUp && this.machine.pauses === 0 && this.isActing()) this.behaviour.onTick(this);
  }

  addressOf(peer: Peer): string {
    return this.world.machines[peer].spec.name;
  }

  isNode(peer: Peer): boolean {
    return peer >= 0 && peer < this.world.machines.length;
  }

  typesOf(node: Peer): readonly string[] {
    return this.world.machines[node].spec.types;
  }

  keyOf(peer: Peer): number {
    return this.world.keyOf(peer);
  }

  draw(first: number, second: number, third = 0): number {
    return drawKeyed(this.root, first, second, third);
  }

  isInShare(first: number, second: number): boolean {
    return this.draw(first, second) * 1_000_000 < this.sharePpm * 4294967296;
  }

  sign(hash: string): string {
    return this.world.identities.mint(this.self, hash);
  }

  signWithStolenKey(operator: Peer, hash: string): string {
    return this.world.identities.mint(operator, hash);
  }

  get pure(): Pure {
    return this.world.identities;
  }

  hashOf(manifest: Manifest, version: ManifestVersion): string {
    return hashManifest({ pure: this.world.identities }, manifest, version);
  }

  send(envelope: Readonly<Omit<AnyEnvelope, 'sizeBytes'>>): void {
    Object.assign(this.speech, envelope);
    this.speech.sizeBytes = sizeOfEnvelope(this.speech);
    this.world.sendFromAdversary(this.machine, this.speech);
  }

  touch(): void {
    this.affected++;
  }

  private isActing(): boolean {
    const { fromUs, untilUs } = this.role;
    const { nowUs } = this.world;
    if (nowUs < fromUs || (untilUs !== null && nowUs >= untilUs)) return false;
    this.fired = 1;
    return true;
  }
}
