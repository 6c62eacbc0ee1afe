import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Application } from '../../core/membership/affiliation-bodies.ts';
import type { Manifest, ManifestVersion } from '../../core/schema/manifest.ts';
import { ALIVE, LEFT, typesOf, type Member } from '../../core/membership/member.ts';
import type { FindMembers, GossipUpdates } from '../../core/membership/member-messages.ts';
import { hashManifest } from '../../core/schema/manifest-hash.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { Holder } from '../../core/schema/model-bodies.ts';
import { NO_ADDRESS, type Certificate } from '../../core/schema/admission-documents.ts';
import { TestClient } from './test-client.ts';
import type { TestVersion } from './test-model.ts';
import type { ReceivedMessage, Wire } from './wire.ts';

/** Each boot of a node starts a new block of incarnation numbers. */
const FIRST_INCARNATION = 65_536;

/**
 * The node that the tester controls. It answers probes, collects heartbeats and serves the test model's chunks.
 */
export class TestNode extends TestClient {
  readonly types = ['compute'];
  /** Learned from the membership query that the node under test sends to unknown peers. */
  cluster = '';
  /** Set to the region of the node under test once that is known. */
  region = 'conform/nowhere';
  certificate: Certificate | null = null;
  /** The membership table as last reported by the node under test. */
  readonly members = new Map<Peer, Member>();
  readonly beats = new Map<Peer, { count: number; last: kinds.Beat }>();
  readonly manifests = new Map<Peer, kinds.Announcement>();
  /** The numbers of probes and membership queries from the node under test. */
  pings = 0;
  challenges = 0;
  /** The test model versions that this node serves, by id. */
  readonly versions = new Map<string, TestVersion>();
  private readonly at: Wire;
  /** A node without stored state derives its epoch from the wall clock (R3-2). */
  private readonly epoch: number;
  private lastVersion = 0;
  /** The nodes that have admitted this one. */
  private readonly joined = new Set<Peer>();

  constructor(wire: Wire) {
    super(wire, wire.node);
    this.at = wire;
    this.epoch = Math.floor(wire.wallUs() / 1_000_000);
  }

  /** Returns a signed manifest with a new version number. */
  application(claimedTrust = 1): Application {
    const version: ManifestVersion = { epoch: this.epoch, version: ++this.lastVersion };
    const manifest: Manifest = {
      id: this.peer,
      types: this.types,
      cluster: this.cluster,
      region: this.region,
      podStorage: null,
      compute: { gpuMemoryBytes: 1_000_000_000, supportedModels: [] },
      claimedTrust,
      unknown: [],
    };
    const signature = this.mouth.sign(hashManifest(this.at, manifest, version));
    return { manifest, version, signature, address: this.mouth.address };
  }

  askMembers(): void {
    const body: FindMembers = { cluster: this.cluster, own: this.ownMember(), liveHigh: 0, liveLow: 0 };
    this.say(kinds.FIND_MEMBERS, body);
  }

  /** Joins other members too, to receive their heartbeats and manifests. The test continues without those that refuse. */
  visit(members: readonly Member[]): void {
    const application = { ...this.application(), address: NO_ADDRESS };
    for (const { peer, address } of members) {
      if (peer === this.at.target || address === NO_ADDRESS) continue;
      this.at.route?.(peer, address);
      this.say(kinds.JOIN, { application, certificate: this.certificate, seeds: [] }, {}, peer);
    }
  }

  leave(): void {
    const body: GossipUpdates = { items: [{ ...this.ownMember(), state: LEFT }] };
    for (const peer of this.joined.add(this.at.target)) this.say(kinds.GOSSIP, body, {}, peer);
  }

  ownMember(): Member {
    return {
      peer: this.peer,
      incarnation: FIRST_INCARNATION,
      state: ALIVE,
      types: typesOf({ types: this.types }),
      address: this.mouth.address,
      from: null,
      certificate: this.certificate,
    };
  }

  protected override hear(received: ReceivedMessage): void {
    super.hear(received);
    const { kind, from, body } = received;
    const isTarget = from === this.at.target;
    switch (kind) {
      case kinds.PING:
        if (isTarget) this.pings++;
        this.answer(received, kinds.ACK, { items: [] });
        return;
      case kinds.JOINED:
        this.joined.add(from);
        return;
      case kinds.FIND_MEMBERS:
        if (isTarget) this.recordMemberQuery(body);
        return;
      case kinds.MEMBERS:
        if (isTarget) for (const row of body.rows) this.members.set(row.peer, row);
        return;
      default:
        this.handleNonMembership(received);
    }
  }

  private handleNonMembership(received: ReceivedMessage): void {
    const { kind, from, body } = received;
    const isTarget = from === this.at.target;
    switch (kind) {
      case kinds.BEAT: {
        const count = (this.beats.get(from)?.count ?? 0) + 1;
        this.beats.set(from, { count, last: body });
        if (!this.manifests.has(from)) this.answer(received, kinds.MANIFEST_WANTED, {});
        return;
      }
      case kinds.MANIFEST: {
        const announced = body;
        this.manifests.set(announced.manifest.id, announced);
        if (isTarget) this.region = announced.manifest.region;
        return;
      }
      case kinds.FIND_HOLDERS: {
        const { id } = body;
        const isWhole = this.versions.has(id);
        const holder: Holder = { id, region: this.region, isWhole, keeps: false, busy: 0 };
        this.answer(received, kinds.HOLDER, holder);
        return;
      }
      case kinds.PAGE_WANTED:
      case kinds.CHUNK_WANTED:
        this.serveModel(received);
    }
  }

  private serveModel(received: Envelope<typeof kinds.PAGE_WANTED | typeof kinds.CHUNK_WANTED>): void {
    const { id, page } = received.body;
    const version = this.versions.get(id);
    const hashes = version?.pages[page];
    if (version === undefined || hashes === undefined) {
      const holder: Holder = { id, region: this.region, isWhole: false, keeps: false, busy: 0 };
      this.answer(received, kinds.HOLDER, holder);
    } else if (received.kind === kinds.PAGE_WANTED)
      this.answer(received, kinds.MODEL_PAGE, { id, page, hashes });
    else {
      const { place } = received.body;
      this.answer(received, kinds.CHUNK, { id, page, place, chunk: version.chunks[place] });
    }
  }

  private recordMemberQuery({ cluster, own }: FindMembers): void {
    this.challenges++;
    if (this.cluster === '') this.cluster = cluster;
    this.members.set(own.peer, own);
  }
}
