import { ACCELERATOR, DISK, KEYS, NETWORK, OBSERVER, type Peer } from '../../core/kernel/peers.ts';
import type { Now } from '../../core/kernel/time.ts';
import type { Manifest } from '../../core/schema/manifest.ts';
import type { DetectorName, NodeConfig } from '../../core/schema/config.ts';
import { copyEnvelope, Envelope, Outbox } from '../../core/kernel/envelope.ts';
import type { DiskRecord } from '../../core/schema/disk-records.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { boot, receive, wake } from '../../core/node/node.ts';
import { createNode, type Node } from '../../core/node/node-state.ts';
import { DEFAULT_PARAMETERS, type Parameters } from '../../core/schema/parameters.ts';
import { REFUSALS } from '../../core/base/refusals.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import type { Certificate, Genesis } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { agreementsFor } from './agreements.ts';
import { SimulatedEncryption } from '../../sim/base/sealed-contents.ts';
import { archiveWrites, reopenArchive } from '../../sim/devices/archive.ts';
import { testEnvelope, type TestEnvelope } from './test-envelope.ts';
import { TestPeers } from './test-peers.ts';
import { applyStore } from './healthy-disk.ts';
import { DiskDamage } from './disk-damage.ts';
import { Keyring } from './keyring.ts';
import { attest, vouchFor, type VouchSpec } from './vouches.ts';
import { deepFreeze } from './deep-freeze.ts';
import { WALL_START_US, genesisOf } from './genesis.ts';
export { attest } from './vouches.ts';
export { loadPageOf } from './healthy-disk.ts';
export { deepFreeze } from './deep-freeze.ts';
export const SECOND_US = 1_000_000;

/** The configuration of a test node. Omitted fields get working defaults. */
export interface NodeSpec {
  /** The default is the node's name. */
  readonly address?: string;
  readonly name: string;
  readonly cluster: string;
  readonly region: string;
  readonly types: readonly string[];
  readonly models?: readonly string[];
  readonly gpuMemoryBytes?: number;
  /** Names of the trusted model publishers. `wants` lists the published models that the node should pull. */
  readonly publishers?: readonly string[];
  readonly wants?: readonly string[];
  readonly modelDiskBytes?: number;
  /** If false, the pod host declares no encryption support. */
  readonly encryption?: boolean;
  readonly claimedTrust?: number;
  /** The attested trust level, or 0 for no attestation. */
  readonly attestedTrust?: number;
  /** The organisation that runs the node. */
  readonly runBy?: string;
  readonly vouches?: readonly VouchSpec[];
  readonly slots?: number;
  readonly queueLimit?: number;
  readonly isQueueElastic?: boolean;
  readonly upstreams?: NodeConfig['upstreams'];
  readonly exports?: readonly string[];
  /** Names of bridges in peered clusters. */
  readonly peered?: readonly string[];
  /** Overrides the default cluster record, peerings and seed bridges. */
  readonly agreements?: (cast: TestPeers) => Partial<Pick<NodeConfig, 'record' | 'peerings' | 'seedBridges'>>;
  readonly detector?: DetectorName;
  readonly parameters?: Partial<Parameters>;
  /** Names of the seed nodes. */
  readonly seeds?: readonly string[];
  /** Number of operators in the cluster. Documents need all their signatures. The default is 1. */
  readonly operators?: number;
  /** If false, the node has no admission certificate. */
  readonly isAdmitted?: false;
  /** Lifetime of the admission certificate from the start of the test. The default is many years. */
  readonly admittedForUs?: number;
}

/** Two clusters, peered: France offers `a`, Brazil offers `a` and `b`. */
export const FEDERATION: readonly NodeSpec[] = [
  {
    name: 'front',
    cluster: 'france',
    region: 'eu/fr',
    types: ['gateway', 'index', 'bridge'],
    exports: ['*'],
    peered: ['brazil-front'],
  },
  { name: 'compute-1', cluster: 'france', region: 'eu/fr', types: ['compute'], models: ['a'] },
  { name: 'compute-2', cluster: 'france', region: 'eu/fr', types: ['compute'], models: ['a'] },
  {
    name: 'brazil-front',
    cluster: 'brazil',
    region: 'americas/br',
    types: ['gateway', 'index', 'bridge'],
    exports: ['*'],
    peered: ['front'],
  },
  {
    name: 'brazil-compute',
    cluster: 'brazil',
    region: 'americas/br',
    types: ['compute'],
    models: ['a', 'b'],
  },
];

