/** A cluster's log is not gossiped to other clusters, so its council validator reports its decisions on the seat (R8.2-11). */
import { findJoinedCouncil } from './councils/following.ts';
import { CHANGES, numberOfChange, type Change } from './documents/changes.ts';
import { CLUSTER, type Proposal } from './documents/documents.ts';
import { SEATS_TRACK } from './documents/tracks.ts';
import { trackOf } from './log/chain.ts';
import { findChangeError } from './log/change-validation.ts';
import { MAX_OPEN } from './log/intake.ts';
import { proposalsBy } from './readiness.ts';
import { isSeatReport } from './rules/appointed-council.ts';
import type { Seat } from './rules/rules.ts';
import { keyOfJoinTarget } from './rules/scopes.ts';
import { sign, type Governance, type GovernanceStep, type Scopes } from './state.ts';

/** Reports to an appointed council that the cluster has left it, or has appointed another seat holder. */
export function reportSeat(step: GovernanceStep, council: Governance): void {
  const { self, given } = step.node;
  const { chain } = council.archive;
  const { rules } = chain;
  const seat = rules.seats.find(
    ({ validator, place }) => validator === self && place === given.genesis.cluster,
  );
  const change = seat === undefined ? null : findUnreported(step.state!, chain.id, seat);
  if (change === null) return;
  const open = proposalsBy(council, self);
  if (open.length >= MAX_OPEN || open.some(({ title }) => title === change.name)) return;
  const proposal: Proposal = {
    chain: chain.id,
    author: self,
    track: SEATS_TRACK,
    title: change.name,
    changes: [change],
    wallUs: step.now.wallUs,
    signature: '',
  };
  const track = trackOf(chain, proposal);
  if (track !== undefined && isSeatReport(rules, proposal) && findChangeError(change, track, rules) === null)
    sign(step, council, { proposal });
}

/** Returns the change that makes the seat match the cluster's decision. Its name has that decision's number. */
function findUnreported(state: Scopes, council: string, { place, operator, validator }: Seat): Change | null {
  const { archive, inForce } = state.scopes.get(CLUSTER)!;
  const isJoin = ({ what, name }: Pick<Change, 'what' | 'name'>): boolean =>
    CHANGES[what] === 'join' && keyOfJoinTarget(name) === 'council';
  const decision = inForce.settled.find(isJoin)?.decision;
  // There is no such effect if the decision to join has expired.
  const effect = archive.chain.effects.findLast((one) => one.decision === decision && isJoin(one.change));
  const name = `${place}@${effect?.height ?? archive.chain.height + 1}`;
  if (findJoinedCouncil(state)?.charter !== council)
    return { what: numberOfChange('recall'), name, value: null, subject: null, validator: null };
  const subject = effect?.change.subject ?? operator;
  return subject === operator
    ? null
    : { what: numberOfChange('seat'), name, value: null, subject, validator };
}
