import type { Problems } from '../problems.ts';
import type { SourcePath } from '../source.ts';
import { decodeWindows1252, SAVE_AS_UTF8 } from '../text-encoding.ts';
import { DataError, quoted } from './data-error.ts';

/** Returns the content of a data file, given its name in the scenario. */
export type ReadData = (name: string) => Uint8Array | string;

/** Gives the resolvers access to data files, and turns the errors in those files into problems of the scenario. */
export class DataFiles {
  source: ReadData = () => {
    throw new DataError(0, 'data files cannot be read here');
  };
  private readonly problems: Problems;

  constructor(problems: Problems) {
    this.problems = problems;
  }

  /** Parses the file that the value at `place` names. Records a problem and returns null if that fails. */
  read<T>(place: SourcePath, name: string, parse: (content: Uint8Array | string) => T): T | null {
    return this.report(place, name, () => parse(this.source(name)));
  }

  /** Like `read`, for a CSV section that has either `file` or `text`. `parse` also gets a name to use in notes. */
  readEither<T>(
    place: SourcePath,
    { file, text }: { readonly file?: string | undefined; readonly text?: string | undefined },
    parse: (content: Uint8Array | string, name: string) => T,
  ): T | null {
    if ((file === undefined) === (text === undefined)) {
      this.problems.add(
        place,
        file === undefined ? 'file is missing' : 'both file and text are given',
        'either "file" or "text"',
      );
      return null;
    }
    if (file !== undefined)
      return this.read(place.at('file'), file, (content) => parse(this.decodeLegacy(content, file), file));
    const name = [...place.path, 'text'].join('.');
    return this.report(place.at('text'), name, () => parse(text!, name));
  }

  /** Decodes a file that Excel has saved in Windows-1252, and notes the guess. Other content is returned unchanged. */
  private decodeLegacy(content: Uint8Array | string, name: string): Uint8Array | string {
    const text = typeof content === 'string' ? null : decodeWindows1252(content);
    if (text === null) return content;
    const at = text.search(/\P{ASCII}/u);
    const from = Math.max(0, at - 20);
    const sample =
      text
        .slice(from, at)
        .split(/[\s,;|"]/)
        .at(-1)! + text.slice(at, at + 20).split(/[\t\r\n ,;|"]/)[0];
    this.problems.notes.push(
      `${name}: this file is not UTF-8, so it is read as Windows-1252; if ${quoted(sample)} looks wrong, ${SAVE_AS_UTF8}`,
    );
    return text;
  }

  private report<T>(place: SourcePath, name: string, read: () => T): T | null {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      this.problems.add(place, `${name}${error.line === 0 ? ':' : ','} ${error.message}`, '');
      return null;
    }
  }
}