/** The models that a test federation knows. No node offers `c`. */
const MODELS = ['a', 'b', 'c'].map((name) => ({ name, requiredMemoryBytes: 8e9 }));

/** A node with its driver state and devices. */
export interface RigNode {
  readonly name: string;
  readonly node: Node;
  bootCount: number;
  bootedAtUs: number;
  isUp: boolean;
  readonly disk: Map<string, DiskRecord>;
  readonly keyring: Keyring;
  /** Pending accelerator jobs. */
  readonly inferring: Envelope[];
}

/**
 * A few nodes driven by hand, without the simulator: no latency, no costs, one queue. Bodies and configurations are
 * frozen, so a step that changes what it has received, sent or been given throws.
 */
export class Rig {
  readonly damage = new DiskDamage();
  /** The result that accelerators return for LOAD_MODEL. */
  loaded = { error: '', isUnread: false };
  readonly cast: TestPeers;
  /** The encrypted contents of all nodes. */
  readonly sealedContents = new SimulatedEncryption();
  readonly stations = new Map<Peer, RigNode>();
  /** Sent and not yet delivered, in order. */
  readonly wire: Envelope[] = [];
  /** Messages delivered to peers that are not nodes of the rig, such as users. */
  readonly mail: Envelope[] = [];
  readonly notes: Envelope[] = [];
  /** Everything that nodes have sent, devices and notes included. */
  readonly sent: Envelope[] = [];
  nowUs = SECOND_US;
  wallOffsetUs = WALL_START_US;
  /** If true, accelerators finish their jobs automatically once the wire is empty. */
  isInferring = true;
  /** Returns true to drop an envelope. */
  drops: (envelope: Envelope) => boolean = () => false;
  /** Returns the disk condition with which a write fails, or null to let it succeed. */
  failsToStore: (envelope: Envelope) => number | null = () => null;
  /** Names of nodes that cannot be dialled. */
  readonly unreachable = new Set<string>();
  private readonly out = new Outbox();

  /** `order` assigns the peer numbers. It also names peers that are not nodes, such as users and attestors. */
  constructor(specs: readonly NodeSpec[] = FEDERATION, order: readonly string[] = namesOf(specs)) {
    this.cast = new TestPeers(order);
    for (const spec of specs) {
      const self = this.cast.peer(spec.name);
      const config = deepFreeze(configOf(this.cast, specs, spec));
      this.stations.set(self, {
        name: spec.name,
        node: createNode(self, config, this.cast),
        bootCount: 0,
        bootedAtUs: 0,
        isUp: false,
        disk: new Map(),
        keyring: new Keyring(this.sealedContents, spec.name),
        inferring: [],
      });
    }
  }

  peer(name: string): Peer {
    return this.cast.peer(name);
  }

  station(name: string): RigNode {
    return this.stations.get(this.peer(name))!;
  }

  node(name: string): Node {
    return this.station(name).node;
  }

  nowOf(station: RigNode): Now {
    return { monoUs: this.nowUs - station.bootedAtUs, wallUs: this.nowUs + this.wallOffsetUs };
  }

  /** Boots a node and queues its first messages without delivering them. */
  boot(name: string): Envelope[] {
    const station = this.station(name);
    station.isUp = true;
    station.bootCount++;
    station.bootedAtUs = this.nowUs;
    station.inferring.length = 0;
    this.dropFromWire(({ from, to }) => from < 0 && to === station.node.self);
    const word = this.cast.rank(station.node.self) % 0x7fffffff;
    const given = { bootCount: station.bootCount, seedWords: [word, station.bootCount, 3, 4] };
    reopenArchive(station.node, () => [...station.disk].map(([key, record]) => ({ key, record })));
    return this.step(station, (now, out) => boot(station.node, now, given, out));
  }

  crash(name: string): void {
    const station = this.station(name);
    station.isUp = false;
    station.inferring.length = 0;
  }

  /** Boots all nodes and runs until they have discovered each other. */
  start(): this {
    for (const { name } of this.stations.values()) this.boot(name);
    this.pump();
    this.advance(8 * SECOND_US);
    return this;
  }

  /** Runs one step of a node and returns the messages that it sent. */
  step(station: RigNode, call: (now: Now, out: Outbox) => void): Envelope[] {
    this.out.clear();
    call(this.nowOf(station), this.out);
    const sent: Envelope[] = [];
    for (let i = 0; i < this.out.count; i++) sent.push(copyEnvelope(this.out.at(i), new Envelope()));
    for (const envelope of sent) {
      deepFreeze(envelope.body);
      this.sent.push(envelope);
      this.route(station, envelope);
    }
    return sent;
  }

