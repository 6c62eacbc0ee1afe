/** One live node: it connects the core to its driver (driver.ts), its devices (../devices) and the transport (../net). */
import { randomBytes } from 'node:crypto';
import type { RequestListener, ServerResponse } from 'node:http';
import type { Server as HttpsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Board } from '../../core/board/board.ts';
import type { Payload } from '../../core/kernel/payload.ts';
import { addressOf } from '../../core/membership/members.ts';
import { ACCELERATOR, DISK, NETWORK, type Peer } from '../../core/kernel/peers.ts';
import { Envelope, type Header, createEnvelope } from '../../core/kernel/envelope.ts';
import {
  CONTENT_FALSE,
  DIALLED,
  NOTE_LIED,
  NOTE_POD_DAMAGED,
  UPSTREAM_SLOTS,
  VERIFIED,
  type Dialled,
  type NOTED,
} from '../../core/schema/kinds.ts';
import type { CorruptContent } from '../../core/schema/model-bodies.ts';
import type { Boot } from '../../core/node/node.ts';
import { createNode, READY } from '../../core/node/node-state.ts';
import { Accelerator } from '../devices/accelerator.ts';
import { AcceleratorDevice } from '../devices/accelerator-device.ts';
import { readNodeConfig, type LiveConfig } from './config.ts';
import { Contents, MAX_POD_BYTES } from '../devices/contents.ts';
import type { Device } from '../devices/device.ts';
import { Disk, recordBoot } from '../devices/disk.ts';
import { Driver } from './driver.ts';
import { LiveIds, namesOf, openIdentity, signHash, type Identity } from '../base/identity.ts';
import { fieldsOf } from '../base/json-shape.ts';
import { JOURNAL_FORMAT } from '../devices/journal.ts';
import { JOURNAL_LIMITS, JournalRing } from '../devices/journal-ring.ts';
import { Keys } from '../devices/keys.ts';
import { NetworkDevice } from '../net/network-device.ts';
import { estimatePodState, saveNode } from '../devices/node-snapshot.ts';
import { OpenPrompts } from './open-prompts.ts';
import { PodBlobs } from './pod-blobs.ts';
import { DiskSpace, keepReserve } from '../devices/reserve.ts';
import { createPeerServer } from '../net/peer-tls.ts';
import { isKnownNode, knownPeersOf } from '../net/standing.ts';
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import { Transport } from '../net/transport.ts';
import { readUpstreams, type UpstreamConfig } from '../upstream/config.ts';
import { shareModels } from '../upstream/shared-model.ts';
import { findVersion } from '../../core/models/model-host.ts';
import type { ModelDescription } from '../inference/model.ts';
import { Upstream } from '../upstream/upstream.ts';
import { VERSION } from '../../core/node/version.ts';
import type { ScrubEvents } from '../devices/folder-scrub.ts';
import type { Loss } from '../devices/loss.ts';
import { USAGE_FILE } from '../devices/stored-format.ts';
import { originOf } from '../devices/folder-origin.ts';
import { onDiskThread } from '../devices/disk-thread.ts';
import type { ListedRoute, RouteTerms } from './listed-route.ts';

export interface LiveNodeEvents {
  readonly scrub?: ScrubEvents;
  /** Called before a damaged log is replaced. It throws if the node must not boot with this loss. */
  checkLoss?(loss: Loss): void;
  /** Called before the node first writes to a copied folder. It throws if the node must not boot from a copy. */
  checkCopy?(): void;
  onNoted(envelope: Envelope<typeof NOTED>, wallUs: number): void;
  /** Called when the node stops because its disk failed or the core threw. */
  onFailed(error: Error): void;
  /** Called if the disk is a restored backup or a copy. The node rejoins as if after an absence, with a newer epoch. */
  onPutBack?(): void;
  /** Reports the progress of converting a folder from an older stored format, which can take minutes. */
  onMigrating?(progress: string): void;
  /** Called when the journal cannot be written, e.g. on a full disk. The node keeps running. */
  onUnwritten?(error: Error): void;
  /** Called when the node has too many pods to continue its journal, unless journals may take `neededBytes`. */
  onJournalEnded?(neededBytes: number): void;
  /** Called periodically while a model takes long to load. */
  onLoading?(model: string, seconds: number): void;
  onUnloadable?(model: string, reason: string): void;
}

