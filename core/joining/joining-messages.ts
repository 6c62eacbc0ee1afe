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
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Step } from '../directory/node.ts';
import { countRefusal, REFUSAL_LATE } from '../base/refusals.ts';
import { retryAffiliationStore, type Affiliation } from '../membership/affiliation.ts';
import { onClaims, onClaimsHeld } from './handover.ts';
import { onJoiningAlarm, onJoinCommand, onSeedDialled, onSponsorAnswer } from './joining.ts';
import { onDrainCommand, onLeaveCommand } from './leaving.ts';
import { onApplicantDialled, onApplication, onApprove, onSponsorAlarm } from './sponsor.ts';

/** Dispatches join and leave messages. Returns false if the envelope does not apply to this node. */
export function onAffiliation(step: Step, envelope: Envelope): boolean {
  switch (envelope.kind) {
    case kinds.JOIN: {
      const { application } = envelope.body as Join;
      if (application === null) onJoinCommand(step, envelope);
      else onApplication(step, envelope, application);
      return true;
    }
    case kinds.LEAVE:
      onLeaveCommand(step, envelope);
      return true;
    case kinds.DRAIN:
      onDrainCommand(step.node, step.now, envelope);
      return true;
    case kinds.CLAIMS:
      onClaims(step, envelope);
      return true;
    case kinds.CLAIMS_HELD:
      onClaimsHeld(step, envelope);
      return true;
    case kinds.APPROVE:
      onApprove(step, envelope);
      return true;
    case kinds.DIALLED:
      if (envelope.from !== NETWORK) return false;
      if (!onSeedDialled(step, envelope) && !onApplicantDialled(step, envelope))
        countRefusal(step.node, REFUSAL_LATE);
      return true;
    default:
      return onSponsorAnswer(step, envelope);
  }
}

export function onAffiliationAlarm(step: Step, affiliation: Affiliation): void {
  onJoiningAlarm(step, affiliation);
  onSponsorAlarm(affiliation, step.now);
  retryAffiliationStore(step, affiliation);
}
