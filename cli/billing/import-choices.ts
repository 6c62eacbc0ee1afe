/** Reads the treasurer's decisions about a bank statement from the options, and drafts rules from them. */
import type { Peer } from '../../core/kernel/peers.ts';
import { nameKey } from '../../formats/csv/csv.ts';
import { quoted } from '../../formats/csv/data-error.ts';
import { UsageError } from '../terminal/usage.ts';
import { findSubscriber, type NamedAccounts } from './account-names.ts';
import type { BankRule, PayerRule } from './bank-rules.ts';
import type { BankRow, Statement, StatementOptions } from './bank-statement.ts';
import type { Choices } from './import-plan.ts';
import { isCertain, type PayerMatcher } from './payer-matching.ts';

export interface ChoiceOptions {
  readonly assign?: readonly string[];
  readonly accept?: readonly string[];
  readonly skip?: readonly string[];
}

function selectRows(option: string, texts: readonly string[], rows: readonly BankRow[]): BankRow[] {
  return texts
    .flatMap((text) => text.split(','))
    .flatMap((range) => {
      const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range.trim()) ?? [];
      if (first === undefined) throw new UsageError(`${option} ${range}: expected line numbers, e.g. 4,7-9`);
      const found = rows.filter(({ line }) => line >= Number(first) && line <= Number(last));
      if (found.length === 0)
        throw new UsageError(`${option} ${range}: the file has no readable incoming payment there`);
      return found;
    });
}

export function readChoices(
  accounts: NamedAccounts,
  { payments, outgoing, others }: Statement,
  { assign = [], accept = [], skip = [] }: ChoiceOptions,
): Choices {
  const pairs = assign.flatMap((text) => {
    const [, lines, who] = /^(.+?)=(.+)$/.exec(text) ?? [];
    if (who === undefined) throw new UsageError(`--assign ${text}: expected LINE=ACCOUNT, e.g. 7=Ann`);
    const peer = findSubscriber(accounts, who);
    return selectRows('--assign', [lines], payments).map(({ line }): [number, Peer] => [line, peer]);
  });
  const assigned = new Map(pairs);
  const accepted = new Set(selectRows('--accept', accept, payments).map(({ line }) => line));
  const skipped = new Set(
    selectRows('--skip', skip, [...payments, ...outgoing, ...others]).map(({ line }) => line),
  );
  const conflict =
    pairs.find(([line, peer]) => assigned.get(line) !== peer)?.[0] ??
    [...skipped].find((line) => assigned.has(line) || accepted.has(line));
  if (conflict !== undefined)
    throw new UsageError(`the options for line ${conflict} contradict each other; keep one`);
  return { assigned, accepted, skipped };
}

/** Returns the rule for --confirm-columns. */
export function draftBankRule(
  { layout, notation, payments, outgoing }: Statement,
  { nameColumn }: StatementOptions,
): BankRule {
  const { columns, doubt } = layout;
  const name = columns.find(({ role }) => role === 'name');
  const rows = [...payments, ...outgoing];
  const isConstant = rows.length > 0 && rows.every(({ payer }) => payer === rows[0].payer);
  if (doubt !== '' && name !== undefined && nameColumn === undefined && isConstant)
    throw new UsageError(
      `--confirm-columns: ${quoted(name.label)} is ${quoted(rows[0].payer)} in every row, so it may be the holder of your bank account; name the payer's column with --name-column`,
    );
  return {
    columns: Object.fromEntries(columns.map(({ label, role }) => [label, role ?? 'ignore'])),
    ...notation,
  };
}

/** Returns the rules for --remember. */
export function draftPayerRules(
  { layout, payments, outgoing }: Statement,
  matcher: PayerMatcher,
  { assigned, accepted, skipped }: Choices,
  lines: readonly string[],
): PayerRule[] {
  const rules = new Map<string, PayerRule>();
  for (const row of selectRows('--remember', lines, [...payments, ...outgoing])) {
    const { line, payer } = row;
    const refusal = (cause: string): Error => new UsageError(`--remember ${line}: ${cause}`);
    if (layout.doubt !== '') throw refusal('check the columns first, and add --confirm-columns');
    if (nameKey(payer) === '')
      throw refusal('the row has no payer; if a column names the payer, add --name-column');
    const { candidates } = matcher.match(row);
    const account =
      assigned.get(line) ?? (accepted.has(line) && candidates.length === 1 ? candidates[0] : null);
    if (account === null && !skipped.has(line))
      throw refusal(`add --assign ${line}=ACCOUNT, or --skip ${line} if the payer is not a member`);
    if (account === null && isCertain(matcher.match({ payer, text: '' })))
      throw refusal(`${quoted(payer)} pays for a member, so later payments would be lost; use --skip alone`);
    const rule = matcher.draftRule(payer, account);
    if ((rules.get(nameKey(payer)) ?? rule).account !== rule.account)
      throw refusal(`another row of ${quoted(payer)} is decided differently; remember only one`);
    rules.set(nameKey(payer), rule);
  }
  return [...rules.values()];
}
