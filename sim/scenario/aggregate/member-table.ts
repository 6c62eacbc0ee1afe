/** Reads a table of members. Ids are only compared with each other, and columns without a key are never read. */
import { isMissing, numberColumn } from '../../../formats/csv/csv-numbers.ts';
import { numberOptions } from '../../../formats/csv/csv-times.ts';
import { isTotal, plainText, readCsv, type CsvTable, type Texts } from '../../../formats/csv/csv.ts';
import { Range } from '../data/column-range.ts';
import { DataError, listed, quoted } from '../../../formats/csv/data-error.ts';
import { Columns, countUnusedNotes, describeUnused, footerNotes } from '../data/names.ts';
import type { WrittenMembers } from './members-schema.ts';
import type { ResolvedMembers } from './resolved-members.ts';

const monthly = (names: readonly string[]): string[] =>
  names.flatMap((name) => [name, `monthly ${name}`, `${name} per month`, `total ${name}`]);

const COLUMNS = {
  requests: monthly(['requests', 'request count', 'number of requests', 'answered requests', 'queries']),
  contextTokens: monthly(['input tokens', 'context tokens', 'prompt tokens', 'tokens in', 'tokens input']),
  generatedTokens: monthly([
    'output tokens',
    'generated tokens',
    'completion tokens',
    'tokens out',
    'tokens output',
  ]),
  tokens: monthly(['tokens']),
  lifelineRequests: ['lifeline requests', 'free requests'],
  lifelineTokens: ['lifeline tokens', 'free tokens'],
  extraPrepaidTokens: ['extra prepaid tokens'],
  income: [...monthly(['income', 'household income']), 'annual income', 'yearly income', 'income per year'],
  group: ['group', 'group name', 'member group'],
  cluster: ['cluster'],
  id: ['member id', 'user id', 'account id', 'member number', 'id', 'member', 'user', 'username', 'account'],
};
type Key = keyof typeof COLUMNS;

/** Words in a column's name that change the meaning of its numbers. */
const SCALED = /\b(k|keur|kusd|kgbp|thousands?|millions?|1?000s?|cents?)\b/;
const YEARLY = /year|annu|jahr|\bp\.? ?a\b|\/ ?(a|yr?)\b/;
const OTHER_PERIOD = /\b(hour|day|daily|week|quarter)|\/ ?[hdw]\b/;
const PER_REQUEST = /(per |\/ ?)(request|query)/;

const CURRENCY_MARK = /^(\p{Sc}|[A-Z]{3})\s*(?=[\d.,+-])|(?<=[\d.,])\s*(\p{Sc}|[A-Z]{3})$/u;
const SIGNS: Readonly<Record<string, RegExp>> = { '€': /EUR/, '£': /GBP/, $: /..D|MXN|BRL/, '¥': /JPY|CNY/ };
/** A fraction that cannot be a group of thousands. */
const FRACTION = /[.,](\d{1,2}|\d{4,})$|^0[.,]|\de/i;

const MAX_USE = 1e15;
const MAX_INCOME = 999_999_999;
/** The share of prompts in a sum of tokens. It affects the load on the nodes, but no bill. */
const CONTEXT_SHARE = 0.8;

export type MemberColumns = Omit<ResolvedMembers, 'periodUs' | 'demand'>;

export class MemberTable {
  readonly values: MemberColumns;
  private readonly table: CsvTable;
  private readonly written: WrittenMembers;
  private readonly currency: string;
  private readonly at: Readonly<Record<Key, number>>;

  /** Throws DataError. */
  constructor(texts: Texts, written: WrittenMembers, currency: string) {
    const names = { ...COLUMNS, income: [...COLUMNS.income, `income ${currency}`] };
    const columns = new Columns<Key>(names, written.columns, [], ['id']);
    const table = readCsv(texts, { headerNames: columns.headerNames });
    const hasSplit =
      columns.optional(table, 'contextTokens') + columns.optional(table, 'generatedTokens') > -2;
    columns.requireAll(table, hasSplit ? ['requests', 'contextTokens', 'generatedTokens'] : ['requests']);
    const find = (key: Key): number => (key === 'tokens' && hasSplit ? -1 : columns.optional(table, key));
    this.table = table;
    this.written = written;
    this.currency = currency;
    this.at = Object.fromEntries(
      Object.keys(COLUMNS).map((key) => [key, find(key as Key)]),
    ) as typeof this.at;
    this.checkIds();
    this.values = {
      requests: this.readUse('requests')!,
      ...this.readTokens(),
      ...this.readLifelines(),
      ...(this.at.extraPrepaidTokens < 0
        ? {}
        : { extraPrepaidTokens: this.readUse('extraPrepaidTokens')!.map(Math.round) }),
      ...(this.at.income < 0 ? {} : { incomeMicros: this.readIncomes() }),
    };
    this.checkTotals();
    this.checkRows();
  }