/** A client inside the node's process. */
export interface LocalUser {
  readonly peer: number;
  receive(envelope: Envelope): void;
  /** Called when the node stops, to end pending requests. */
  close(): void;
}

/** Receives the replies to signed HTTP requests. */
export interface SignedClients {
  /** Returns false if no pending request matches the envelope. */
  receive(envelope: Envelope): boolean;
  close(): void;
}

export class LiveNode {
  readonly folder: string;
  readonly config: LiveConfig;
  readonly identity: Identity;
  readonly ids: LiveIds;
  /** Display names by id. */
  readonly names: Map<string, string>;
  readonly contents = new Contents();
  /** Handles the HTTP requests that socket.io does not take. */
  handler: RequestListener = (_request, response) => response.writeHead(404).end();
  readonly http: HttpsServer;
  readonly driver: Driver;
  readonly prompts: OpenPrompts;
  readonly transport: Transport;
  /** The number of boots with this disk, which is used in journal file names. */
  readonly bootCount: number;
  /** Identifies this boot in request ids. It is unique even if the disk was lost. */
  readonly bootNumber: number;
  readonly journal: JournalRing;
  readonly disk: Disk;
  readonly room: DiskSpace;
  /** By the model's name in the federation. */
  readonly upstreams: ReadonlyMap<string, Upstream>;
  /** Counts of invalid model data received, by sender name. */
  readonly lies = new Map<string, number>();
  /** The number of damaged chunks and keys of pods that were found in this boot. */
  damageFound = 0;
  /** The gateway's default user. Set it before `start`. */
  user: LocalUser | null = null;
  /** The in-process operator console. */
  console: LocalUser | null = null;
  visitors: SignedClients | null = null;
  /** Operators and publishers that send envelopes over HTTP. */
  callers: SignedClients | null = null;
  /** True once the node refuses new work because it is about to stop. */
  isDraining = false;
  /** True while the other members keep refusing this node's key, as they do after its removal. */
  isRefused = false;
  /** The nodes that have announced their departure on the cluster's board. The core forgets departures at a restart. */
  departed: ReadonlySet<Peer> = new Set();
  /** Returns true while resubmitted rulings and peerings have yet to reach the board. */
  hasHeldDocuments = (): boolean => false;
  /** The cluster's signed admissions and peerings. Null if the node's folder has no board. */
  board: Board | null = null;
  /** Returns the route of an ordinary member's request for each model. */
  listRoutes = (_terms?: RouteTerms): Promise<readonly ListedRoute[]> => Promise.resolve([]);
  private readonly accelerator: Accelerator | null;
  private readonly boot: Boot;
  private readonly events: LiveNodeEvents;
  private readonly podBlobs: PodBlobs;
  private hasBeenReady = false;
  private readonly keys: Keys;
  private readonly network: Device;
  private readonly acceleratorDevice: AcceleratorDevice;

  /** Opens the node's devices and port without booting it. Rejects on a bad folder, configuration, model or port. */
  static async open(folder: string, config: LiveConfig, events: LiveNodeEvents): Promise<LiveNode> {
    // Load the models before counting the boot, because a node cannot start without its accelerator.
    const isUsed = config.models.length > 0 || runsPublishedModels(config);
    const onLoading = (model: string, seconds: number): void => events.onLoading?.(model, seconds);
    const accelerator = isUsed ? await Accelerator.create({ ...config, onLoading }) : null;
    const http = createPeerServer(openIdentity(folder));
    http.on('timeout', closeIfIdle);
    try {
      if (fieldsOf(config.node, 'node')['address'] !== NO_ADDRESS) await listen(http, config);
      return new LiveNode(folder, config, accelerator, http, events);
    } catch (error) {
      http.close();
      await accelerator?.close();
      throw error;
    }
  }

