/**
 * Joining and leaving a cluster (R5.1-2, R5.1-3).
 *
 * On its operator's command, an applicant contacts seed nodes in turn (`joining.ts`). The contacted member acts as its
 * sponsor: it dials the applicant back and collects operator signatures into a certificate (`sponsor.ts`). `leaving.ts`
 * drains a node and announces its departure, once `handover.ts` has verified that others store its data.
 * The shared state is in `core/membership/affiliation.ts`.
 */
import type { Join } from '../membership/affiliation-bodies.ts';
import { NETWORK } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node } from '../directory/node.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { retryAffiliationStore, type Affiliation } from '../membership/affiliation.ts';
import { onClaims, onClaimsHeld } from './handover.ts';
import { onJoiningAlarm, onJoinCommand, onSeedDialled, onSponsorAnswer } from './joining.ts';
import { onDrainCommand, onLeaveCommand } from './leaving.ts';
import { onApplicantDialled, onApplication, onApprove, onSponsorAlarm } from './sponsor.ts';

/** Dispatches join and leave messages. Returns false if the envelope does not apply to this node. */
export function onAffiliation(node: Node, now: Now, out: Outbox, envelope: Envelope): boolean {
  switch (envelope.kind) {
    case kinds.JOIN: {
      const { application } = envelope.body as Join;
      if (application === null) onJoinCommand(node, now, out, envelope);
      else onApplication(node, now, out, envelope, application);
      return true;
    }
    case kinds.LEAVE:
      onLeaveCommand(node, now, out, envelope);
      return true;
    case kinds.DRAIN:
      onDrainCommand(node, now, envelope);
      return true;
    case kinds.CLAIMS:
      onClaims(node, now, out, envelope);
      return true;
    case kinds.CLAIMS_HELD:
      onClaimsHeld(node, now, out, envelope);
      return true;
    case kinds.APPROVE:
      onApprove(node, now, out, envelope);
      return true;
    case kinds.DIALLED:
      if (envelope.from !== NETWORK) return false;
      if (!onSeedDialled(node, now, out, envelope) && !onApplicantDialled(node, now, out, envelope))
        countRefusal(node, REFUSAL_LATE);
      return true;
    default:
      return onSponsorAnswer(node, now, out, envelope);
  }
}

export function onAffiliationAlarm(node: Node, now: Now, out: Outbox, affiliation: Affiliation): void {
  onJoiningAlarm(node, now, out, affiliation);
  onSponsorAlarm(affiliation, now);
  retryAffiliationStore(node, now, out, affiliation);
}