  /** Returns a row's group or cluster, or undefined if it names none. */
  labelOf(row: number, key: 'group' | 'cluster'): string | undefined {
    const cell = plainText(this.table.rows[row].cells[this.at[key]] ?? '');
    return isMissing(cell) ? undefined : cell;
  }

  errorAt(row: number, reason: string): DataError {
    return new DataError(this.table.rows[row].line, reason);
  }

  /** These notes are stored with the results, so they quote nothing from the file. */
  listNotes(name: string): string[] {
    const split = `${name}: prompts are assumed to be ${100 * CONTEXT_SHARE} % of the tokens, which affects only the load on the nodes`;
    return [
      ...footerNotes(this.table, name),
      ...countUnusedNotes(this.unusedColumns.length, name),
      ...(this.at.tokens < 0 ? [] : [split]),
    ];
  }

  /** Describes the columns for `watershed validate`. */
  describeColumns(): string[] {
    const { table, at, values, currency, unusedColumns } = this;
    const describe = (key: Key): string => {
      if (key === 'id') return 'checked for duplicates, and dropped';
      if (key === 'group' || key === 'cluster')
        return listed([...new Set(table.rows.flatMap((_, i) => this.labelOf(i, key) ?? []))]);
      if (key !== 'income') return new Range().add(this.readUse(key)!).describe();
      const known = values.incomeMicros!.filter((micros) => micros !== null);
      const range = new Range().add(known).describe((micros) => String(Math.round(micros / 1e4) / 100));
      return `${range} ${currency} a month, for ${known.length} members`;
    };
    return [
      `${table.rows.length} members`,
      ...(Object.keys(at) as Key[])
        .filter((key) => at[key] >= 0)
        .map((key) => `${key}: column ${quoted(table.columns[at[key]])}, ${describe(key)}`),
      ...describeUnused(unusedColumns),
    ];
  }

  private get unusedColumns(): string[] {
    return this.table.columns.filter((name, i) => name !== '' && !Object.values(this.at).includes(i));
  }

  /** Returns a column's name in lower case, and refuses one whose numbers are scaled. */
  private wordsOf(key: Key): string {
    const name = this.table.columns[this.at[key]];
    const words = name
      .normalize('NFKC')
      .replace(/(?<=[a-z])(?=[A-Z][a-z])|_/g, ' ')
      .toLowerCase();
    if (SCALED.test(words)) this.refuseColumn(key, 'has a scaled unit; write the plain numbers');
    return words;
  }

  private refuseColumn(key: Key, reason: string): never {
    const { headerLine, columns } = this.table;
    throw new DataError(headerLine, `the column ${quoted(columns[this.at[key]])} ${reason}`);
  }

  /** Counts and incomes do not have three decimals, so `1.200` is 1200 unless other cells show fractions. */
  private readNumbers(table: CsvTable, key: Key, max: number): number[] {
    const column = this.at[key];
    const hasFractions = table.rows.some(({ cells }) => FRACTION.test(cells[column]));
    return numberColumn(table, column, {
      ...numberOptions(this.written),
      whole: !hasFractions && this.written.decimal === undefined,
      optional: key === 'income',
      min: 0,
      max,
    });
  }

  private readUse(key: Key): number[] | undefined {
    if (this.at[key] < 0) return undefined;
    const words = this.wordsOf(key);
    if (PER_REQUEST.test(words)) this.refuseColumn(key, "is per request; give each member's total");
    if (this.written.period === undefined && (YEARLY.test(words) || OTHER_PERIOD.test(words)))
      this.refuseColumn(key, 'does not cover a month; add e.g. "period: 1d" or "period: 1y" to the scenario');
    return this.readNumbers(this.table, key, MAX_USE);
  }

  private readTokens(): Pick<MemberColumns, 'contextTokens' | 'generatedTokens'> {
    const sums = this.readUse('tokens');
    const contextTokens =
      sums?.map((sum) => Math.floor(CONTEXT_SHARE * sum)) ?? this.readUse('contextTokens');
    if (contextTokens === undefined) return {};
    const generatedTokens = sums?.map((sum, i) => sum - contextTokens[i]) ?? this.readUse('generatedTokens')!;
    return { contextTokens, generatedTokens };
  }

  private readLifelines(): Pick<MemberColumns, 'lifelineRequests' | 'lifelineTokens'> {
    const lifelineRequests = this.readUse('lifelineRequests');
    const lifelineTokens = this.readUse('lifelineTokens');
    if (lifelineTokens === undefined) return lifelineRequests === undefined ? {} : { lifelineRequests };
    if (lifelineRequests === undefined || Math.max(this.at.tokens, this.at.contextTokens) < 0)
      this.refuseColumn('lifelineTokens', 'needs the columns of all tokens and of lifeline requests');
    return { lifelineRequests, lifelineTokens };
  }

