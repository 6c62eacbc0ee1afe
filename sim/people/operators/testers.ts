import { Envelope, createEnvelope } from '../../../core/kernel/envelope.ts';
import type { Kind, BodyFor } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { ALIVE, typesOf } from '../../../core/membership/member.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import { NO_ADDRESS } from '../../../core/schema/admission-documents.ts';
import { READING_USE } from '../../../core/schema/consent-documents.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { hashManifest } from '../../../core/schema/manifest-hash.ts';
import { NODE_TYPES, type Manifest } from '../../../core/schema/manifest.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { signTester, testerTerms } from '../../../core/trust/tester-certificate.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import { inventValue, pick, type RandomChoices } from '../../adversaries/alterations.ts';
import { NOISE_BOOT } from '../../adversaries/behaviour.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Population } from '../population.ts';

/** The time for which a tester keeps sending after an `inviteTester` order. */
export const TEST_US = 20_000_000;
const READ_US = 5_000_000;
const INVENTED_PER_ROUND = 4;
const MEMBER_KINDS = KINDS.flatMap((entry) => (entry?.isForMembers === true ? [entry] : []));

type Message = { [K in Kind]: readonly [kind: K, body: BodyFor<K>, origin?: Peer] }[Kind];

/**
 * Conformance testers that abuse a valid invitation (R9-2). A tester claims every role, offers every model, reads pods
 * in their owners' names and sends invented member-only messages. Each cluster has one: a test node and a test user.
 */
export class Testers implements Population {
  readonly firstPeer: Peer;
  /** Every message that a tester has received. */
  readonly received: Pick<Envelope, 'from' | 'kind'>[] = [];
  /** The test node of each cluster. Empty if the scenario invites no tester. */
  readonly testNodes: Peer[] = [];
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.identities.names.length;
    const { orders = [], clusters } = world.scenario;
    if (!orders.some(({ kind }) => kind === 'inviteTester')) return;
    for (const { name } of clusters) {
      this.testNodes.push(world.addPeer(`test node of ${name}`));
      world.addPeer(`test user of ${name}`);
    }
  }

  clusterOf(person: Peer): number {
    return (person - this.firstPeer) >> 1;
  }

  regionOf(person: Peer): number {
    return this.world.regionOf(this.world.scenario.clusters[this.clusterOf(person)].region);
  }

  receive({ from, kind }: Envelope): void {
    this.received.push({ from, kind });
  }

  onConnectionRefused(): void {
    // The next round joins again.
  }

  /** Sends one round of messages to the machine with this index. */
  act(index: number): void {
    const { world } = this;
    const machine = world.machines[index];
    // A Byzantine node may give its data to anyone, and a node without a member list accepts every sender.
    if (machine.adversary !== null || machine.node.config.detector !== 'swim') return;
    const from = this.testNodes[machine.cluster];
    const messages = [...this.claimsTo(machine, from), ...this.requestsTo(machine, from)];
    messages.forEach(([kind, body, origin = from], i) => {
      const id = { origin, originBoot: NOISE_BOOT, n: world.nowUs + i };
      const envelope = createEnvelope({ ...id, from, to: machine.peer }, kind, body);
      world.transport.sendFromUser(from, machine.region, machine, envelope);
    });
  }

  /** Returns a valid application, and the messages with which a member would enter the member table and the directory. */
  private claimsTo(machine: Machine, peer: Peer): Message[] {
    const { identities: pure, operators, scenario, nowUs } = this.world;
    const signerOf = (key: Peer) => ({ peer: key, sign: (hash: string) => pure.mint(key, hash) });
    const terms = testerTerms(genesisHash(pure, operators.genesisOf(machine)), peer, WALL_EPOCH_US + nowUs);
    const invitation = signTester(pure, terms, signerOf(operators.operatorOf(machine)));
    const certificate = signTester(pure, invitation, signerOf(peer + 1));
    const { cluster, region } = machine.spec;
    const models = scenario.models.slice(0, 8).map(({ name }) => name);
    const compute = { gpuMemoryBytes: 1e12, supportedModels: models };
    const manifest: Manifest = {
      id: peer,
      types: ['compute'],
      cluster,
      region,
      podStorage: null,
      compute,
      claimedTrust: 4,
      unknown: [],
    };
    const version = { epoch: 1, version: 1 };
    const signed = {
      manifest,
      version,
      signature: pure.mint(peer, hashManifest({ pure }, manifest, version)),
    };
    const types = typesOf({ types: [...NODE_TYPES] });
    const own = { peer, incarnation: 1, state: ALIVE, types, address: NO_ADDRESS, from: null, certificate };
    const idle = {
      running: 0,
      queued: 0,
      slots: 8,
      room: 8,
      serviceUs: 0,
      freeMemoryBytes: 1e12,
      draining: false,
    };
    return [
      [kinds.JOIN, { application: { ...signed, address: NO_ADDRESS }, certificate, seeds: [] }],
      [kinds.FIND_MEMBERS, { cluster, own, liveHigh: 0, liveLow: 0 }],
      [kinds.GOSSIP, { items: [own] }],
      [kinds.MANIFEST, { ...signed, attestations: [] }],
      [kinds.BEAT, { version, load: { ...idle, installedModels: models, loadedModels: models } }],
    ];
  }

  private requestsTo(machine: Machine, peer: Peer): Message[] {
    const { roots, podOwners, operators, scenario, nowUs } = this.world;
    const operator = operators.operatorOf(machine);
    let draws = 0;
    const choices: RandomChoices = {
      draw: (most) => drawKeyed(roots.nodes, machine.key, nowUs | 0, ++draws) % (most + 1),
      peers: [peer, machine.peer, operator],
    };
    const { cluster, region } = machine.spec;
    const words = [cluster, region, ...scenario.models.map(({ name }) => name)];
    const invented = Array.from({ length: INVENTED_PER_ROUND }, (): Message => {
      const { kind, body, isOfUsers } = pick(choices, MEMBER_KINDS);
      // A tester may request work in its own name, so these requests name another person.
      return [
        kind,
        inventValue(body, words, choices),
        isOfUsers || kind === kinds.RUN || kind === kinds.CROSS ? operator : peer,
      ] as Message;
    });
    const pods = podOwners.pods.filter(({ owner }) => podOwners.clusterOf(owner) === machine.cluster);
    if (pods.length === 0) return invented;
    const { owner, number } = pick(choices, pods);
    const time = { timeLeftUs: READ_US, notAfterWallUs: WALL_EPOCH_US + nowUs + READ_US };
    const plain = { permission: null, use: READING_USE, plan: '', opening: null, agreement: '' };
    return [...invented, [kinds.POD_READ, { owner, number, region, ...plain, ...time }, owner]];
  }
}

export function testersOf({ populations }: World): Testers {
  return populations.find((one) => one instanceof Testers)!;
}