  /** Delivers an envelope immediately, bypassing the queue, and returns the messages that its recipient sent. */
  deliver(envelope: Envelope): Envelope[] {
    const station = this.stations.get(envelope.to);
    if (station === undefined) {
      this.mail.push(envelope);
      return [];
    }
    if (!station.isUp) return [];
    return this.step(station, (now, out) => receive(station.node, now, envelope, out));
  }

  wake(name: string): Envelope[] {
    const station = this.station(name);
    return this.step(station, (now, out) => wake(station.node, now, out));
  }

  /** Delivers the oldest envelope of the wire. False if there is none. */
  pumpOne(): boolean {
    const envelope = this.wire.shift();
    if (envelope === undefined) return false;
    if (!this.drops(envelope)) this.deliver(envelope);
    return true;
  }

  /** Delivers messages until the wire is empty. */
  pump(): void {
    for (let i = 0; i < 100_000; i++) {
      if (this.pumpOne()) continue;
      if (!this.isInferring || !this.inferAll()) return;
    }
    throw new Error('the rig’s nodes never stop sending messages');
  }

  /** Advances time, firing timers when they are due and delivering messages without delay. */
  advance(us: number): void {
    const untilUs = this.nowUs + us;
    for (let i = 0; i < 100_000; i++) {
      const next = this.nextAlarm();
      if (next === null || next.atUs > untilUs) {
        this.nowUs = untilUs;
        return;
      }
      this.nowUs = Math.max(this.nowUs, next.atUs);
      this.wake(next.station.name);
      this.pump();
    }
    throw new Error('a timer keeps firing');
  }

  /** Answers the oldest job of an accelerator. False if there is none. */
  infer(name: string, error = ''): boolean {
    const station = this.station(name);
    const asked = station.inferring.shift();
    if (asked === undefined) return false;
    const { maxTokens, prompt, model } = asked.body as kinds.Infer;
    const answer = { hash: `${model}(${prompt.hash})`.slice(0, 100), sizeBytes: maxTokens * 4, keyId: 0 };
    this.answerDevice(asked, kinds.INFERRED, {
      answer: error === '' ? answer : null,
      generatedTokens: error === '' ? maxTokens : 0,
      provider: 'rig',
      computedUs: 1_000,
      error,
    });
    return true;
  }

  /** Puts a user's request on the wire. */
  ask(user: string, gateway: string, n: number, changes: Partial<RequestSpec> = {}): Envelope {
    const envelope = envelopeOf(kinds.ASK, this.peer(user), this.peer(gateway), this.want(changes), {
      origin: this.peer(user),
      n,
    });
    this.wire.push(envelope);
    return envelope;
  }

  want(changes: Partial<RequestSpec> = {}): RequestSpec {
    return {
      model: 'a',
      prompt: { hash: 'prompt', sizeBytes: 400, keyId: 0 },
      contextTokens: 100,
      maxTokens: 10,
      minTrust: 1,
      allowedRegions: ['eu', 'americas'],
      pods: [],
      timeLeftUs: 30 * SECOND_US,
      notAfterWallUs: this.nowUs + this.wallOffsetUs + (changes.timeLeftUs ?? 30 * SECOND_US),
      ...changes,
    };
  }

  /** Returns the answers and refusals for a user's request, in order, without keep-alives. */
  outcomes(user: string, n: number): Envelope[] {
    const peer = this.peer(user);
    return this.mail.filter(
      ({ kind, to, n: of }) => to === peer && of === n && (kind === kinds.ANSWER || kind === kinds.REFUSED),
    );
  }

  private store({ node, disk }: RigNode, body: kinds.Store): number {
    archiveWrites(node, body.writes);
    this.damage.repair(disk, body.writes);
    return applyStore(disk, body);
  }

