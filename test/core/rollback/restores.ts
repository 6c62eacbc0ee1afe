/** Backups, restores and resubmissions for any rig. */
import { LEDGER_SUBMITTED } from '../../../core/economy/ledger.ts';
import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { markWriteOf } from '../../../core/rollback/mark.ts';
import { LEDGER_RESUBMIT, REOPEN, RESUBMISSION_NOTED, RESUBMITTED } from '../../../core/rollback/messages.ts';
import { rollbackStatusOf } from '../../../core/rollback/state.ts';
import { outlivesBackup } from '../../../core/schema/disk-records.ts';
import { REFUSED } from '../../../core/schema/kinds.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../support/rig.ts';

/** Above the request numbers of the rigs' own helpers. */
let lastN = 1_000_000;

/** Returns a function that restores some of these nodes to their present state, and starts them. */
export function backUp(rig: Rig, names: readonly string[]): (restored?: readonly string[]) => void {
  const backups = new Map(
    names.map((name) => [name, [...rig.station(name).disk].filter(([, record]) => outlivesBackup(record))]),
  );
  return (restored = names) => {
    for (const name of restored) rig.crash(name);
    rig.advance(SECOND_US);
    for (const name of restored) {
      const { disk } = rig.station(name);
      const mark = markWriteOf(rig.cast);
      disk.clear();
      for (const [key, record] of backups.get(name)!) disk.set(key, record);
      disk.set(mark.key, mark.record!);
      rig.boot(name);
    }
    rig.pump();
  };
}

export function stateOf(rig: Rig, name: string): string {
  return rollbackStatusOf(rig.node(name))?.state ?? 'none';
}

/** Returns the reason code of each refused entry, and `ok` for the others. */
export function sendEntries(
  rig: Rig,
  at: string,
  from: string,
  documents: readonly LedgerDocument[],
): string[] {
  return ask(rig, at, from, LEDGER_RESUBMIT, { documents });
}

/** `changes` makes the statement name another rollback or boot. */
export function state(rig: Rig, at: string, from: string, changes = {}): string {
  const node = rig.node(at);
  const statement = { wallUs: rollbackStatusOf(node)?.wallUs ?? 0, boot: node.bootCount, ...changes };
  return ask(rig, at, from, RESUBMITTED, statement)[0];
}

/** Sends an operator's entries and its statement, and waits until the other nodes have heard of them. */
export function resubmit(
  rig: Rig,
  at: string,
  from: string,
  documents: readonly LedgerDocument[] = [],
): void {
  sendEntries(rig, at, from, documents);
  const outcome = state(rig, at, from);
  if (outcome !== 'ok') throw new Error(`the statement was refused: ${outcome}`);
  rig.advance(3 * SECOND_US);
}

export function reopen(rig: Rig, at: string, from: string): string {
  const [outcome] = ask(rig, at, from, REOPEN, { wallUs: rollbackStatusOf(rig.node(at))!.wallUs });
  rig.advance(3 * SECOND_US);
  return outcome;
}

function ask(rig: Rig, at: string, from: string, kind: number, body: unknown): string[] {
  const n = ++lastN;
  rig.deliver(envelopeOf(kind, rig.peer(from), rig.peer(at), body, { n }));
  rig.pump();
  const reply = rig.mail.findLast((one) => one.to === rig.peer(from) && one.n === n);
  if (reply === undefined) return ['no reply'];
  if (reply.kind === LEDGER_SUBMITTED) return reply.body.faults.map((fault) => codeOf(fault) ?? 'ok');
  if (reply.kind === RESUBMISSION_NOTED) return [codeOf(reply.body.fault) ?? 'ok'];
  return [(reply.kind === REFUSED && codeOf(reply.body.detail)) || 'unexpected reply'];
}
