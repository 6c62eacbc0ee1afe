import type { Peer } from '../kernel/peers.ts';
import { Digest } from '../kernel/digest.ts';
import { drawBelow, sampleSlice } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { LEVEL, TESTIMONY, TESTIMONY_SUM } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_FORGED, REFUSAL_MISPLACED } from '../base/refusals.ts';
import { foldValue } from '../kernel/snapshot.ts';
import { noteLevel, send } from '../base/send.ts';
import type { IndexNode } from './index-node.ts';
import { attestedTrust, EXPERIMENTAL, filterByMask, keepValid, ownTrust } from '../trust/attestation.ts';
import { isPermitted } from '../trust/permissions.ts';
import {
  vouchesBySubject,
  hasVouchedTooOften,
  createStandingLog,
  mergeTestimony,
  observe,
  attestedLevelOf,
  issuedShape,
  standingIn,
  subjectsOf,
  vouchedIn,
  type StandingLog,
} from '../trust/standing-log.ts';
import type { Testimony, TestimonySum } from '../schema/standing-documents.ts';
import { hashAudit, hashVouch } from '../trust/standing-hashes.ts';
import { indexNodesOf, isIndexNode, announcementTargets } from '../membership/members.ts';
import { otherIndexNodes } from './registry.ts';
import { attestationsInForce, trustCeilingOf } from '../trust/ruled-levels.ts';
import { isRepetitionDue } from '../membership/announcing.ts';
import { because } from '../wording/reason.ts';

/** Carries vouches and audits (testimony) to the index nodes, and the resulting trust levels back (R8.1-3). */

/** The maximum number of testimonies sent after a checksum mismatch. The rest wait for the next exchange. */
const MAX_PUSHED = 64;

/** Returns this node's current vouches and audits, or null. Vouches are omitted if the node may not vouch. */
function ownTestimony(node: Node, now: Now): Testimony | null {
  const { vouches, audits } = node.config;
  const due = vouches.filter(
    (one) =>
      one.fromWallUs <= now.wallUs &&
      !vouches.some(
        (other) =>
          other.subject === one.subject && other.version > one.version && other.fromWallUs <= now.wallUs,
      ),
  );
  const permitted = isPermitted(ownTrust(node, now), 'vouch') ? due : [];
  if (permitted.length === 0 && audits.length === 0) return null;
  const attestations = filterByMask(node.config.attestations, node.presence.valid);
  return { speaker: node.self, attestations, vouches: permitted, audits: audits as Testimony['audits'] };
}

export function sendOwnTestimony(step: Step, index: Peer): void {
  const testimony = ownTestimony(step.node, step.now);
  if (testimony !== null) sendTestimony(step, index, testimony, step.node.config.parameters.maxHops);
}

/** Sends this node's vouches and audits when one takes effect, and every `exchangeUs` since they are unacknowledged. */
export function sendDueTestimony(step: Step): void {
  const { node, now } = step;
  const { vouches, audits } = node.config;
  if (vouches.length === 0 && audits.length === 0) return;
  let due = 0;
  for (const { fromWallUs } of vouches) if (fromWallUs <= now.wallUs) due++;
  for (const { fromWallUs } of audits) if (fromWallUs <= now.wallUs) due++;
  if (due === node.presence.vouched && !isRepetitionDue(node)) return;
  node.presence.vouched = due;
  for (const index of announcementTargets(node, indexNodesOf(node))) sendOwnTestimony(step, index);
}

function sendTestimony(step: Step, to: Peer, testimony: Testimony, hopsLeft: number): void {
  send(step, TESTIMONY, to, { testimony, hopsLeft });
}

/** Merges testimony from its author or from another index node, verifying each document separately. */
export function onTestimony(step: Step, index: IndexNode, envelope: Envelope<typeof TESTIMONY>): void {
  const { node, now } = step;
  const { testimony, hopsLeft } = envelope.body;
  if (envelope.from !== testimony.speaker && !isIndexNode(node, envelope.from)) {
    countRefusal(node, REFUSAL_MISPLACED);
    return;
  }
  const checked = filterValidTestimony(node, now, testimony);
  const isEmpty = checked.vouches.length === 0 && checked.audits.length === 0;
  if (isEmpty) {
    countRefusal(node, REFUSAL_FORGED);
    return;
  }
  const { maxSpeakers, maxHops } = node.config.parameters;
  index.trustLog ??= createStandingLog(now.monoUs);
  if (!mergeTestimony(node.pure, index.trustLog, checked, maxSpeakers)) return;
  const hops = Math.min(hopsLeft, maxHops) - 1;
  if (hops > 0) index.trustLog.pending.set(checked.speaker, hops);
  recomputeLevels(step, index, index.trustLog);
}

