import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import type { Permission } from '../../core/schema/consent-documents.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import type { PodFound } from '../../core/schema/pod-records.ts';
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import { chunksOf, type Vector, type Version } from '../../core/schema/pod-version.ts';
import { explain } from '../../core/wording/reason.ts';
import { podCluster, PodOwner, signPolicy } from './pods.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from './rig.ts';
import { applyStore } from './healthy-disk.ts';
import { salvageWritesOf } from '../../core/voiding/salvage.ts';

export const MIB = 2 ** 20;

/** Returns the chunks of a file, of 1 MiB each. */
export function fileOf(name: string, count: number): Ref[] {
  return Array.from({ length: count }, (_, i) => ({ hash: `${name}-${i}`, sizeBytes: MIB, keyId: 0 }));
}

/** Above the numbers that `PodOwner` uses. */
let nextUpload = 1_000_000;

/** An upload whose calls a test makes one by one. */
export class Upload {
  private readonly n = nextUpload++;
  private readonly owner: PodOwner;
  private readonly policy: PodPolicy;
  private readonly file: readonly Ref[];
  private readonly context: Vector;

  constructor(owner: PodOwner, policy: PodPolicy, file: readonly Ref[], context: Vector = []) {
    this.owner = owner;
    this.policy = policy;
    this.file = file;
    this.context = context;
  }

  sendChunk(index: number, waitUs = 0): Envelope | null {
    const totalBytes = this.file.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const chunk = { boot: 0, n: this.n, index, totalBytes };
    return this.owner.say(kinds.POD_WRITE, { ...this.bodyOf(index), chunk }, waitUs);
  }

  complete(details: string | null = null, waitUs = SECOND_US): Envelope | null {
    const { rig, peer, gateway } = this.owner;
    const chunks = this.file.length - 1;
    const time = {
      timeLeftUs: 10 * SECOND_US,
      notAfterWallUs: rig.nowUs + rig.wallOffsetUs + 10 * SECOND_US,
    };
    const body = { ...this.bodyOf(chunks), ...time, file: { chunks, details } };
    const before = rig.mail.length;
    rig.wire.push(
      envelopeOf(kinds.POD_WRITE, peer, rig.peer(gateway), body, { origin: peer, originBoot: 0, n: this.n }),
    );
    rig.pump();
    rig.advance(waitUs);
    return rig.mail.slice(before).find(({ n }) => n === this.n) ?? null;
  }

  run(details: string | null = null, waitUs?: number): Envelope | null {
    for (let i = 0; i < this.file.length - 1; i++) this.sendChunk(i, SECOND_US / 100);
    return this.complete(details, waitUs);
  }

  private bodyOf(index: number): object {
    const { policy, context } = this;
    return { policy, context, content: this.file[index], opening: this.owner.opening(policy.terms.number) };
  }
}

export interface Reading {
  readonly owner?: PodOwner;
  readonly permission?: Permission | null;
  readonly number?: number;
  readonly waitUs?: number;
}

/** Reads as a current client does. With `chunk`, reads one chunk of a listed version. */
export function look(reader: PodOwner, how: Reading = {}, chunk: object | null = null): Envelope | null {
  const { owner = reader, permission = null, number = 1, waitUs } = how;
  return reader.say(
    kinds.POD_READ,
    { ...reader.reading(owner.peer, permission, number), options: { chunk } },
    waitUs,
  );
}

export function placeOf(version: Version, index: number): object {
  const chunks = chunksOf(version);
  return { dot: version.dot, index, isLast: index === chunks.length - 1, hash: chunks[index].hash };
}

/** Returns the plaintext chunks of each version. Throws if a request is refused. */
export function download(reader: PodOwner, how: Reading = {}): string[][] {
  const { copy, listed } = foundIn(look(reader, how));
  const fetched = (listed ?? []).map((version) =>
    chunksOf(version).map(
      (_, i) => foundIn(look(reader, how, placeOf(version, i))).copy.versions[0].content.hash,
    ),
  );
  return [...copy.versions.map(({ content }) => [content.hash]), ...fetched];
}

export function foundIn(answer: Envelope | null): PodFound {
  if (answer?.kind !== kinds.POD_FOUND) throw new Error(refusalIn(answer));
  return answer.body;
}

export function refusalIn(answer: Envelope | null): string {
  return answer?.kind === kinds.REFUSED ? explain(answer.body.detail) : `no refusal (${answer?.kind})`;
}

/** Returns the hashes of all chunks on a host's disk, staged ones included. */
export function chunksOn(rig: Rig, host: string): string[] {
  const records = [...rig.station(host).disk.values()];
  return records
    .flatMap(({ pod, podStaged }) => [
      ...(pod?.copy.versions.flatMap(chunksOf) ?? []),
      ...(podStaged?.chunks ?? []),
    ])
    .map(({ hash }) => hash);
}

/** Returns the hashes of the chunks that were sent to a host, from position `from` in `rig.sent`. */
export function pulledBy(rig: Rig, host: string, from = 0): string[] {
  return rig.sent
    .slice(from)
    .filter(({ kind, to }) => kind === kinds.POD_CHUNK && to === rig.peer(host))
    .flatMap(({ body }) => (body as { chunk: Ref | null }).chunk?.hash ?? []);
}

/** Starts a cluster with one pod host for each region, and returns it with an owner and the policy of her first pod. */
export function startHosts(
  regions: readonly string[],
  policy: Partial<DataLocationPolicy> = {},
  parameters: NodeSpec['parameters'] = {},
) {
  const rig = new Rig(podCluster(regions, { parameters })).start();
  const ann = new PodOwner(rig);
  return {
    rig,
    ann,
    home: signPolicy(rig.cast, ann.peer, 1, 1, policy),
    hosts: regions.map((_, i) => `host-${i + 1}`),
  };
}

export function setStorage(
  rig: Rig,
  host: string,
  availableBytes: number,
  maxPodBytes = availableBytes,
): void {
  const node = rig.node(host);
  const manifest = { ...node.config.manifest, podStorage: { availableBytes, maxPodBytes, encryption: true } };
  Object.assign(node, { config: { ...node.config, manifest }, given: { ...node.given, manifest } });
}

export function restart(rig: Rig, host: string, { isWiped = false } = {}): void {
  rig.crash(host);
  if (isWiped) {
    rig.station(host).disk.clear();
    rig.station(host).keyring.keys.clear();
    rig.damage.of(rig.station(host).disk).clear();
  }
  rig.boot(host);
  rig.pump();
}

export function leave(rig: Rig, host: string): void {
  rig.deliver(envelopeOf(kinds.LEAVE, rig.peer('operator 1 of europe'), rig.peer(host), {}, { n: 77 }));
  rig.pump();
}

/** Salvages the records that are on a node's disk, and restarts the node. */
export function salvage(rig: Rig, name: string): void {
  const { disk } = rig.station(name);
  const intact = [...disk].map(([key, record]) => ({ key, record }));
  applyStore(disk, { writes: salvageWritesOf(rig.cast, intact, rig.nowUs + rig.wallOffsetUs) });
  restart(rig, name);
}