  private route(station: RigNode, envelope: Envelope): void {
    switch (envelope.to) {
      case DISK:
        if (envelope.kind === kinds.LOAD) {
          const { after } = envelope.body;
          this.answerDevice(envelope, kinds.LOADED, this.damage.load(station.disk, after));
        }
        if (envelope.kind === kinds.VERIFY)
          this.answerDevice(envelope, kinds.VERIFIED, this.damage.verify(station.disk, envelope));
        if (envelope.kind === kinds.VERIFY_RECORDS)
          this.answerDevice(envelope, kinds.RECORDS_VERIFIED, {
            isIntact: !this.damage.unsound.has(station.disk),
          });
        if (envelope.kind !== kinds.STORE) return;
        return this.answerDevice(envelope, kinds.STORED, {
          condition: this.failsToStore(envelope) ?? this.store(station, envelope.body),
        });
      case KEYS: {
        if (envelope.kind !== kinds.SIGN) {
          const answer = station.keyring.answer(envelope);
          if (answer !== null) this.answerDevice(envelope, ...answer);
          return;
        }
        const signature = this.cast.sign(envelope.from, envelope.body.hash);
        return this.answerDevice(envelope, kinds.SIGNED, { signature });
      }
      case ACCELERATOR:
        if (envelope.kind === kinds.INFER) station.inferring.push(envelope);
        else if (envelope.kind === kinds.LOAD_MODEL)
          this.answerDevice(envelope, kinds.MODEL_LOADED, { id: idOf(envelope), ...this.loaded });
        else if (envelope.kind === kinds.UNLOAD_MODEL)
          this.answerDevice(envelope, kinds.MODEL_UNLOADED, { id: idOf(envelope) });
        return;
      case NETWORK:
        if (envelope.kind !== kinds.DIAL) return;
        return this.answerDevice(envelope, kinds.DIALLED, this.dial(envelope.body));
      case OBSERVER:
        this.notes.push(envelope);
        return;
      default:
        this.wire.push(envelope);
    }
  }

  /** Resolves an address to the node with that name, if it is up and reachable. */
  private dial({ peer, address }: kinds.Dial): kinds.Dialled {
    const found = [...this.stations.values()].find(
      ({ name, isUp }) => name === address && isUp && !this.unreachable.has(name),
    );
    if (found === undefined) return { peer: null, isReached: false, detail: `nobody answers at ${address}` };
    const { self } = found.node;
    if (peer === null || peer === self) return { peer: self, isReached: true, detail: '' };
    return { peer: self, isReached: false, detail: `another node answers at ${address}` };
  }

  private answerDevice(asked: Envelope, kind: number, body: unknown): void {
    const { origin, originBoot, n, attempt } = asked;
    this.wire.push(envelopeOf(kind, asked.to, asked.from, body, { origin, originBoot, n, attempt }));
  }

  private inferAll(): boolean {
    let some = false;
    for (const { name, isUp } of this.stations.values()) while (isUp && this.infer(name)) some = true;
    return some;
  }

  private nextAlarm(): { station: RigNode; atUs: number } | null {
    let next: { station: RigNode; atUs: number } | null = null;
    for (const station of this.stations.values()) {
      const atUs = this.nowUs + (station.node.wakeAtUs - this.nowOf(station).monoUs);
      if (station.isUp && (next === null || atUs < next.atUs)) next = { station, atUs };
    }
    return next;
  }

  private dropFromWire(isGone: (envelope: Envelope) => boolean): void {
    const kept = this.wire.filter((envelope) => !isGone(envelope));
    this.wire.splice(0, this.wire.length, ...kept);
  }
}

function idOf({ body }: Envelope): string {
  return (body as { id: string }).id;
}

/** Returns a node's number of refusals for the given reasons, or for all reasons if none is given. */
export function countRefusals(
  { refusals }: Pick<Node, 'refusals'>,
  ...reasons: readonly (typeof REFUSALS)[number][]
): number {
  const counted =
    reasons.length === 0 ? refusals : reasons.map((reason) => refusals[REFUSALS.indexOf(reason)]);
  return counted.reduce((sum, count) => sum + count, 0);
}

/** Returns the names of the nodes, each cluster's attestor and operators, two users, an attacker and an auditor. */
export function namesOf(specs: readonly NodeSpec[]): string[] {
  const clusters = new Set(specs.map(({ cluster }) => cluster));
  const attestors = [...clusters].map((cluster) => `attestor of ${cluster}`);
  const operators = specs.flatMap(({ cluster, operators: count = 1 }) =>
    Array.from({ length: count }, (_, i) => `operator ${i + 1} of ${cluster}`),
  );
  return [
    ...specs.map(({ name }) => name),
    ...attestors,
    ...new Set(operators),
    'ann',
    'ben',
    'mallory',
    'auditor',
  ];
}

