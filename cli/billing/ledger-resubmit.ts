/** `watershed ledger resubmit`: answers whether the lost entries that a key folder holds back should count. */
import { nameOfDocument } from '../../core/economy/ledger/names.ts';
import { rejection } from '../../live/client/caller.ts';
import { KeptRepeats, type Repeat } from '../../live/client/kept/kept-repeats.ts';
import { resubmitEntries } from '../../live/client/resubmission.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { printKnownEntry, withLedger, type Session } from './ledger-entry.ts';
import { describeDocument, entryId } from './ledger-format.ts';

export interface ResubmitOptions extends ClusterOptions {
  readonly drop?: boolean;
}

const LEAST_LETTERS = 4;

export function resubmitHeld(entries: readonly string[], options: ResubmitOptions): Promise<number> {
  return withLedger(options, async (session) => {
    const { ledger, folder, ids } = session;
    const kept = new KeptRepeats(folder, ledger.genesis, ids);
    const held = kept.read();
    const known = [...ledger.documents.keys(), ...held.map(({ name }) => name)];
    for (const name of new Set(entries.map((id) => findEntry(known, id)))) {
      const repeat = held.find((one) => one.name === name)!;
      if (ledger.documents.has(name)) reportCounted(session, name, options);
      else if (options.drop === true) drop(session, kept, repeat);
      else await count(session, repeat);
    }
  });
}

function findEntry(known: readonly string[], id: string): string {
  const found = new Set(known.filter((name) => name.startsWith(id.toLowerCase())));
  if (found.size === 0) throw new UsageError(`your key folder holds back no entry with the id ${id}`);
  if (found.size > 1 || id.length < LEAST_LETTERS)
    throw new UsageError(`${id} is too short to identify an entry; type more of the id`);
  return [...found][0];
}

function reportCounted(session: Session, name: string, options: ResubmitOptions): void {
  if (options.drop !== true) return printKnownEntry(session, name);
  throw new UsageError(
    `${entryId(name)} is in the ledger, and counts; to undo it: watershed ledger reverse ${entryId(name)}`,
  );
}

function drop({ ledger, ids }: Session, kept: KeptRepeats, repeat: Repeat): void {
  const newer = nameOfDocument(ids, repeat.newer);
  const isReversed = ledger.records!.reversed?.has(newer) === true;
  kept.hold([{ ...repeat, answer: isReversed ? 'void' : 'same' }]);
  printLine(`${entryId(repeat.name)} stays out of the ledger.`);
  if (!ledger.documents.has(newer))
    printLine(
      'The newer entry is still a draft, so neither counts until it is signed: watershed cluster sign',
    );
  else if (!isReversed) printLine(`${entryId(newer)} counts.`);
}

/** Sends the signed entry itself, so it counts once even if several operators give this answer. */
async function count(session: Session, { name, lost }: Repeat): Promise<void> {
  const [error] = await resubmitEntries(session.caller, [lost]);
  if (error !== '') throw rejection(`${entryId(name)} was not entered`, error);
  printLine(`Resubmitted as ${entryId(name)}:`);
  for (const line of describeDocument(session, lost)) printLine(`  ${line}`);
}
