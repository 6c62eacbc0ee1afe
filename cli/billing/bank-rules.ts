/** The treasurer's rules file: the confirmed columns of each bank, and the confirmed payers. */
import { existsSync, statSync } from 'node:fs';
import { isNode, LineCounter, parseDocument, visit, type Document } from 'yaml';
import { z } from 'zod';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { nameKey } from '../../formats/csv/csv.ts';
import { readInput, writeOutput } from '../terminal/files.ts';
import { UsageError } from '../terminal/usage.ts';

export const ROLES = [
  'date',
  'amount',
  'name',
  'firstName',
  'text',
  'debit',
  'direction',
  'currency',
  'status',
  'ignore',
] as const;
export type Role = (typeof ROLES)[number];

/** The account of a payer who is not a member. */
export const NO_ACCOUNT = 'none';
const MAX_BYTES = 1 << 20;

/** A key without a value, which remains when a list's last item is deleted, is an empty list. */
const listOf = <T extends z.ZodType>(item: T) =>
  z.preprocess((value) => value || [], z.array(item)).optional();

const bankSchema = z.strictObject({
  columns: z.record(z.string(), z.enum(ROLES, `expected one of ${ROLES.join(', ')}`)),
  incoming: listOf(z.string()),
  outgoing: listOf(z.string()),
  completed: listOf(z.string()),
  pending: listOf(z.string()),
  dates: z.enum(['day-first', 'month-first']).optional(),
  decimal: z.enum(['point', 'comma']).optional(),
});
const payerSchema = z.strictObject({
  payer: z.string().refine((name) => nameKey(name) !== '', "expected the payer's name"),
  account: z
    .string()
    .regex(/^([0-9a-f]{8}|[0-9a-f]{64}|none)$/, 'expected an id from watershed ledger accounts, or none'),
  /** Other accounts whose names resembled the payer when it was confirmed. A further one suspends the rule. */
  despite: listOf(z.string()),
});
const rulesSchema = z.strictObject({ banks: listOf(bankSchema), payers: listOf(payerSchema) });

export type BankRule = z.infer<typeof bankSchema>;
export type PayerRule = z.infer<typeof payerSchema>;

/** Identifies a bank's layout by its set of column labels. */
export function layoutKey(labels: readonly string[]): string {
  return labels.map(nameKey).sort().join();
}

function keyOfRule(rule: BankRule | PayerRule): string {
  return 'payer' in rule ? nameKey(rule.payer) : layoutKey(Object.keys(rule.columns));
}

export class RulesFile {
  readonly path: string;
  readonly banks: BankRule[];
  readonly payers: PayerRule[];
  /** Changes are made in the parsed document, to keep the treasurer's comments. */
  private readonly document: Document;
  private readonly lines = new LineCounter();

  /** A missing file has no rules. Throws UsageError if the file has a mistake. */
  constructor(path: string) {
    this.path = path;
    // The failsafe schema reads all values as text, including ids such as 00123456 and 1234e567.
    this.document = parseDocument(readRulesText(path), {
      schema: 'failsafe',
      lineCounter: this.lines,
      prettyErrors: false,
      logLevel: 'error',
    });
    const [syntax] = [...this.document.errors, ...this.document.warnings];
    if (syntax !== undefined) this.fail(syntax.pos[0], `not valid YAML: ${syntax.message}`);
    visit(this.document, { Alias: (_, alias) => this.fail(alias.range![0], 'aliases are not supported') });
    const { data, error } = rulesSchema.safeParse(this.document.toJS() || {});
    if (error !== undefined) this.failAt(error.issues[0].path, error.issues[0].message);
    this.banks = data.banks ?? [];
    this.payers = data.payers ?? [];
    for (const section of ['banks', 'payers'] as const) {
      const seen = new Set<string>();
      for (const [i, rule] of this[section].entries()) {
        if (seen.has(keyOfRule(rule)))
          this.failAt([section, i], `an earlier rule has the same ${'payer' in rule ? 'payer' : 'columns'}`);
        seen.add(keyOfRule(rule));
      }
    }
  }

  /** Adds a rule, or replaces the one for the same columns or payer. */
  set(rule: BankRule | PayerRule): void {
    const { document } = this;
    const section = 'payer' in rule ? 'payers' : 'banks';
    const rules: (BankRule | PayerRule)[] = this[section];
    if (this.banks.length + this.payers.length === 0) document.contents = document.createNode({});
    if (rules.length === 0) document.set(section, document.createNode([]));
    const found = rules.map(keyOfRule).indexOf(keyOfRule(rule));
    const index = found < 0 ? rules.length : found;
    rules[index] = rule;
    const entries = Object.entries(rule).filter(([, value]) => !Array.isArray(value) || value.length > 0);
    document.setIn([section, index], document.createNode(Object.fromEntries(entries)));
  }

  save(): void {
    // Quotes keep empty values and numeric ids intact, also in other YAML tools.
    const text = this.document.toString({
      defaultStringType: 'QUOTE_SINGLE',
      defaultKeyType: 'PLAIN',
      lineWidth: 0,
    });
    writeOutput(this.path, Buffer.from(text), true, 0o600);
  }

  private failAt(path: readonly PropertyKey[], cause: string): never {
    const node = path.map((_, i) => this.document.getIn(path.slice(0, i + 1), true)).findLast(isNode);
    const key = path.findLast((step) => typeof step === 'string');
    this.fail(node?.range?.[0] ?? 0, key === undefined ? cause : `${key}: ${cause}`);
  }

  private fail(offset: number, cause: string): never {
    throw new UsageError(
      `${this.path}: line ${this.lines.linePos(offset).line}: ${cause}; correct or delete the rule`,
    );
  }
}

function readRulesText(path: string): string {
  if (!existsSync(path)) return '# Confirmed columns and payers for watershed ledger import.\n';
  if (statSync(path).size > MAX_BYTES)
    throw new UsageError(`${path} is larger than 1 MiB; delete the rules of former members`);
  const decoded = decodeText(readInput(path));
  if ('error' in decoded) throw new UsageError(`${path}: ${decoded.error}; ${SAVE_AS_UTF8}`);
  return decoded.text.replace(/\r\n?/g, '\n');
}