export function envelopeOf(
  kind: number,
  from: Peer,
  to: Peer,
  body: unknown,
  changes: Partial<TestEnvelope> = {},
): TestEnvelope {
  const id = { origin: from, originBoot: 0, n: 1, attempt: 0 };
  return testEnvelope({ kind, from, to, body: deepFreeze(body) }, id, changes);
}

export function manifestOf(cast: TestPeers, spec: NodeSpec): Manifest {
  const isCompute = spec.types.includes('compute');
  const supportedModels = [...(spec.models ?? [])];
  return {
    id: cast.peer(spec.name),
    types: [...spec.types],
    cluster: spec.cluster,
    region: spec.region,
    podStorage: spec.types.includes('pod-host')
      ? { availableBytes: 1e12, maxPodBytes: 1e9, encryption: spec.encryption ?? true }
      : null,
    compute: isCompute ? { gpuMemoryBytes: spec.gpuMemoryBytes ?? 24e9, supportedModels } : null,
    claimedTrust: spec.claimedTrust ?? 4,
    unknown: [],
  };
}

/** A certificate of admission, signed by the operators of the cluster. */
export function certifyFor(
  cast: TestPeers,
  genesis: Genesis,
  subject: Peer,
  changes: Partial<Certificate> = {},
): Certificate {
  const { signatures, ...changed } = changes;
  const terms = {
    genesis: genesisHash(cast, genesis),
    subject,
    fromWallUs: 0,
    untilWallUs: WALL_START_US + 1e15,
    ...changed,
  };
  const hash = admissionHash(cast, terms);
  const signed = genesis.operators.map((operator) => ({ operator, signature: cast.sign(operator, hash) }));
  return { ...terms, signatures: signatures ?? signed };
}

function termOf({ admittedForUs }: NodeSpec): Partial<Certificate> {
  return admittedForUs === undefined ? {} : { untilWallUs: WALL_START_US + admittedForUs };
}

export function configOf(cast: TestPeers, specs: readonly NodeSpec[], spec: NodeSpec): NodeConfig {
  const attestor = cast.peer(`attestor of ${spec.cluster}`);
  // A cluster has the region of its first node.
  const { region } = specs.find(({ cluster }) => cluster === spec.cluster)!;
  const genesis = genesisOf(cast, { ...spec, region });
  const level = spec.attestedTrust ?? 4;
  const self = cast.peer(spec.name);
  return {
    manifest: manifestOf(cast, spec),
    attestations: level === 0 ? [] : [attest(cast, self, attestor, { level, runBy: spec.runBy ?? '' })],
    attestors: [attestor],
    vouches: (spec.vouches ?? []).map((terms) => vouchFor(cast, self, terms)),
    audits: [],
    auditors: [cast.peer('auditor')],
    genesis,
    certificate: spec.isAdmitted === false ? null : certifyFor(cast, genesis, self, termOf(spec)),
    address: spec.address ?? spec.name,
    detector: spec.detector ?? 'swim',
    seeds: (
      spec.seeds ??
      specs
        .filter(({ cluster, types }) => cluster === spec.cluster && types.includes('index'))
        .map(({ name }) => name)
    ).map((name) => ({ peer: cast.peer(name), address: name })),
    orderedBy: [cast.peer(`operator 1 of ${spec.cluster}`)],
    indexNodes: specs
      .filter(({ cluster, types }) => cluster === spec.cluster && types.includes('index'))
      .map(({ name }) => cast.peer(name)),
    ...agreementsFor(cast, specs, spec),
    models: MODELS,
    installedModels: [...(spec.models ?? [])],
    publishers: (spec.publishers ?? []).map((name) => cast.peer(name)),
    wantedModels: [...(spec.wants ?? [])],
    modelDiskBytes: spec.modelDiskBytes ?? 1e12,
    slots: spec.slots ?? 2,
    queueLimit: spec.queueLimit ?? 4,
    ...(spec.isQueueElastic === true ? { isQueueElastic: true } : {}),
    parameters: { ...DEFAULT_PARAMETERS, ...spec.parameters },
    ...(spec.upstreams === undefined ? {} : { upstreams: spec.upstreams }),
  };
}

/** A rig that uses the heartbeat detector. Its nodes have no membership table, so they accept any sender. */
export class OpenRig extends Rig {
  constructor(specs: readonly NodeSpec[] = FEDERATION, order: readonly string[] = namesOf(specs)) {
    super(
      specs.map((spec) => ({ ...spec, detector: 'heartbeat' })),
      order,
    );
  }
}
