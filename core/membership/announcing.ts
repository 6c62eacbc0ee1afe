import type { Peer } from '../kernel/peers.ts';
import { drawBelow } from '../kernel/rng.ts';
import type { Now } from '../kernel/time.ts';
import type { Node, Step } from './node.ts';
import { send } from '../base/send.ts';
import { MANIFEST, type Announcement } from '../schema/kinds.ts';
import { manifestVersionShape, type ManifestVersion } from '../schema/manifest.ts';
import { validMask } from '../trust/attestation.ts';
import type { Application } from './affiliation-bodies.ts';

/** Validates the node's own attestations, and schedules its first heartbeat after a random delay. */
export function startHeartbeats(node: Node, now: Now): void {
  node.presence.valid = validMask(node, node.config.manifest, node.config.attestations);
  const periodUs = node.config.parameters.heartbeatUs;
  node.presence.nextBeatUs = now.monoUs + 1 + drawBelow(node.random, Math.min(periodUs, 1 << 20));
}

export function announceTo(step: Step, index: Peer): void {
  const { manifest, attestations } = step.node.config;
  const body: Announcement = {
    manifest,
    version: versionOf(step.node),
    signature: step.node.signature,
    attestations: attestations as Announcement['attestations'],
  };
  send(step, MANIFEST, index, body);
}

/** Returns true at one heartbeat per `exchangeUs`, when a node repeats the documents that index nodes do not acknowledge. */
export function isRepetitionDue({ config, presence }: Node): boolean {
  const { exchangeUs, heartbeatUs } = config.parameters;
  return presence.beats % Math.ceil(exchangeUs / heartbeatUs) === 0;
}

export function ownApplication(node: Node): Application {
  const { manifest, address } = node.config;
  return { manifest, version: versionOf(node), signature: node.signature, address };
}

export function versionOf(node: Node): ManifestVersion {
  return node.pure.once(manifestVersionShape, { epoch: node.epoch, version: node.manifestVersion });
}
