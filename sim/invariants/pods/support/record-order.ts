/** Compares pod records to see whether one includes another, independently of the core's merge. */
import type { ConsentLog, ConsentReply } from '../../../../core/schema/consent-documents.ts';
import type { PodCopy, PodMetadata } from '../../../../core/schema/pod-records.ts';
import type { Dot, Vector, Version } from '../../../../core/schema/pod-version.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { mayBeVoid } from '../../fault-model/salvages.ts';
import { copyOn, isSameDot } from '../../support/stored-data.ts';

type Copy = Pick<PodCopy, 'versions' | 'receipts' | 'taken' | 'spent'>;

export function isSeenBy(vector: Vector, { host, epoch, n }: Dot): boolean {
  return vector.some((seen) => seen.host === host && seen.epoch === epoch && seen.n >= n);
}

/** Returns true if a replica has the write or a version that supersedes it. */
export function knowsWrite({ versions }: Pick<PodCopy, 'versions'>, dot: Dot): boolean {
  return versions.some((version) => isSameDot(version.dot, dot) || isSeenBy(version.context, dot));
}

/** Returns the versions that no other version supersedes. */
export function latestOf(versions: readonly Version[]): Version[] {
  return versions.filter(({ dot }) => !versions.some(({ context }) => isSeenBy(context, dot)));
}

/** Describes something in `before` that `after` does not include, or returns null. */
export function findLostFromCopy(before: Copy, after: Copy): string | null {
  const write = before.versions.find(({ dot }) => !knowsWrite(after, dot));
  if (write !== undefined) return `the write ${write.content.hash}`;
  const receipt = before.receipts.find(
    ({ dot }) => !isSeenBy(after.taken, dot) && !after.receipts.some((one) => isSameDot(one.dot, dot)),
  );
  if (receipt !== undefined) return 'a receipt that the owner has not collected';
  if (before.taken.some((dot) => !isSeenBy(after.taken, dot))) return 'the record of collected receipts';
  const isCounted = before.spent.every(({ under, host, epoch, uses }) =>
    after.spent.some(
      (one) => one.under === under && one.host === host && one.epoch === epoch && one.uses >= uses,
    ),
  );
  return isCounted ? null : 'a use count';
}

/** Like `findLostFromCopy`, for policies and consent records. Expired and void records may be dropped. */
export function findLostFromPolicies(
  world: World,
  before: PodMetadata,
  after: PodMetadata,
  wallUs: number,
): string | null {
  if (after.deletion !== null) return null;
  if (before.deletion !== null) return 'the deletion';
  if ((before.policy?.terms.version ?? 0) > (after.policy?.terms.version ?? 0)) return 'the newest policy';
  const patterns = before.consentLog.patterns.filter(({ terms }) => !mayBeVoid(world, terms.wallUs));
  return findLostConsent(
    { ...before.consentLog, patterns },
    after.consentLog,
    after.policy?.terms.owner ?? -1,
    wallUs,
  );
}

function findLostConsent(
  before: ConsentLog,
  after: ConsentLog,
  owner: number,
  wallUs: number,
): string | null {
  if (before.all !== null && (after.all?.wallUs ?? 0) < before.all.wallUs)
    return 'a withdrawal of all consent';
  if (before.withdrawals.some(({ target }) => !after.withdrawals.some((one) => one.target === target)))
    return 'a withdrawal';
  const isPatternKept = before.patterns.every(
    ({ terms, authorised }) =>
      terms.untilWallUs <= wallUs || after.patterns.some((one) => one.authorised === authorised),
  );
  if (!isPatternKept) return 'a standing authorisation';
  for (const { proposal, understood, decided } of before.matters) {
    const { proposer, number, round, untilWallUs } = proposal.terms;
    if (untilWallUs <= wallUs) continue;
    const kept = after.matters.find(
      ({ proposal: { terms } }) => terms.proposer === proposer && terms.number === number,
    );
    if (kept === undefined || kept.proposal.terms.round < round) return 'a proposal';
    if (kept.proposal.signature !== proposal.signature) continue;
    if (isDecisionLost(owner, understood, kept.understood) || isDecisionLost(owner, decided, kept.decided))
      return 'a consent decision';
  }
  return null;
}

/** Returns true if a consent decision was lost. A newer decision may replace it, but only the owner may overrule the owner. */
function isDecisionLost(owner: number, before: ConsentReply | null, after: ConsentReply | null): boolean {
  if (before === null) return false;
  if (after === null) return true;
  return after.by === before.by ? after.version < before.version : before.by === owner;
}

/** Returns true if the disk has the write and its key, or a version that supersedes it. */
export function holdsWrite(machine: Machine, pod: string, { dot, content }: Version): boolean {
  const copy = copyOn(machine, pod);
  if (copy === null || !knowsWrite(copy, dot)) return false;
  const isThere = copy.versions.some((version) => isSameDot(version.dot, dot));
  return !isThere || content.keyId === 0 || machine.disk.keys.has(content.keyId);
}

/** Returns true if a pod's tombstone carries an order of the operators instead of its owner's signature. */
export function isErasedByOrder({ deletion }: PodMetadata): boolean {
  return deletion?.signature.startsWith('order ') === true;
}
