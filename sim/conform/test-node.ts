import type { Peer } from '../../core/kernel/peers.ts';
import type { Application } from '../../core/membership/affiliation-bodies.ts';
import type { Manifest, ManifestVersion } from '../../core/schema/manifest.ts';
import { ALIVE, DEAD, LEFT, SUSPECT, typesOf, type Member } from '../../core/membership/member.ts';
import type { FindMembers, Members, GossipUpdates } from '../../core/membership/member-messages.ts';
import { hashManifest } from '../../core/schema/manifest-hash.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { ChunkWanted, FindHolders, Holder } from '../../core/schema/model-bodies.ts';
import { NO_CAPABLE_NODE, NOT_READY } from '../../core/schema/outcomes.ts';
import type { Certificate } from '../../core/schema/admission-documents.ts';
import { TestClient } from './test-client.ts';
import type { TestVersion } from './test-model.ts';
import type { ReceivedMessage, Wire } from './wire.ts';

/** Each boot of a node starts a new block of incarnation numbers. */
const FIRST_INCARNATION = 65_536;

/**
 * A minimal cluster member that the tester controls. It answers probes, refutes suspicions, collects heartbeats as an
 * index node and serves the test model's chunks. It rejects all other work.
 */
export class TestNode extends TestClient {
  readonly types = ['compute', 'index'];
  /** Learned from the membership query that the node under test sends to unknown peers. */
  cluster = '';
  /** Set to the region of the node under test once that is known. */
  region = 'conform/nowhere';
  certificate: Certificate | null = null;
  /** The membership table as last reported by the node under test. */
  readonly members = new Map<Peer, Member>();
  readonly beats = new Map<Peer, { count: number; last: kinds.Beat }>();
  readonly manifests = new Map<Peer, kinds.Announcement>();
  pings = 0;
  /** The test model versions that this node serves, by id. */
  readonly versions = new Map<string, TestVersion>();
  private readonly at: Wire;
  /** A node without stored state derives its epoch from the wall clock (R3-2). */
  private readonly epoch: number;
  private lastVersion = 0;
  private incarnation = FIRST_INCARNATION;
  private isLeaving = false;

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

  /** Presents the certificate to the node under test, which replies with its members. */
  introduce(): void {
    const body: FindMembers = { cluster: this.cluster, own: this.ownMember(), liveHigh: 0, liveLow: 0 };
    this.say(kinds.FIND_MEMBERS, body);
  }

  leave(): void {
    this.isLeaving = true;
    this.incarnation++;
    this.say(kinds.GOSSIP, { items: [this.ownMember()] } satisfies GossipUpdates);
  }

  ownMember(): Member {
    return {
      peer: this.peer,
      incarnation: this.incarnation,
      state: this.isLeaving ? LEFT : ALIVE,
      types: typesOf({ types: this.types }),
      address: this.mouth.address,
      from: null,
      certificate: this.certificate,
    };
  }

  protected override hear(heard: ReceivedMessage): void {
    super.hear(heard);
    const { kind, from, body } = heard;
    const isTarget = from === this.at.target;
    switch (kind) {
      case kinds.PING:
        if (isTarget) this.pings++;
        this.applyGossip((body as GossipUpdates).items, isTarget);
        if (!this.isLeaving) this.answer(heard, kinds.ACK, { items: [] });
        return;
      case kinds.PING_REQ:
        this.answer(heard, kinds.NACK, {});
        return;
      case kinds.ACK:
      case kinds.GOSSIP:
        this.applyGossip((body as GossipUpdates).items, isTarget);
        return;
      case kinds.FIND_MEMBERS:
        if (isTarget) this.recordMemberQuery(body as FindMembers);
        if (this.certificate !== null) this.answer(heard, kinds.MEMBERS, this.ownTable(body as FindMembers));
        return;
      case kinds.MEMBERS:
        this.applyGossip((body as Members).rows, isTarget);
        return;
      default:
        this.handleNonMembership(heard);
    }
  }

  private handleNonMembership(heard: ReceivedMessage): void {
    const { kind, from, body } = heard;
    const isTarget = from === this.at.target;
    switch (kind) {
      case kinds.BEAT: {
        const count = (this.beats.get(from)?.count ?? 0) + 1;
        this.beats.set(from, { count, last: body as kinds.Beat });
        if (!this.manifests.has(from)) this.answer(heard, kinds.MANIFEST_WANTED, {});
        return;
      }
      case kinds.MANIFEST: {
        const announced = body as kinds.Announcement;
        this.manifests.set(announced.manifest.id, announced);
        if (isTarget) this.region = announced.manifest.region;
        return;
      }
      case kinds.FIND:
        this.refuse(heard, NOT_READY, 'a test node lists nobody');
        return;
      case kinds.RUN:
        this.refuse(heard, NO_CAPABLE_NODE, 'a test node runs nothing');
        return;
      case kinds.FIND_HOLDERS: {
        const { id, isToKeep } = body as FindHolders;
        const isWhole = this.versions.has(id);
        const told: Holder = { id, region: this.region, isWhole, keeps: isWhole && isToKeep, busy: 0 };
        this.answer(heard, kinds.HOLDER, told);
        return;
      }
      case kinds.PAGE_WANTED:
      case kinds.CHUNK_WANTED:
        this.serveModel(heard);
    }
  }

  private serveModel(heard: ReceivedMessage): void {
    const { id, page, place = 0 } = heard.body as { id: string; page: number; place?: number };
    const version = this.versions.get(id);
    const hashes = version?.pages[page];
    if (version === undefined || hashes === undefined) {
      const told: Holder = { id, region: this.region, isWhole: false, keeps: false, busy: 0 };
      this.answer(heard, kinds.HOLDER, told);
    } else if (heard.kind === kinds.PAGE_WANTED) this.answer(heard, kinds.MODEL_PAGE, { id, page, hashes });
    else {
      const wanted: ChunkWanted = { id, page, place };
      this.answer(heard, kinds.CHUNK, { ...wanted, chunk: version.chunks[place] });
    }
  }

  private recordMemberQuery({ cluster, own }: FindMembers): void {
    if (this.cluster === '') this.cluster = cluster;
    this.members.set(own.peer, own);
  }

  private applyGossip(items: readonly Member[], isTarget: boolean): void {
    for (const item of items) {
      if (isTarget) this.members.set(item.peer, item);
      const isAccused = item.peer === this.peer && (item.state === SUSPECT || item.state === DEAD);
      if (!isAccused || this.isLeaving || item.incarnation < this.incarnation) continue;
      this.incarnation = item.incarnation + 1;
      this.say(kinds.GOSSIP, { items: [this.ownMember()] } satisfies GossipUpdates);
    }
  }

  private ownTable({ liveHigh, liveLow }: FindMembers): Members {
    return { rows: [this.ownMember()], isLast: true, wantsBack: false, liveHigh, liveLow };
  }

  private refuse(heard: ReceivedMessage, code: number, detail: string): void {
    this.answer(heard, kinds.REFUSED, { code, retryAfterUs: 1_000_000, detail, struck: [] });
  }
}
