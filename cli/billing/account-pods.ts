/** `watershed ledger pods`, `block` and `unblock`. */
import { NOTICE_US, noticesOf } from '../../core/economy/ledger/notices.ts';
import { measuresInForce, measuresOf } from '../../core/economy/ledger/standing.ts';
import { podIdOf } from '../../core/schema/pod-documents.ts';
import { TEMPORARY_REFUSAL } from '../../live/base/call-outcome.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { readGrant } from '../../live/client/pod-grants.ts';
import { PodOwner } from '../../live/client/pod-owner.ts';
import { formatTime } from '../../live/client/times.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { alignColumns, COLUMNS, printError, printLine } from '../terminal/lines.ts';
import { UsageError, EXIT_TEMPORARY_FAILURE } from '../terminal/usage.ts';
import { findSubscriber, labelOf } from './account-names.ts';
import { printKnownEntry, withLedger } from './ledger-entry.ts';
import { describePods, entryId } from './ledger-format.ts';
import type { ReasonOptions } from './locks.ts';
import {
  checkReason,
  draftLiftings,
  draftMeasure,
  ENFORCERS,
  enterEverywhere,
  listNames,
} from './measure-delivery.ts';
import { confirmAct } from './acts.ts';
import { readInventory } from './inventory.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

/** Longer than any name or id. */
const SHORTEST_CODE = 100;

export function readPodNumber(word: string): number {
  if (/^\d+$/.test(word) && Number.isSafeInteger(Number(word))) return Number(word);
  throw new UsageError(`${word}: expected the number of a pod; watershed ledger pods lists them`);
}

export function listAccountPods(
  who: string,
  options: ClusterOptions & { readonly json?: boolean },
): Promise<number> {
  return withLedger(options, async (session) => {
    const { ledger, ids } = session;
    const account = findSubscriber(session, who, true);
    const { pods: hosted, missing } = await readInventory(session, account);
    const blocked = measuresInForce(ledger.records!, account, 'block').map(({ pod }) => pod);
    const pods = hosted.map((pod) => ({
      ...pod,
      state: pod.state === 'stored' && blocked.includes(pod.number) ? 'blocked' : pod.state,
    }));
    const notices = noticesOf(ids, ledger.records!, account, ledger.wallUs).map(
      ({ name, pod, reason, wallUs }) => ({
        id: name,
        number: pod,
        reason,
        earliestWallUs: wallUs + NOTICE_US,
      }),
    );
    if (options.json === true)
      console.log(JSON.stringify({ pods, notices, missing: missing.map(({ name }) => name) }, null, 1));
    else if (pods.length === 0) printLine(`No pod of ${labelOf(session, account)} was found.`);
    else {
      const rows = pods.map(({ number, state, sizeBytes, createdWallUs, hasLegalHold }) => [
        String(number),
        state,
        ...(createdWallUs === null
          ? []
          : [formatNumber(sizeBytes), formatTime(createdWallUs, 0), hasLegalHold ? 'yes' : 'no']),
      ]);
      for (const line of alignColumns([['Pod', 'state', 'bytes', 'created', 'legal hold'], ...rows], COLUMNS))
        printLine(line);
      for (const { id, number, earliestWallUs } of notices)
        printLine(
          `Notice ${entryId(id)} for ${describePods(number)}: no erasure before ${formatTime(earliestWallUs, 0)}.`,
        );
    }
    if (missing.length > 0) printError(`The list may be incomplete; start ${listNames(missing)}.`);
    return missing.length > 0 ? EXIT_TEMPORARY_FAILURE : 0;
  });
}

export function blockPod(who: string, word: string | undefined, options: ReasonOptions): Promise<number> {
  const { reason } = options;
  checkReason(reason);
  if (word === undefined && who.length < SHORTEST_CODE)
    throw new UsageError("give the pod's number after the account, or a sharing code instead of both");
  return withLedger(options, async (session) => {
    const { ledger, caller, ids } = session;
    const grant = word === undefined ? readGrant(new PodOwner(caller.identity, []), who) : null;
    const account = findSubscriber(session, grant?.owner ?? who, true);
    const pod = readPodNumber(word ?? String(grant!.number));
    const label = labelOf(session, account);
    const { pods, missing } = await readInventory(session, account);
    const hosted = pods.find(({ number }) => number === pod);
    if (hosted === undefined ? missing.length === 0 : hosted.state !== 'stored')
      throw new UsageError(`${label} has no pod ${pod}; watershed ledger pods lists them`);
    // The consent in a sharing code names its pod by hash, which rules out a typing error.
    const isNamedByCode = grant?.pattern.terms.pods.includes(podIdOf(ids, account, pod)) === true;
    if (hosted === undefined && !isNamedByCode)
      throw new CallFailed(
        `no pod host that answers knows pod ${pod} of ${label}, so nothing was blocked. Check the number with watershed ledger pods, give the sharing code instead, or start ${listNames(missing)}`,
        TEMPORARY_REFUSAL,
      );
    const known = measuresInForce(ledger.records!, account, 'block').find(
      (one) => one.pod === pod && one.reason === reason,
    );
    const block =
      ledger.documents.get(known?.name ?? '') ??
      draftMeasure(session, account, { kind: 'block', pod }, reason);
    if (known === undefined) await confirmAct(session, block, options);
    else printKnownEntry(session, known.name);
    return enterEverywhere(
      session,
      ENFORCERS,
      [block],
      `Pod ${pod} of ${label} is blocked. Only its owner can read it.`,
    );
  });
}

export function unblockPod(who: string, word: string, options: ReasonOptions): Promise<number> {
  checkReason(options.reason);
  const pod = readPodNumber(word);
  return withLedger(options, async (session) => {
    const { ledger, ids } = session;
    const account = findSubscriber(session, who, true);
    const label = `Pod ${pod} of ${labelOf(session, account)}`;
    const blocks = measuresOf(ledger.records!, account, 'block').filter((one) => one.pod === pod);
    if (blocks.length === 0)
      throw new UsageError(`${label} is not blocked; watershed ledger pods lists the pods`);
    const { pods } = await readInventory(session, account);
    if (pods.some(({ number, state }) => number === pod && state === 'erased'))
      throw new CallFailed(`${label} has been erased, which cannot be undone`);
    const hasNotice = noticesOf(ids, ledger.records!, account, ledger.wallUs).some((one) => one.pod === pod);
    const result = `${label} is unblocked${hasNotice ? ', and its notice is void' : ''}.`;
    return enterEverywhere(session, ENFORCERS, draftLiftings(session, blocks, options.reason), result);
  });
}
