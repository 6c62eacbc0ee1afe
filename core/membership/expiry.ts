import type { Now } from '../kernel/time.ts';
import { mark } from '../kernel/marks.ts';
import { NOTE_EXPIRED } from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_UNADMITTED } from '../base/refusals.ts';
import { note } from '../base/send.ts';
import { admit, isAdmitted } from '../trust/admission.ts';
import type { Certificate } from '../schema/admission-documents.ts';
import { dependsOnBackdating, isBackdated, isRemoved } from '../trust/genesis.ts';
import { certificateOf, adoptCertificate, hasVoidCertificate } from './affiliation.ts';
import { isLiveState, LEFT, memberShape, type Member } from './member.ts';
import { notifyMemberChange, endSuspicion, forget, accuserOf, spread } from './updates.ts';
import type { Membership } from './membership-state.ts';
import { expireTesters } from './testers.ts';

/** Removes members whose certificates have expired, including this node (R5.1-2). It runs before any other work. */
export function expireMembers(step: Step): void {
  const { node, now } = step;
  const { membership } = node;
  if (membership?.testers) expireTesters(node, now);
  if (membership === null || now.wallUs < membership.table.nextExpiryWallUs) return;
  const { table } = membership;
  expelWhere(step, membership, (row) => table.untilWallUsAt(row) <= now.wallUs);
}

/** Removes the members that the operators have voted to expel. */
export function expelRemoved(step: Step): void {
  const { membership, config } = step.node;
  if (membership === null) return;
  const { table } = membership;
  expelWhere(step, membership, (row) => isRemoved(config.genesis, table.peerAt(row)));
}

/** Removes members that former operators have certified, unless an admission that was recorded in their term still lasts. */
export function expelBackdated(step: Step): void {
  const { membership, config } = step.node;
  if (membership === null) return;
  expelWhere(step, membership, (row) => {
    const { certificate } = membership.table.memberAt(row);
    return (
      row > 0 && certificate !== null && dependsOnBackdating(config.genesis, certificate, step.now.wallUs)
    );
  });
}

function expelWhere(step: Step, membership: Membership, isOut: (row: number) => boolean): void {
  // Row 0 is this node.
  if (isOut(0)) {
    mark('admission-ended');
    step.node.membership = null;
    note(step, null, NOTE_EXPIRED, step.node.self);
    return;
  }
  // Iterate backwards, because removal moves the last row into the gap.
  for (let row = membership.table.count - 1; row > 0; row--) if (isOut(row)) expel(step, membership, row);
}

/** Removes all state about a member, and notifies the other subsystems that it has left. */
function expel(step: Step, membership: Membership, row: number): void {
  const { table, departed } = membership;
  const peer = table.peerAt(row);
  const types = table.typesAt(row);
  const before = table.stateAt(row);
  endSuspicion(membership, peer);
  const place = departed.findIndex((one) => one.peer === peer);
  if (place >= 0) departed.splice(place, 1);
  forget(step.node, membership, peer);
  // After expelling a member, the node counts as having a full member table, so it treats unknown peers as non-members.
  membership.isReported = true;
  note(step, null, NOTE_EXPIRED, peer);
  // The node is alone again, so it soon contacts the members that it used to know.
  if (table.liveCount < 2) membership.nextSyncUs = step.now.monoUs + step.node.config.parameters.joinUs;
  if (isLiveState(before)) notifyMemberChange(step, membership, peer, types, before, LEFT);
}

/** Merges a renewed certificate. The later expiry wins, regardless of the sender and of the member's state. */
export function mergeRenewal(step: Step, membership: Membership, { peer, certificate }: Member): void {
  const { node, now } = step;
  const { table } = membership;
  const row = table.find(peer);
  if (row < 0 || certificate === null || certificate.untilWallUs <= table.untilWallUsAt(row)) return;
  if (!isAdmitted(node.pure, node.config.genesis, certificate, peer, now)) {
    countRefusal(node, REFUSAL_UNADMITTED);
    return;
  }
  // A backdated certificate with a distant expiry must not displace the real renewals.
  if (isBackdated(node.config.genesis, certificate)) return;
  // Other members may remember a renewal that this node's disk has lost.
  if (mark('renewal-relearnt', row === 0)) adoptCertificate(step, certificate);
  takeRenewal(node, membership, now, row, certificate);
}

/** Adopts a valid renewal from the operator, and gossips it so that members learn of it before the old one expires. */
export function renewOwn(step: Step, certificate: Certificate): void {
  const { node, now } = step;
  const isLater = certificate.untilWallUs > (certificateOf(node)?.untilWallUs ?? 0);
  if (!isLater && !hasVoidCertificate(node)) return;
  adoptCertificate(step, certificate);
  if (node.membership !== null) takeRenewal(node, node.membership, now, 0, certificate);
}

function takeRenewal(
  node: Node,
  membership: Membership,
  now: Now,
  row: number,
  certificate: Certificate,
): void {
  const { table } = membership;
  const peer = table.peerAt(row);
  const member = node.pure.once(memberShape, { ...table.memberAt(row), certificate });
  table.renew(row, node.pure.rank(peer), member);
  spread(node, membership, now, peer, accuserOf(node, membership, row) ?? peer, true);
}

export function isOwnAdmitted(node: Node, now: Now): boolean {
  const { pure, config, self } = node;
  return admit(pure, config.genesis, certificateOf(node), self, now) === null;
}