  private constructor(
    folder: string,
    config: LiveConfig,
    accelerator: Accelerator | null,
    http: HttpsServer,
    events: LiveNodeEvents,
  ) {
    this.folder = folder;
    this.http = http.on('request', (request, response) => {
      if (this.transport.guard.admitsRequest(request.socket)) this.handler(request, response);
      else sendTooMany(response);
    });
    this.config = config;
    this.events = events;
    this.accelerator = accelerator;
    this.identity = openIdentity(folder);
    this.ids = new LiveIds(config.roster);
    this.names = namesOf(config.roster);
    if (!this.ids.knows(this.identity.id)) throw new Error(`${config.name}: its key is not on the roster`);
    const upstreams = readUpstreams(config.upstreams);
    const shared = shareModels(upstreams, folder);
    this.upstreams = new Map(upstreams.map((entry, i) => [entry.model, new Upstream(entry, {}, shared[i])]));
    for (const upstream of this.upstreams.values()) upstream.onSlots = () => this.reportSlots();
    const nodeJson = withUpstreams(fieldsOf(config.node, 'node'), upstreams, regionOf(config));
    const nodeConfig = readNodeConfig(nodeJson, this.ids);
    const self = this.ids.peerOf(this.identity.id);
    if (nodeConfig.manifest.id !== self)
      throw new Error(`${config.name}: its manifest belongs to another node`);
    const maxPodBytes = nodeConfig.manifest.podStorage?.maxPodBytes ?? 0;
    if (maxPodBytes > MAX_POD_BYTES)
      throw new Error(
        `${config.name}: maxPodBytes is ${maxPodBytes}; the limit in live mode is ${MAX_POD_BYTES}`,
      );
    this.disk = new Disk(folder, this.ids, this.contents, (error) => this.fail(error), {
      ...events.scrub,
      onPutBack: () => this.events.onPutBack?.(),
      onFull: () => this.room.doubt(),
      onDamaged: (pod, hash) =>
        this.notifyCore({ kind: VERIFIED, from: DISK, origin: self, body: { pod, hash, isIntact: false } }),
    });
    const log = this.disk.migrate((progress) => events.onMigrating?.(progress));
    events.checkLoss?.(this.disk.loss);
    if (originOf(folder, log) === 'copied') events.checkCopy?.();
    const { count, number } = recordBoot(folder, Date.now() * 1_000);
    keepReserve(folder);
    this.room = new DiskSpace(folder);
    this.bootCount = count;
    this.bootNumber = number;
    const boot = { bootCount: number, seedWords: randomSeedWords() };
    this.journal = new JournalRing({
      folder,
      boot: this.bootCount,
      room: config.journals ?? JOURNAL_LIMITS,
      header: {
        format: JOURNAL_FORMAT,
        version: VERSION,
        name: config.name,
        self: this.identity.id,
        startedWallUs: Date.now() * 1_000,
        boot,
        roster: config.roster,
        node: nodeJson,
      },
      saveState: () => saveNode(this.driver.node, this.ids),
      podStateBytes: () => estimatePodState(this.driver.node),
      onOutgrown: (neededBytes) => this.events.onJournalEnded?.(neededBytes),
      sign: (hash) => signHash(this.identity, hash),
      onGivenUp: (error) => {
        this.room.doubt();
        this.events.onUnwritten?.(error);
      },
    });
    this.boot = boot;
    this.keys = new Keys(folder, this.identity, this.contents, (error) => this.fail(error));
    this.acceleratorDevice = new AcceleratorDevice({
      accelerator,
      upstreams: this.upstreams,
      contents: this.contents,
      identity: this.identity,
      folder: join(folder, LOADED_FOLDER),
      onUnloadable: (model, reason) => this.events.onUnloadable?.(model, reason),
    });
    const node = createNode(self, nodeConfig, this.ids);
    this.podBlobs = new PodBlobs(node, this.contents);
    this.driver = new Driver(node, {
      blobs: this.podBlobs,
      onTurn: () => this.afterTurn(),
      journal: this.journal,
      tables: this.disk.usage,
      deviceOf: (envelope) => this.deviceOf(envelope),
      send: (envelope, bytes) => this.send(envelope, bytes),
      onNoted: (envelope, wallUs) => {
        const adversary = this.adversaryIn(envelope);
        if (adversary !== null) this.lies.set(adversary, (this.lies.get(adversary) ?? 0) + 1);
        if (envelope.body.note === NOTE_POD_DAMAGED) this.damageFound++;
        this.events.onNoted(envelope, wallUs);
      },
      onBroken: (error) => this.fail(error instanceof Error ? error : new Error(String(error))),
    });
    this.prompts = new OpenPrompts(this.driver, this.contents);
    this.transport = new Transport({
      http: this.http,
      identity: this.identity,
      ids: this.ids,
      contents: this.contents,
      address: nodeConfig.address,
      tls: knownPeersOf(this.driver.node, this.ids),
      isNode: (id) => isKnownNode(this.driver.node, this.ids.find(id)),
      addressOf: (id) => addressOf(this.driver.node, this.ids.peerOf(id)),
      deliver: (envelope, bytes) => {
        this.prompts.track(envelope);
        return this.driver.deliver(envelope, bytes);
      },
      onFalse: (envelope) => this.reportBadContent(envelope),
      onTransferring: (report) => this.driver.deliverOwn(report),
      onUnreached: (id) => this.reportUnreachable(id),
    });
    this.transport.carrier.pacer.bytesPerSecond = config.uploadBytesPerSecond ?? Infinity;
    this.network = new NetworkDevice(this.ids, this.transport);
  }

