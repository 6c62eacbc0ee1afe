const MAX_CHANGED_LINES = 10;
/** The folders that enforce rules. Pod export runs in the client, outside the core. */
const BREAKABLE = ['core/', 'live/'];

/** A small patch of one file. Its lines are matched by content, not by line number. */
export interface Mutation {
  readonly file: string;
  /** The lines before and after the change, including context. */
  readonly before: readonly string[];
  readonly after: readonly string[];
  /** Index of the first changed line in `after`. */
  readonly firstChanged: number;
  readonly changedLines: number;
  /** Line number of the patch in its page. */
  readonly line: number;
}

/** A syntax error in a page of rules or bugs. */
export class PageError extends Error {
  override readonly name = 'PageError';

  constructor(line: number, message: string) {
    super(`line ${line}: ${message}`);
  }
}

/** A mutation does not apply to the current source. */
export class PatchError extends Error {
  override readonly name = 'PatchError';
}

/** A mutated file, with the offset of its first changed line. */
export interface Mutated {
  readonly source: string;
  readonly position: number;
}

const isCode = (line: string): boolean => !/^\s*($|\/\/|\/\*\*|\*( |\/|$))/.test(line);

/**
 * Applies a mutation at the one place in `source` that matches it.
 * Comments and blank lines are ignored on both sides, so that editing them does not invalidate a mutation.
 */
export function applyMutation(source: string, mutation: Mutation): Mutated {
  const lines = source.split('\n');
  const code = [...lines.keys()].filter((i) => isCode(lines[i]));
  const before = mutation.before.filter(isCode);
  const places = [...code.keys()].filter((i) => before.every((line, j) => lines[code[i + j]] === line));
  if (places.length === 0)
    throw new PatchError(`${mutation.file} does not contain these lines; update the patch`);
  if (places.length > 1)
    throw new PatchError(`${mutation.file} matches in ${places.length} places; add lines of context`);
  const first = code[places[0]];
  const last = code[places[0] + before.length - 1];
  lines.splice(first, last - first + 1, ...mutation.after.filter(isCode));
  const changed = first + mutation.after.slice(0, mutation.firstChanged).filter(isCode).length;
  const start = lines.slice(0, changed).reduce((sum, line) => sum + line.length + 1, 0);
  const indent = /^\s*/.exec(lines[changed] ?? '')![0].length;
  return { source: lines.join('\n'), position: start + indent };
}

/** Parses the contents of a `diff` block that starts at `line`. */
export function parseMutation(lines: readonly string[], line: number): Mutation {
  const [, file] = /^--- (\S+)$/.exec(lines[0] ?? '') ?? [];
  if (file === undefined) throw new PageError(line, 'a mutation starts with `--- ` and the file to change');
  if (!BREAKABLE.some((folder) => file.startsWith(folder)))
    throw new PageError(line, `a mutation changes ${BREAKABLE.join(' or ')}, not ${file}`);
  const body = lines.slice(1).filter((text) => !/^(\+\+\+ |@@)/.test(text));
  const before: string[] = [];
  const after: string[] = [];
  let firstChanged = -1;
  let changedLines = 0;
  body.forEach((text, i) => {
    const sign = text === '' ? ' ' : text[0];
    if (sign !== ' ' && sign !== '+' && sign !== '-')
      throw new PageError(line + 1 + i, 'a line of a mutation starts with a space, `-` or `+`');
    if (sign !== ' ') {
      changedLines++;
      if (firstChanged < 0) firstChanged = after.length;
    }
    if (sign !== '+') before.push(text.slice(1));
    if (sign !== '-') after.push(text.slice(1));
  });
  if (changedLines === 0) throw new PageError(line, 'a mutation changes at least one line');
  if (changedLines > MAX_CHANGED_LINES)
    throw new PageError(line, `a mutation changes at most ${MAX_CHANGED_LINES} lines, not ${changedLines}`);
  if (before.length === 0) throw new PageError(line, 'a mutation needs a context line or a removed line');
  return { file, before, after, firstChanged, changedLines, line };
}
