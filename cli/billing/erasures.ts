/** `watershed ledger notice` and `erase`. The pod hosts repeat every check that is made here. */
import { setTimeout as sleep } from 'node:timers/promises';
import { POD_ERASE } from '../../core/economy/erasure/erasure.ts';
import type { Target } from '../../core/economy/erasure/objections.ts';
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import type { Measure } from '../../core/economy/ledger/measures.ts';
import { nameOf, nameOfDocument } from '../../core/economy/ledger/names.ts';
import { NOTICE_US, noticesOf, wasLockedSince } from '../../core/economy/ledger/notices.ts';
import { findEnding, measuresInForce } from '../../core/economy/ledger/standing.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { POD_DELETED } from '../../core/schema/kinds.ts';
import { certificateHash, podIdOf, qualifiedCertificateHash } from '../../core/schema/pod-documents.ts';
import type { PodDeleted } from '../../core/schema/pod-records.ts';
import { Caller, CallFailed } from '../../live/client/caller.ts';
import { formatTime } from '../../live/client/times.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { escapeControls, printError, printLine, printNote } from '../terminal/lines.ts';
import { findSubscriber, labelOf } from './account-names.ts';
import { readPodNumber } from './account-pods.ts';
import { printKnownEntry, withLedger, type OutOptions, type Session } from './ledger-entry.ts';
import { describePods } from './ledger-format.ts';
import type { ReasonOptions } from './locks.ts';
import { checkReason, confirmEverywhere, draftMeasure, listNames } from './measure-delivery.ts';
import { TEMPORARY_REFUSAL } from '../../live/base/call-outcome.ts';
import { EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import type { HostedPod } from '../../live/http/pods/account-pods.ts';
import type { YesOption } from '../terminal/confirm.ts';
import { confirmAct, signAct } from './acts.ts';
import { noteFormerAccount } from './former-accounts.ts';
import { readInventory, type Inventory } from './inventory.ts';
import { counted } from '../../formats/quantity-text.ts';

const MAJORITY_MS = 15_000;
const POLL_MS = 100;
const BACKUP_LIMIT =
  'certificates do not cover backups. Back up every pod host again, and delete the older archives.';

interface EraseOptions extends ClusterOptions, OutOptions, YesOption {
  readonly overrideHold?: boolean;
  readonly despiteLock?: boolean;
}

function findNotices({ ids, ledger }: Session, account: Peer, pod: number | null): Measure<'notice'>[] {
  return noticesOf(ids, ledger.records!, account, ledger.wallUs).filter((one) => one.pod === pod);
}

export function giveNotice(
  who: string,
  word: string | undefined,
  options: ReasonOptions & OutOptions,
): Promise<number> {
  checkReason(options.reason);
  const pod = word === undefined ? null : readPodNumber(word);
  return withLedger(options, async (session) => {
    const account = findSubscriber(session, who, true);
    noteFormerAccount(session, who, account);
    const [known] = findNotices(session, account, pod);
    if (known !== undefined) return printKnownEntry(session, known.name);
    const ground = findGround(session, account, pod);
    await signAct(
      session,
      draftMeasure(session, account, { kind: 'notice', ground, pod }, options.reason),
      options,
    );
    printNote('Watershed sends no mail, so tell the member too.');
  });
}

function findGround(session: Session, account: Peer, pod: number | null): string {
  const { ledger, ids } = session;
  if (pod !== null) {
    const block = measuresInForce(ledger.records!, account, 'block').find((one) => one.pod === pod);
    if (block !== undefined) return block.name;
    throw new CallFailed(
      `${labelOf(session, account)} has no blocked pod ${pod}; check the member with watershed ledger pods, or first run watershed ledger block`,
    );
  }
  const ending = findEnding(ledger.records!, account, ledger.wallUs);
  if (ending !== null) return nameOf(ids, 'subscription', ending);
  throw new CallFailed(
    `${labelOf(session, account)} is not closed; close it with watershed ledger subscribe --end, or name a blocked pod`,
  );
}

export function erasePods(who: string, word: string | undefined, options: EraseOptions): Promise<number> {
  const pod = word === undefined ? null : readPodNumber(word);
  return withLedger(options, async (session) => {
    const owner = findSubscriber(session, who, true);
    noteFormerAccount(session, who, owner);
    const inventory = await readInventory(session, owner);
    const pods = inventory.pods.filter(({ number }) => (pod ?? number) === number);
    const stored = pods.filter(({ state }) => state === 'stored');
    const erased = pods.filter(({ state }) => state === 'erased');
    // An erasure is final, so it is reported even if its notice is void by now, or a restored host counts it again.
    const code = await certifyErased(session, inventory, owner, erased);
    if (erased.length > 0 && stored.length === 0) {
      if (pod !== null || inventory.missing.length === 0) return code;
      printError(`The list may be incomplete; start ${listNames(inventory.missing)}.`);
      return inventory.missing.length > inventory.hosts.length ? EXIT_TEMPORARY_FAILURE : code;
    }
    const more = erased.length > 0 ? ' more' : '';
    const [notice] = findNotices(session, owner, pod);
    if (notice === undefined)
      throw new CallFailed(
        `no notice is in force for ${describePods(pod)} of ${labelOf(session, owner)}; give one with watershed ledger notice`,
      );
    const url = chooseHost(session, inventory, notice, `nothing${more} was erased`);
    if (stored.length === 0) return printLine('The owner has left nothing to erase.');
    const isHeld = stored.some(({ hasLegalHold }) => hasLegalHold);
    const document = await obtainOrder(session, notice, isHeld, options);
    if (document === null)
      return printLine(`Nothing${more} is erased yet. Repeat this command once the order is signed.`);
    await confirmEverywhere(session, ['pod-host'], [document]);
    const order = nameOfDocument(session.ids, document);
    const targets = stored.map(({ number }) => ({ order, owner, number }));
    const result = await carryOut(session, url, inventory, targets);
    if (erased.length === 0) printNote(BACKUP_LIMIT);
    return result || code;
  });
}

/** Prints the certificates of pods that are already erased. Returns the exit code. */
async function certifyErased(
  session: Session,
  inventory: Inventory,
  owner: Peer,
  erased: readonly HostedPod[],
): Promise<number> {
  if (erased.length === 0) return 0;
  printLine(`Operators have already erased ${counted(erased.length, 'pod')} of ${labelOf(session, owner)}.`);
  const remaining = new Set(erased.map(({ number }) => number));
  let code = 0;
  for (const { url, pods } of inventory.hosts) {
    // A host that has the tombstone needs no order.
    const targets = pods
      .filter(({ number, state }) => state === 'erased' && remaining.has(number))
      .map(({ number }) => ({ order: '', owner, number }));
    for (const { number } of targets) remaining.delete(number);
    if (targets.length > 0) code = (await carryOut(session, url, inventory, targets)) || code;
  }
  printNote(BACKUP_LIMIT);
  return code;
}

/** Returns the URL of a host on which the notice period has ended. Throws unless it has ended on half of the hosts. */
function chooseHost(
  { ledger }: Session,
  { hosts, missing }: Inventory,
  notice: Measure<'notice'>,
  outcome: string,
): string {
  const leftUs = ({ noticesLeftUs }: Inventory['hosts'][number]): number =>
    noticesLeftUs[notice.name] ?? NOTICE_US;
  const sorted = hosts.toSorted((left, right) => leftUs(left) - leftUs(right));
  const median = sorted.at(Math.ceil((hosts.length + missing.length) / 2) - 1);
  if (median === undefined)
    throw new CallFailed(`too few pod hosts answer; start ${listNames(missing) || 'one'}`, TEMPORARY_REFUSAL);
  if (leftUs(median) === 0) return sorted[0].url;
  const isOverdue = ledger.wallUs > notice.wallUs + NOTICE_US;
  const hint = isOverdue
    ? '. A host counts from when it stored the notice, and counts downtime only once its clock is confirmed; see watershed pod hosts'
    : '';
  throw new CallFailed(
    `the notice period ends ${formatTime(ledger.wallUs + leftUs(median), 0)}, so ${outcome}${hint}`,
  );
}

/** Returns a sufficient order from the ledger, or signs a new one. Returns null while it lacks signatures. */
async function obtainOrder(
  session: Session,
  notice: Measure<'notice'>,
  isHeld: boolean,
  options: EraseOptions,
): Promise<LedgerDocument | null> {
  const { ledger, treasurer } = session;
  const { subscriber: account, name, pod } = notice;
  const wasLocked = wasLockedSince(ledger.records!, notice);
  const known = measuresInForce(ledger.records!, account, 'order')
    .filter(
      (one) =>
        one.notice === name &&
        one.pod === pod &&
        (one.overridesHold || !isHeld) &&
        (one.overridesLock || !wasLocked),
    )
    .map((one) => ledger.documents.get(one.name)!)
    .findLast((document) => treasurer.lacking(document) === 0);
  if (known !== undefined) {
    await confirmAct(session, known, options, 'You are about to carry out this signed order:');
    return known;
  }
  const { overrideHold: overridesHold = false, despiteLock: overridesLock = false } = options;
  if (isHeld && !overridesHold)
    throw new CallFailed('a pod is under a legal hold; to erase it anyway, add --override-hold');
  if (wasLocked && !overridesLock)
    throw new CallFailed(
      'a lock kept the owner from exporting during the notice period; to erase anyway, add --despite-lock',
    );
  const draft = draftMeasure(session, account, {
    kind: 'order',
    notice: name,
    pod,
    overridesHold,
    overridesLock,
  });
  return signAct(session, draft, options);
}

/** Erases the pods one by one, and prints each certificate. Returns the exit code. */
async function carryOut(
  { caller, ids, nodeNames }: Session,
  url: string,
  { hosts, missing: silent }: Inventory,
  targets: readonly Target[],
): Promise<number> {
  const host = await Caller.open(url, caller.identity, ids);
  const nameHost = (peer: Peer): string =>
    escapeControls(
      [...hosts, ...silent].find(({ id }) => id === ids.idOf(peer))?.name ??
        nodeNames[ids.idOf(peer)] ??
        labelOf({ ids }, peer),
    );
  let code = 0;
  for (const target of targets) {
    const { owner, number } = target;
    const reply = await requestErasure(host, target);
    if (reply === null) {
      printError(`Pod ${number} is dated after the order, so it needs its own block and notice.`);
      code = 1;
      continue;
    }
    const { isCertified, missing, by, atWallUs, signature } = reply;
    const absent = missing.map(nameHost).join(', ');
    if (signature === '') {
      printLine(
        `Pod ${number} is erased, but not certified yet${absent && `: ${absent} has not confirmed`}. Repeat this command later.`,
      );
      code ||= EXIT_TEMPORARY_FAILURE;
      continue;
    }
    const pod = podIdOf(ids, owner, number);
    const hash = isCertified
      ? certificateHash(ids, pod, atWallUs)
      : qualifiedCertificateHash(ids, pod, atWallUs, missing);
    if (!ids.verify(by, hash, signature))
      throw new CallFailed(`the certificate for pod ${number} has an invalid signature`);
    printLine(`Pod ${number} is erased from every pod host${absent && `, except the removed ${absent}`}.`);
    printLine(`  certified by ${nameHost(by)}, ${formatTime(atWallUs, 0)}`);
  }
  return code;
}

/** Repeats the request while the host waits for a majority. Returns null if the order does not cover the pod. */
async function requestErasure(host: Caller, target: Target): Promise<PodDeleted | null> {
  for (const endMs = performance.now() + MAJORITY_MS; ; await sleep(POLL_MS)) {
    try {
      return await host.ask(POD_ERASE, target, POD_DELETED);
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      if (error.reason?.code === 'pod-not-ordered') return null;
      const isWaiting = error.code === 'NOT_READY' || error.reason?.code === 'policy-unconfirmed';
      if (!isWaiting || performance.now() > endMs) throw error;
    }
  }
}