/** Returns the valid documents of a testimony. Vouches count only if attestations entitle the author to vouch. */
function filterValidTestimony(
  node: Node,
  now: Now,
  { speaker, attestations, vouches, audits }: Testimony,
): Testimony {
  const { pure, config } = node;
  const valid = keepValid(node, { id: speaker }, attestations);
  const inForce = attestationsInForce(config, speaker, valid);
  const isRooted = isPermitted(attestedLevelOf(inForce, now.wallUs).level, 'vouch');
  return {
    speaker,
    attestations: valid,
    vouches: vouches.filter(
      (one) =>
        isRooted &&
        one.voucher === speaker &&
        one.subject !== speaker &&
        pure.verify(speaker, hashVouch(pure, one), one.signature),
    ),
    audits: audits.filter(
      (one) =>
        one.subject === speaker &&
        config.auditors.includes(one.auditor) &&
        pure.verify(one.auditor, hashAudit(pure, one), one.signature),
    ),
  };
}

/** Updates the observed uptime of vouched-for nodes, forwards new testimony and recomputes trust levels. */
export function onStandingSweep(step: Step, index: IndexNode): void {
  const { trustLog } = index;
  if (trustLog === null) return;
  const tookUs = step.now.monoUs - trustLog.countedUs;
  trustLog.countedUs = step.now.monoUs;
  const { risePeerUs, riseCommunityUs } = step.node.config.parameters;
  const mostUs = 2 * Math.max(risePeerUs, riseCommunityUs);
  for (const subject of vouchedIn(trustLog))
    observe(trustLog, subject, tookUs, index.directory.has(subject), mostUs);
  forwardTestimonies(step, trustLog);
  recomputeLevels(step, index, trustLog);
}

function forwardTestimonies(step: Step, trustLog: StandingLog): void {
  const { node } = step;
  if (trustLog.pending.size === 0) return;
  const speakers = [...trustLog.pending.keys()].sort(
    (left, right) => node.pure.rank(left) - node.pure.rank(right),
  );
  for (const to of sampleSlice(node.random, otherIndexNodes(node), node.config.parameters.passFanout))
    for (const speaker of speakers) push(step, trustLog, to, speaker, trustLog.pending.get(speaker)!);
  trustLog.pending.clear();
}

function push(step: Step, trustLog: StandingLog, to: Peer, speaker: Peer, hopsLeft: number): void {
  const { attestations, vouches, audits } = trustLog.speakers.get(speaker)!;
  sendTestimony(step, to, { speaker, attestations, vouches, audits }, hopsLeft);
}

/** A sentinel expiry time: the node was not in the directory when its level was last computed. */
const UNLISTED = 0;

