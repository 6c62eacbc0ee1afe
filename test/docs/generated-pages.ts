/** Fills in the generated sections of the reference pages. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { formatAs } from './format.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { Lineage } from '../../sim/checks/lineage.ts';
import { ASSERTED_INVARIANTS } from '../../core/kernel/check.ts';
import { createInvariants } from '../../sim/invariants/all.ts';
import { METRICS } from '../../sim/record/files.ts';
import { TABLES } from '../../sim/tables/all.ts';
import { describeApi } from './api-reference.ts';
import { explain, countArgs, WORDINGS, type ReasonCode } from '../../core/wording/reason.ts';
import { readFields, type DeclaredInterface } from './declared-fields.ts';
import { asSentence, tableOf } from './markdown.ts';
import { describeParameters } from './parameter-reference.ts';
import { describeRoutes } from './route-reference.ts';

const ROOT = new URL('../../', import.meta.url);
const pathOf = (file: string): string => fileURLToPath(new URL(file, ROOT));

export const RUN_FILES_PAGE = pathOf('docs/reference/run-files.md');
export const GENERATED_PAGES: readonly string[] = [
  RUN_FILES_PAGE,
  pathOf('docs/reference/messages.md'),
  pathOf('docs/reference/invariants.md'),
  pathOf('docs/reference/reasons.md'),
  pathOf('docs/reference/http-routes.md'),
  pathOf('docs/reference/parameters.md'),
  pathOf('docs/internals/requests.md'),
];

/** Generating this page needs the type checker, so only a long test checks it. */
export const API_PAGE = pathOf('docs/reference/api.md');

/** Matches a generated section, from a marker such as `<!-- fields: NAME -->` to `<!-- end -->`. */
const MADE =
  /(<!-- (api|fields|top|columns|messages|invariants|assertions|play|reasons|routes|parameters): (\S+) -->\n)[^]*?(<!-- end -->)/g;

const MAKERS: Readonly<Record<string, (name: string) => string>> = {
  api: describeApi,
  fields: (name) => describeTypes(readFields(name, false)),
  top: (name) => describeTypes(readFields(name, true)),
  columns: describeColumns,
  messages: describeMessages,
  invariants: listInvariants,
  assertions: () =>
    tableOf(
      ['Name', 'Statement'],
      Object.entries(ASSERTED_INVARIANTS).map(([name, statement]) => [`\`${name}\``, asSentence(statement)]),
    ),
  reasons: listReasons,
  routes: describeRoutes,
  parameters: describeParameters,
  play: (name) => `\`\`\`\n${readFileSync(pathOf(`test/golden/${name}.txt`), 'utf8')}\`\`\`\n`,
};

/** Returns the page with its generated sections rebuilt. */
export async function fillPage(text: string): Promise<string> {
  const filled = text.replace(
    MADE,
    (_, begin: string, sort: string, name: string, end: string) => `${begin}\n${MAKERS[sort]!(name)}\n${end}`,
  );
  return formatAs('page.md', filled);
}

/** Lists the messages of one type by number. A question mark denotes an optional field. */
function describeMessages(type: string): string {
  const rows = KINDS.flatMap((entry) => {
    if (entry === undefined || !entry.name.startsWith(`${type}/`)) return [];
    const { kind, name, direction, body, section, sentBy = '', tester } = entry;
    const fields =
      body.tag === 'record'
        ? body.names.map((field, i) => `\`${field}${body.shapes[i]!.tag === 'optional' ? '?' : ''}\``)
        : [];
    const senders = tester === undefined ? sentBy : `${sentBy}, testers`;
    return [
      [`\`${name.slice(type.length + 1)}\``, String(kind), direction, senders, fields.join(', '), section],
    ];
  });
  return tableOf(['Message', 'Kind', 'Direction', 'Senders', 'Body', 'Rule'], rows);
}

/** The invariants of one tier. The folder of an invariant's source file is its feature. */
function listInvariants(tier: string): string {
  const invariants = createInvariants(new Lineage(), true).filter((one) => one.tier === tier);
  const files = readdirSync(pathOf('sim/invariants'), { recursive: true, encoding: 'utf8' });
  const rows = files.sort().flatMap((file) => {
    const source = file.endsWith('.ts') ? readFileSync(pathOf(`sim/invariants/${file}`), 'utf8') : '';
    return invariants
      .filter(({ name }) => source.includes(`readonly name = '${name}'`))
      .map(({ name, promise, holds }) => [
        `[\`${name}\`](../../sim/invariants/${file})`,
        dirname(file),
        holds.when === 'within the model' ? `within the model (${holds.limits.join(', ')})` : holds.when,
        asSentence(promise),
      ]);
  });
  return tableOf(['Name', 'Feature', 'Holds', 'Statement'], rows);
}

function listReasons(): string {
  const rows = Object.entries(WORDINGS).map(([code, wording]) => {
    const args = Array.from({ length: countArgs(code as ReasonCode) }, (_, i) => `{${i}}`);
    const english = typeof wording === 'string' ? wording : explain({ code: code as ReasonCode, args });
    return [`\`${code}\``, FORMATTED[code as ReasonCode] ?? english];
  });
  return tableOf(['Code', 'Wording'], rows);
}

/** Describes the reasons whose wording computes with its arguments, so that placeholders cannot stand for them. */
const FORMATTED: Partial<Record<ReasonCode, string>> = {
  'observed-too-briefly': 'observed for {0} µs of the required {1} µs',
  'uptime-too-low': 'its uptime is {0} ppm, and {1} ppm is required',
  'trust-grounds': '{0}; {1}; …',
  amount: '{0} millionths of {1} {2}',
  seconds: '{0} µs',
  percent: '{0} ppm',
};

function describeTypes([first, ...others]: readonly DeclaredInterface[]): string {
  const table = ({ fields }: DeclaredInterface): string =>
    tableOf(
      ['Field', 'Type or unit', 'Meaning'],
      fields.map(({ name, type, meaning }) => [`\`${name}\``, type, meaning]),
    );
  return [table(first!), ...others.map((one) => `**${one.name}** ${one.about}\n\n${table(one)}`)].join('\n');
}

function describeColumns(name: string): string {
  if (name === 'metrics.csv')
    return tableOf(
      ['Column', 'Meaning'],
      METRICS.map((column) => [`\`${column.name}\``, column.meaning]),
    );
  return TABLES.map((table) => {
    // Skip `run`, which is the first column of every table.
    const rows = table.columns.slice(1).map(({ name: column, type, unit, meaning, empty }) => {
      const sense = empty === '' ? meaning : `${meaning}; empty: ${empty}`;
      return [`\`${column}\``, unit === '' ? type : unit, sense];
    });
    return `**${table.name}.csv** Each row: ${table.row}.\n\n${tableOf(['Column', 'Type or unit', 'Meaning'], rows)}`;
  }).join('\n');
}