  /** 0 on an outbound-only node. */
  get port(): number {
    return (this.http.address() as AddressInfo | null)?.port ?? 0;
  }

  /** True while the node may lack ledger entries or decisions that would forbid a user's request. */
  get isRecovering(): boolean {
    return 'ledger' in this.disk.loss;
  }

  /** Describes the version of a local model that would serve a request now. */
  describeLocalModel(model: string): ModelDescription | undefined {
    const version = findVersion(this.driver.node, model, this.driver.readClocks());
    return version === null ? undefined : this.acceleratorDevice.describe(model, version);
  }

  /** Repairs what is damaged on disk, apart from chunks. Returns false if some damage remains. */
  async verifyDisk(): Promise<boolean> {
    await this.keys.repairAll();
    return (await this.disk.scrub?.scrub()) ?? true;
  }

  /** Boots the node. */
  start(): void {
    this.driver.start(this.boot);
  }

  /** Shuts down cleanly: stops the driver, seals the journal and closes the sockets. */
  async stop(): Promise<void> {
    this.driver.stop();
    const sealed = this.journal.close();
    this.user?.close();
    this.console?.close();
    this.visitors?.close();
    this.callers?.close();
    this.prompts.close();
    for (const upstream of this.upstreams.values()) upstream.close();
    // Let the final responses be sent before closing their connections.
    await nextTurn();
    this.http.closeAllConnections();
    await Promise.all([this.transport.close(), this.accelerator?.close()]);
    await Promise.all([sealed, this.keys.settle(), this.disk.close()]);
    if (this.disk.scrub?.faults.has('records') === false) await this.keys.repairAll();
  }

  private afterTurn(): void {
    if (this.contents.pods.size > 0) this.contents.pods.collectSoon();
    if (this.hasBeenReady || this.driver.node.phase !== READY) return;
    this.hasBeenReady = true;
    this.reportSlots();
    this.disk.checkChunks();
    this.disk.scrub!.start();
  }

  private send(envelope: Envelope, bytes: Uint8Array): void {
    this.podBlobs.noteSent(envelope);
    if (envelope.to === this.user?.peer) this.user.receive(envelope);
    else if (envelope.to === this.console?.peer) this.console.receive(envelope);
    else if (this.callers?.receive(envelope) !== true && this.visitors?.receive(envelope) !== true)
      this.transport.send(envelope, bytes);
  }

  private deviceOf(envelope: Envelope): Device {
    if (envelope.to === DISK) return this.disk;
    if (envelope.to === NETWORK) return this.network;
    if (envelope.to === ACCELERATOR) return this.acceleratorDevice;
    return this.keys;
  }