/** Recomputes each node's earned trust level, and notifies the node if that differs from its attested level. */
function recomputeLevels(step: Step, index: IndexNode, trustLog: StandingLog): void {
  const { node, now } = step;
  const { directory } = index;
  const { parameters } = node.config;
  const isGuilty = (peer: Peer): boolean => index.evidence.has(peer);
  const backing = vouchesBySubject(trustLog, isGuilty, now.wallUs, (voucher, all) =>
    attestationsInForce(node.config, voucher, all),
  );

  const isReportDue = now.monoUs >= trustLog.nextTellUs;
  if (isReportDue || trustLog.nextTellUs === NEVER_US)
    trustLog.nextTellUs = now.monoUs + Math.floor(parameters.levelUs / 3);

  for (const subject of subjectsOf(node.pure, trustLog)) {
    const slot = directory.slotOf(subject);
    const before = trustLog.earned.get(subject);
    if (slot < 0) {
      // Until the next sweep, cap a returning node at its previous trust level, or at the lowest if it misbehaved.
      const isProved = isGuilty(subject) || hasVouchedTooOften(trustLog, subject, now.wallUs, parameters);
      const level = isProved ? EXPERIMENTAL : before?.level;
      if (level !== undefined) trustLog.earned.set(subject, { level, untilWallUs: UNLISTED });
      continue;
    }
    const { manifest, attestations } = directory.at(slot);
    const attested = attestationsInForce(
      node.config,
      subject,
      filterByMask(attestations, directory.validAt(slot)),
    );
    const found = standingIn(
      trustLog,
      subject,
      attested,
      backing.get(subject) ?? [],
      isGuilty,
      now.wallUs,
      parameters,
      node.config.ruled?.get(subject)?.audits,
    );
    const isNew = before === undefined || before.untilWallUs === UNLISTED;
    trustLog.earned.set(subject, { level: found.level, untilWallUs: found.untilWallUs });
    const isChanged = isNew || before.level !== found.level;
    if (isChanged) noteLevel(step, subject, found.level, because('trust-grounds', ...found.why));
    const differsFromAttested = found.level !== attestedLevelOf(attested, now.wallUs).level;
    if ((isChanged && !isNew) || (differsFromAttested && (isChanged || isReportDue))) {
      const holdsUs = Math.max(0, Math.min(parameters.levelUs, found.untilWallUs - now.wallUs));
      send(step, LEVEL, manifest.id, {
        level: found.level,
        holdsUs,
      });
    }
  }
}

/** Returns a listed node's trust level: the lower of its claimed and earned levels (R4-4). */
export function trustAt({ config }: Node, index: IndexNode, now: Now, slot: number): number {
  const { directory, trustLog } = index;
  const { manifest, attestations } = directory.at(slot);
  const attested = attestedTrust(config, now, manifest, attestations, directory.validAt(slot));
  const earned = trustLog === null ? undefined : trustLog.earned.get(manifest.id);
  if (earned === undefined) return attested;
  // An earned level stops counting when it expires, even before it is recomputed.
  if (now.wallUs >= earned.untilWallUs) return Math.min(attested, earned.level);
  return Math.min(Math.max(1, manifest.claimedTrust), earned.level, trustCeilingOf(config, manifest.id));
}

/** Records the trust level that an index node reports for this node. The report expires unless it is repeated. */
export function onLevel(node: Node, now: Now, envelope: Envelope<typeof LEVEL>): void {
  const { level, holdsUs } = envelope.body;
  // The message format allows 0, which is not a trust level.
  node.presence.reportedLevel = Math.max(EXPERIMENTAL, level);
  node.presence.reportedUntilUs = now.monoUs + Math.min(holdsUs, node.config.parameters.levelUs);
}

/** Sends a checksum of all testimony to another index node, as part of anti-entropy (R3-2). */
export function sendTestimonyChecksum(step: Step, trustLog: StandingLog | null, to: Peer, asks: 0 | 1): void {
  if (trustLog === null && asks === 1) return;
  const body: TestimonySum = { sum: sumOf(step.node, trustLog), asks };
  send(step, TESTIMONY_SUM, to, body);
}

export function onTestimonySum(
  step: Step,
  { trustLog }: IndexNode,
  envelope: Envelope<typeof TESTIMONY_SUM>,
): void {
  const { sum, asks } = envelope.body;
  if (sum === sumOf(step.node, trustLog)) return;
  if (asks === 1) sendTestimonyChecksum(step, trustLog, envelope.from, 0);
  if (trustLog === null) return;
  const speakers = speakersOf(step.node, trustLog);
  const first = speakers.length > MAX_PUSHED ? drawBelow(step.node.random, speakers.length) : 0;
  for (let i = 0; i < Math.min(MAX_PUSHED, speakers.length); i++)
    push(step, trustLog, envelope.from, speakers[(first + i) % speakers.length], 1);
}

function speakersOf(node: Node, { speakers }: StandingLog): Peer[] {
  return [...speakers.keys()].sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
}

function sumOf(node: Node, trustLog: StandingLog | null): string {
  if (trustLog === null) return '';
  const digest = new Digest();
  const rank = (peer: Peer): number => node.pure.rank(peer);
  for (const speaker of speakersOf(node, trustLog)) {
    digest.integer(rank(speaker));
    foldValue(issuedShape, trustLog.speakers.get(speaker)!, digest, rank);
  }
  return digest.hex();
}
