import type { Problems } from '../problems.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { SAVE_AS_UTF8 } from '../../../formats/text-encoding.ts';
import type { Texts } from '../../../formats/csv/csv.ts';
import { readTexts, readWhole, type DataContent } from './data-content.ts';
import { DataError } from '../../../formats/csv/data-error.ts';

/** Returns the content of a data file, given its name in the scenario. */
export type ReadData = (name: string) => Uint8Array | string;

/** A table's section, which has either `file` or `text`. */
interface Table {
  readonly file?: string | undefined;
  readonly text?: string | undefined;
}

/** Gives the resolvers access to data files, and turns the errors in those files into problems of the scenario. */
export class DataFiles {
  source: (name: string) => DataContent = () => {
    throw new DataError(0, 'data files cannot be read here');
  };
  /** Receives a description of each column that is read from a table. */
  onColumns: (name: string, columns: readonly string[]) => void = () => {};
  /** The names under `series`, which other sections may refer to. */
  seriesNames: ReadonlySet<string> = new Set();
  private readonly problems: Problems;

  constructor(problems: Problems) {
    this.problems = problems;
  }

  /** Parses the file that the value at `place` names. Records a problem and returns null if that fails. */
  read<T>(place: SourcePath, name: string, parse: (content: Uint8Array | string) => T): T | null {
    return this.report(place, name, () => parse(readWhole(this.source(name))));
  }

  /** Like `read`, for a table's section that has either `file` or `text`. `parse` also gets a name to use in notes. */
  readEither<T>(place: SourcePath, table: Table, parse: (content: Texts, name: string) => T): T | null {
    return this.readTable(place, table, parse, (note) => note);
  }

  /** Like `readEither`, but the note on the encoding quotes no word of the file, because it could be a member's name. */
  readPersonal<T>(place: SourcePath, table: Table, parse: (content: Texts, name: string) => T): T | null {
    const note = `${table.file}: this file is not UTF-8, so it is read as Windows-1252; if accents look wrong, ${SAVE_AS_UTF8}`;
    return this.readTable(place, table, parse, () => note);
  }

  private readTable<T>(
    place: SourcePath,
    { file, text }: Table,
    parse: (content: Texts, name: string) => T,
    reword: (encodingNote: string) => string,
  ): T | null {
    if ((file === undefined) === (text === undefined)) {
      this.problems.add(
        place,
        file === undefined ? 'file is missing' : 'both file and text are given',
        'either "file" or "text"',
      );
      return null;
    }
    const { notes } = this.problems;
    // A file can be read several times.
    const addNote = (note: string): void => void (notes.includes(note) || notes.push(note));
    const name = file ?? [...place.path, 'text'].join('.');
    return this.report(place.at(file === undefined ? 'text' : 'file'), name, () => {
      const content = text ?? this.source(name);
      return parse(() => readTexts(content, name, (note) => addNote(reword(note))), name);
    });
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
