import { assert } from '../../core/kernel/assert.ts';
import type { Ids, Peer, Pure } from '../../core/kernel/peers.ts';
import { clusterRecordShape, peeringShape, revocationShape } from '../../core/schema/border-documents.ts';
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import { plainConfig, type NodeConfig } from '../../core/schema/config.ts';
import { Envelope } from '../../core/kernel/envelope.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { list, optional, record, type Shape, caseOf } from '../../core/kernel/shape.ts';
import { auditShape, MAX_AUDITS, MAX_SUBJECTS, vouchShape } from '../../core/schema/standing-documents.ts';
import type { Certificate } from '../../core/schema/admission-documents.ts';
import type { Identities } from './identities.ts';

/**
 * A serialization boundary around a node, used in checking runs. The node gets its own peer numbers, every envelope is
 * encoded and decoded, and received bodies are frozen. None of this may change the run's digest.
 */
export class Wire {
  readonly view: Pure;
  private readonly world: Ids;
  private readonly toWorld: Encoder;
  private readonly toNode: Encoder;
  private readonly crossed = new Envelope();

  /** The node's peer numbers are the world's numbers XOR `mask`. */
  constructor(world: Identities, mask: number) {
    this.world = world;
    this.view = viewOf(world, mask);
    this.toWorld = new Encoder(this.view);
    this.toNode = new Encoder(world);
  }

  /** Translates an envelope in place from the node's peer numbers to the world's. */
  outward(envelope: Envelope): void {
    this.cross(this.toWorld, this.toNode, this.world, envelope);
  }

  /** Translates an envelope in place from the world's peer numbers to the node's. */
  inward(envelope: Envelope): void {
    this.cross(this.toNode, this.toWorld, this.view, envelope);
  }

  private cross(encoder: Encoder, back: Encoder, ids: Ids, envelope: Envelope): void {
    const { crossed } = this;
    const bytes = encoder.envelope(envelope);
    const refusal = decodeEnvelope(bytes, ids, crossed);
    assert(refusal === null, `${nameOfKind(envelope.kind)} is refused by its own codec: ${refusal}`);
    const again = back.envelope(crossed);
    const isEqual = again.length === bytes.length && again.every((byte, i) => byte === bytes[i]);
    assert(isEqual, `${nameOfKind(envelope.kind)} does not survive its codec`);
    assert(crossed.sizeBytes === envelope.sizeBytes, `${nameOfKind(envelope.kind)} has one size`);
    envelope.from = crossed.from;
    envelope.to = crossed.to;
    envelope.origin = crossed.origin;
    envelope.body = freeze(crossed.body);
  }
}

function viewOf(world: Identities, mask: number): Pure {
  return {
    idOf: (peer) => world.idOf(peer ^ mask),
    peerOf: (id) => world.peerOf(id) ^ mask,
    rank: (peer) => world.rank(peer ^ mask),
    hash: (bytes) => world.hash(bytes),
    verify: (signer, hash, signature) => world.verify(signer ^ mask, hash, signature),
    choose: () => world.choose(),
    once: (_shape, value) => value,
  };
}

export function renumberConfig(config: NodeConfig, mask: number): NodeConfig {
  if (mask === 0) return config;
  const own = (peer: Peer): Peer => peer ^ mask;
  return {
    ...plainConfig(config),
    manifest: { ...config.manifest, id: own(config.manifest.id) },
    genesis: { ...config.genesis, operators: config.genesis.operators.map(own) },
    certificate: config.certificate === null ? null : renumberCertificate(config.certificate, own),
    seeds: config.seeds.map(({ peer, address }) => ({ peer: peer === null ? null : own(peer), address })),
    attestations: config.attestations.map((attestation) => ({
      ...attestation,
      subject: own(attestation.subject),
      issuer: own(attestation.issuer),
    })),
    attestors: config.attestors.map(own),
    vouches: renumber(vouchesShape, config.vouches, own),
    audits: renumber(auditsShape, config.audits, own),
    auditors: config.auditors.map(own),
    orderedBy: config.orderedBy.map(own),
    publishers: config.publishers.map(own),
    indexNodes: config.indexNodes.map(own),
    record: renumber(optional(clusterRecordShape), config.record, own),
    peerings: renumber(agreedShape, config.peerings, own),
    seedBridges: config.seedBridges.map((bridge) => ({ ...bridge, peer: own(bridge.peer) })),
  };
}

const vouchesShape = list(vouchShape, MAX_SUBJECTS);
const auditsShape = list(auditShape, MAX_AUDITS);
const agreedShape = list(
  record({ peering: peeringShape, revocation: optional(revocationShape) }),
  Number.MAX_SAFE_INTEGER,
);

export function renumber<V>(shape: Shape, value: V, own: (peer: Peer) => Peer): V {
  return renumberValue(shape, value, own) as V;
}

function renumberValue(shape: Shape, value: unknown, own: (peer: Peer) => Peer): unknown {
  switch (shape.tag) {
    case 'peer':
      return own(value as Peer);
    case 'optional':
      return value === null || value === undefined ? null : renumberValue(shape.item, value, own);
    case 'list':
      return (value as unknown[]).map((item) => renumberValue(shape.item, item, own));
    case 'variant':
      return { ...(value as object), ...(renumberValue(caseOf(shape, value), value, own) as object) };
    case 'record': {
      const fields = value as Record<string, unknown>;
      return Object.fromEntries(
        shape.names.map((name, i) => [name, renumberValue(shape.shapes[i], fields[name], own)]),
      );
    }
    default:
      return value;
  }
}

function renumberCertificate(certificate: Certificate, own: (peer: Peer) => Peer): Certificate {
  return {
    ...certificate,
    subject: own(certificate.subject),
    signatures: certificate.signatures.map(({ operator, signature }) => ({
      operator: own(operator),
      signature,
    })),
  };
}

function freeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    for (const item of Object.values(value)) freeze(item);
    Object.freeze(value);
  }
  return value;
}

/** Reverses the insertion order of every map in a node's state, to expose code that depends on that order. */
export function reverseMaps(value: unknown): void {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
  if (Object.isFrozen(value)) return;
  if (value instanceof Map) {
    const entries = [...value].reverse();
    value.clear();
    for (const [key, item] of entries) {
      value.set(key, item);
      reverseMaps(item);
    }
    return;
  }
  for (const [key, item] of Object.entries(value)) {
    const isLent = key === 'config' || key === 'pure' || key === 'shape';
    if (!isLent) reverseMaps(item);
  }
}
