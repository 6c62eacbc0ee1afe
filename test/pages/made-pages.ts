/** Pages with parts that are made from the source. Started as a program, it writes them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { format, resolveConfig } from 'prettier';
import { KINDS } from '../../core/node/protocol.ts';
import { METRICS } from '../../sim/record/files.ts';
import { TABLES } from '../../sim/tables/all.ts';
import { readFields, type Declared } from './declared-fields.ts';

const ROOT = new URL('../../', import.meta.url);
const pathOf = (file: string): string => fileURLToPath(new URL(file, ROOT));

export const RUN_FILES_PAGE = pathOf('docs/reference/run-files.md');
export const MADE_PAGES: readonly string[] = [RUN_FILES_PAGE, pathOf('docs/reference/messages.md')];

/** `<!-- fields: NAME -->`, and what was made of it, up to `<!-- end -->`. */
const MADE = /(<!-- (fields|top|columns|messages|play): (\S+) -->\n)[^]*?(<!-- end -->)/g;

const MAKERS: Readonly<Record<string, (name: string) => string>> = {
  fields: (name) => tellTypes(readFields(name, false)),
  top: (name) => tellTypes(readFields(name, true)),
  columns: tellColumns,
  messages: tellMessages,
  play: (name) => `\`\`\`\n${readFileSync(pathOf(`test/plays/${name}.txt`), 'utf8')}\`\`\`\n`,
};

/** The text of a page with these parts made anew. */
export async function fillPage(text: string): Promise<string> {
  const filled = text.replace(
    MADE,
    (_, begin: string, sort: string, name: string, end: string) => `${begin}\n${MAKERS[sort]!(name)}\n${end}`,
  );
  return format(filled, { ...(await resolveConfig(RUN_FILES_PAGE)), parser: 'markdown' });
}

/** The messages of a type, by number. What may be absent has a question mark. */
function tellMessages(type: string): string {
  const rows = KINDS.flatMap((entry) => {
    if (entry === undefined || !entry.name.startsWith(`${type}/`)) return [];
    const { kind, name, direction, body, section } = entry;
    const fields =
      body.tag === 'record'
        ? body.names.map((field, i) => `\`${field}${body.shapes[i]!.tag === 'optional' ? '?' : ''}\``)
        : [];
    return [[`\`${name.slice(type.length + 1)}\``, String(kind), direction, fields.join(', '), section]];
  });
  return tableOf(['Message', 'Kind', 'From and to', 'Body', 'Rule'], rows);
}

function tellTypes([first, ...others]: readonly Declared[]): string {
  const table = ({ fields }: Declared): string =>
    tableOf(
      ['Field', 'Type or unit', 'Meaning'],
      fields.map(({ name, type, meaning }) => [`\`${name}\``, type, meaning]),
    );
  return [table(first!), ...others.map((one) => `**${one.name}** ${one.about}\n\n${table(one)}`)].join('\n');
}

function tellColumns(name: string): string {
  if (name === 'metrics.csv')
    return tableOf(
      ['Column', 'Meaning'],
      METRICS.map((column) => [`\`${column.name}\``, column.meaning]),
    );
  return TABLES.map((table) => {
    // The first, `run`, is the same everywhere.
    const rows = table.columns.slice(1).map(([, column, type, unit, meaning, empty]) => {
      const sense = empty === '' ? `${meaning}` : `${meaning}; empty: ${empty}`;
      return [`\`${column}\``, `${unit === '' ? type : unit}`, sense];
    });
    return `**${table.name}.csv** Each row: ${table.row}.\n\n${tableOf(['Column', 'Type or unit', 'Meaning'], rows)}`;
  }).join('\n');
}

function tableOf(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [header, header.map(() => '---'), ...rows];
  return lines
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`)
    .join('');
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  for (const page of MADE_PAGES) writeFileSync(page, await fillPage(readFileSync(page, 'utf8')));
