/**
 * Revocation lists carry removals, demotions and the ends of peerings to a partner without a bridge (R5.2-7). Every
 * member writes and sends them (revocation-writer.ts), and the partner limits and confirms the calls (revocation-intake.ts).
 *
 * Safety:
 *
 * 1. The sender has no say. Each document is verified against the operators in office by the longest known decision log.
 * 2. A list gives no access. It leaves the report and the offers as they are, and `removed` only grows. A newer record or
 *    a readmission only names a bridge to call, which gets access once its own report has been verified.
 * 3. A replay undoes nothing. A log must extend the known one or win a settled fork, a record must be newer, an
 *    attestor's later ruling stays, and a revocation names one version of a peering.
 * 4. A removed bridge cannot undo a list, because its reports are judged by the same log and record (reports.ts).
 */
import type { VerifiedLog } from '../governance/log/exported-log.ts';
import type { Pure } from '../kernel/peers.ts';
import { compareTexts } from '../kernel/texts.ts';
import { hashRuling, isSameSeries, outranks, type Ruling } from '../rulings/ruling.ts';
import { isAttestor } from '../trust/authority.ts';
import { genesisHash } from '../trust/genesis.ts';
import { containsLog, rankBranch, readLog } from './reported-log.ts';
import type { Receiver } from './reports.ts';
import {
  ClusterError,
  hashText,
  MAX_AHEAD_US,
  MAX_BRIDGE_RULINGS,
  memoizeByDocument,
  type Partner,
  type RevocationList,
} from './shapes.ts';
import {
  attestorsOf,
  judgePartner,
  knownBridgesOf,
  knownLogOf,
  mergeRevocations,
  supersedes,
} from './standing.ts';

/** Returns the partner that a list comes from. Throws ClusterError if it is unknown, or the list is for another cluster. */
export function partnerOf({ genesis, partners }: Receiver, { from, to }: RevocationList): Partner {
  const partner = partners.get(from);
  if (to !== genesis || partner === undefined)
    throw new ClusterError('this revocation list is not from a partner of this cluster');
  return partner;
}

/** Returns the partner with the list's valid documents merged, or the stored partner if none is new. Throws ClusterError. */
export function mergeRevocationList(receiver: Receiver, list: RevocationList): Partner {
  const { ids } = receiver;
  const held = partnerOf(receiver, list);
  const { report } = held;
  const { decisions, log } = chooseLog(receiver, held, list.decisions);
  const { authority } = log;

  let record = held.standing?.record ?? null;
  if (record !== null && !supersedes(ids, authority, record, report.record)) record = null;
  const received =
    list.record !== null && genesisHash(ids, list.record.genesis) === list.from ? list.record : null;
  if (received !== null && supersedes(ids, authority, received, record ?? report.record)) record = received;

  const { removed, standing } = judgePartner(receiver, report.record, log, {
    decisions: decisions === report.decisions ? '' : decisions,
    record,
    rulings: mergeRulings(receiver, held, log, list),
  });
  const merged = {
    ...held,
    removed: report.record.bridges
      .map(({ peer }) => peer)
      .filter((peer) => removed.includes(peer) || held.removed.includes(peer)),
    revocations: mergeRevocations(ids, authority, held, list.revocations),
    standing,
  };
  return standingKeyOf(merged, ids) === standingKeyOf(held, ids) ? held : merged;
}

/** Returns the received log if it extends the known one or wins a settled fork, and otherwise the known log. */
function chooseLog(
  receiver: Receiver,
  held: Partner,
  received: string,
): { readonly decisions: string; readonly log: VerifiedLog } {
  const read = (decisions: string): { readonly decisions: string; readonly log: VerifiedLog } => {
    const log = readLog({ decisions, record: held.report.record }, receiver);
    if (log === null) throw new ClusterError('the decision log in this revocation list is invalid');
    return { decisions, log };
  };
  const known = read(knownLogOf(held));
  if (received === known.decisions) return known;
  const other = read(received);
  if (containsLog(known.log.archive, other.log.archive)) return known;
  const isAccepted =
    containsLog(other.log.archive, known.log.archive) ||
    rankBranch(other.log.archive, known.log.archive, receiver) === 'chosen';
  return isAccepted ? other : known;
}

/** Adds the current attestors' rulings on the partner's bridges. Each attestor's latest ruling on a bridge is kept. */
function mergeRulings(
  { ids, wallUs }: Receiver,
  held: Partner,
  log: VerifiedLog,
  list: RevocationList,
): Ruling[] {
  const attestors = attestorsOf(log, wallUs);
  const bridges = knownBridgesOf(held).map(({ peer }) => peer);
  const isValid = (one: Ruling): boolean =>
    !one.audit &&
    one.genesis === list.from &&
    one.wallUs <= wallUs + MAX_AHEAD_US &&
    bridges.includes(one.subject) &&
    isAttestor(attestors, one.issuer) &&
    ids.verify(one.issuer, hashRuling(ids, one), one.signature);
  const rulings = [...(held.standing?.rulings ?? [])];
  for (const one of list.rulings) {
    const place = rulings.findIndex((other) => other.subject === one.subject && isSameSeries(one, other));
    const isNew = place < 0 ? rulings.length < MAX_BRIDGE_RULINGS : outranks(one, rulings[place]);
    if (isNew && isValid(one)) rulings[place < 0 ? rulings.length : place] = one;
  }
  return rulings.sort((left, right) => compareTexts(left.signature, right.signature));
}

/** Returns the documents that a board holds about a partner as a list, so that another board can verify them. */
export function revocationListIn(partner: Partner, ids: Pure): RevocationList {
  const { report, standing, revocations } = partner;
  return {
    from: genesisHash(ids, report.record.genesis),
    to: report.to,
    decisions: knownLogOf(partner),
    record: standing?.record ?? null,
    rulings: standing?.rulings ?? [],
    revocations,
  };
}

/** Returns a checksum of everything that a list can change about a partner. */
export const standingKeyOf = memoizeByDocument((partner: Partner, ids: Pure): string => {
  const { removed, revocations, standing } = partner;
  const { record, rulings = [], operators = [], threshold, contacts = [], demoted = [] } = standing ?? {};
  const parts = [
    knownLogOf(partner),
    record?.version,
    rulings.map(({ signature }) => signature),
    revocations.map(({ peering }) => peering).sort(compareTexts),
    threshold,
    [removed, operators, contacts, demoted].map((peers) => peers.map((peer) => ids.idOf(peer))),
  ];
  return hashText(JSON.stringify(parts), ids);
});