  private readIncomes(): (number | null)[] {
    const { table, currency, written } = this;
    const column = this.at.income;
    const words = this.wordsOf('income');
    if (written.incomePer === undefined && OTHER_PERIOD.test(words))
      this.refuseColumn('income', 'is neither monthly nor yearly; convert it');
    const isForeign = (mark: string | undefined): boolean =>
      mark !== undefined && mark !== currency && SIGNS[mark]?.test(currency) !== true;
    const foreign = `is not in ${currency}, like the tariffs; convert it`;
    if (isForeign(/\p{Sc}|(?<=[([](in )?)[A-Z]{3}\b/u.exec(table.columns[column])?.[0]))
      this.refuseColumn('income', foreign);
    const rows = table.rows.map(({ line, cells }) => {
      if (isForeign(CURRENCY_MARK.exec(cells[column])?.[0].trim()))
        throw new DataError(line, `the income ${quoted(cells[column])} ${foreign}`);
      return { line, cells: cells.with(column, cells[column].replace(CURRENCY_MARK, '')) };
    });
    // The decimal mark is inferred from `batches`, which must not have the currency either.
    const batches: CsvTable[] = [];
    batches.push({ ...table, rows, batches });
    const months = (written.incomePer ?? (YEARLY.test(words) ? 'year' : 'month')) === 'year' ? 12 : 1;
    const incomes = this.readNumbers(batches[0], 'income', MAX_INCOME);
    // A spreadsheet's lookup returns 0 for an empty cell, and an income of 0 would make every answer worthless.
    if (incomes.includes(0))
      throw this.errorAt(
        incomes.indexOf(0),
        `the income is 0 in ${incomes.filter((one) => one === 0).length} of ${rows.length} rows; leave the cell empty if the income is unknown, or enter the amount that the member lives on`,
      );
    return incomes.map((income) => (Number.isNaN(income) ? null : Math.round((income * 1e6) / months)));
  }

  private checkIds(): void {
    if (this.at.id < 0) return;
    const lines = new Map<string, number>();
    for (const { line, cells } of this.table.rows) {
      const id = plainText(cells[this.at.id]);
      if (isMissing(id)) continue;
      const key = `${cells[this.at.cluster] ?? ''}\0${id}`;
      if (lines.has(key))
        throw new DataError(
          line,
          `the column ${quoted(this.table.columns[this.at.id])} has the same value as in line ${lines.get(key)}; give each member one row, or add "columns: { id: none }" to the scenario`,
        );
      lines.set(key, line);
    }
  }

  /** Refuses the rows of sums that the CSV reader has not recognised as a footer. */
  private checkTotals(): void {
    const { rows } = this.table;
    const { requests, contextTokens, generatedTokens } = this.values;
    const tokens = contextTokens?.map((one, i) => one + generatedTokens![i]) ?? requests;
    const labelled = rows.findIndex(({ cells }) => isTotal(cells.find((cell) => cell !== '')!));
    const findSum = (values: readonly number[]): number => {
      const half = values.reduce((sum, value) => sum + value, 0) / 2;
      return values.filter((value) => value > 0).length > 5 ? values.indexOf(half) : -1;
    };
    const sum = findSum(requests);
    const isAtEdge = sum === 0 || sum === rows.length - 1;
    const isSum = isAtEdge && findSum(tokens) === sum && !/\d/.test(rows[sum].cells[this.at.id] ?? '');
    if (labelled >= 0 || isSum)
      throw this.errorAt(labelled >= 0 ? labelled : sum, 'this row is a total of other rows; delete it');
  }

  private checkRows(): void {
    const { requests, contextTokens, generatedTokens, lifelineRequests, lifelineTokens } = this.values;
    requests.forEach((count, i) => {
      const free = lifelineRequests?.[i] ?? 0;
      if (free > count)
        throw this.errorAt(i, 'this row has more lifeline requests than requests; correct it');
      if (contextTokens === undefined) return;
      const tokens = contextTokens[i] + generatedTokens![i];
      if (count === 0 ? tokens > 0 : tokens > 0 && tokens < count)
        throw this.errorAt(
          i,
          `this row has ${tokens} tokens for ${count} requests; give each member's total tokens, not a mean`,
        );
      const freeTokens = lifelineTokens?.[i];
      if (freeTokens === undefined) return;
      if (freeTokens > tokens || (free === count && freeTokens < tokens) || (free === 0 && freeTokens > 0))
        throw this.errorAt(
          i,
          `${free} of ${count} requests cannot have ${freeTokens} of ${tokens} tokens; correct the lifeline columns`,
        );
    });
  }
}