  /** If the note reports invalid model data, returns the sender's name. Otherwise returns null. */
  adversaryIn({ body }: Envelope<typeof NOTED>): string | null {
    const { note, chosen } = body;
    if (note !== NOTE_LIED) return null;
    const id = this.ids.idOf(chosen);
    return this.names.get(id) ?? id;
  }

  /** Tells the core that a received blob did not match its hash. */
  private reportBadContent({ from, origin, originBoot, n, attempt }: Envelope): void {
    const body: CorruptContent = { peer: from };
    this.notifyCore({ kind: CONTENT_FALSE, origin, originBoot, n, attempt, body });
  }

  /** Tells the core how many jobs each upstream runs at once, where that has changed. */
  private reportSlots(): void {
    const { phase, compute, self } = this.driver.node;
    if (phase !== READY || compute === null) return;
    for (const [model, { abilities }] of this.upstreams) {
      const { slots } = abilities;
      if (compute.upstreamSlots.some((known) => known.model === model && known.slots === slots)) continue;
      this.notifyCore({ kind: UPSTREAM_SLOTS, from: ACCELERATOR, origin: self, body: { model, slots } });
    }
  }

  /** Tells the core that a peer refused a connection. */
  private reportUnreachable(id: string): void {
    const body: Dialled = { peer: this.ids.peerOf(id), isReached: false, detail: '' };
    this.notifyCore({ kind: DIALLED, origin: this.driver.node.self, body });
  }

  private notifyCore(message: Payload & Partial<Header>): void {
    const place = { from: NETWORK, to: this.driver.node.self };
    this.driver.deliverOwn(createEnvelope({ ...place, ...message }, message.kind, message.body));
  }

  private fail(error: Error): void {
    this.driver.stop();
    this.journal.leave();
    // The next start's quick check might miss the damage. If this note cannot be written either, the scrub finds it.
    if (error.name === 'UsageDamaged')
      onDiskThread('noteLoss', this.folder, ['usage'], `${USAGE_FILE} is damaged`).catch(() => undefined);
    this.events.onFailed(error);
  }
}

function sendTooMany(response: ServerResponse): void {
  const detail = 'too many requests from unknown keys at your address; retry in a second';
  response.writeHead(429, { 'Content-Type': 'application/json', 'Retry-After': '1', Connection: 'close' });
  response.end(JSON.stringify({ code: 'OVERLOADED', definite: true, retryable: true, detail }));
}

/** The subfolder for the files of loaded published models. */
const LOADED_FOLDER = 'loaded';

/** Returns true if the node may have to download and run published models. */
function runsPublishedModels({ node }: LiveConfig): boolean {
  const fields = fieldsOf(node, 'node');
  const { types } = fieldsOf(fields['manifest'], 'node.manifest') as { types?: unknown };
  const { publishers } = fields;
  const isCompute = Array.isArray(types) && types.includes('compute');
  return isCompute && Array.isArray(publishers) && publishers.length > 0;
}

/** Closes a timed-out socket unless it has an unread request, which is possible because timers run before reads. */
export function closeIfIdle(socket: Socket): void {
  const { bytesRead } = socket;
  setImmediate(() => {
    if (socket.bytesRead === bytesRead) socket.destroy();
  });
}

function listen(http: HttpsServer, { host, port }: LiveConfig): Promise<void> {
  return new Promise((resolve, reject) => {
    http.once('error', reject);
    http.listen(port, host, () => {
      http.off('error', reject);
      resolve();
    });
  });
}

/** Adds each upstream's region to the core's configuration, from the same entries that the node connects with. */
function withUpstreams(node: object, upstreams: readonly UpstreamConfig[], nodeRegion: string): object {
  if (upstreams.length === 0) return node;
  return {
    ...node,
    upstreams: upstreams.map(({ model, region = nodeRegion, mayReceivePods }) => ({
      model,
      region,
      mayReceivePods,
    })),
  };
}

function regionOf({ node }: LiveConfig): string {
  return String(fieldsOf(fieldsOf(node, 'node')['manifest'], 'node.manifest')['region']);
}

function randomSeedWords(): number[] {
  const bytes = randomBytes(16);
  return [0, 4, 8, 12].map((offset) => bytes.readUInt32LE(offset));
}
