import { problemOfFile } from '../../../formats/source.ts';
import { decodeText } from '../../../formats/text-encoding.ts';
import { DataError } from '../../../formats/csv/data-error.ts';
import type { ScenarioFiles } from '../../../sim/scenario/resolve-text.ts';
import type { Draft } from './messages.ts';

const OPEN_IT = 'choose "Open files" and select it together with the scenario';

/** Lets the scenario resolver read a draft's files from memory. */
export function filesOf({ files }: Draft): ScenarioFiles {
  // A browser does not reveal the folders of opened files, so a path also matches by its last part.
  const find = (name: string): string => (Object.hasOwn(files, name) ? name : name.replace(/^.*[/\\]/, ''));
  const read = (name: string): string | Uint8Array | null =>
    Object.hasOwn(files, name) ? files[name] : null;
  return {
    find: (_main, name) => find(name),
    isSame: (one, other) => one === other,
    readText: (path) => {
      const content = read(path);
      if (content === null)
        return { problem: problemOfFile(path, 'the playground does not have this file', '') };
      const decoded = typeof content === 'string' ? { text: content } : decodeText(content);
      return 'text' in decoded ? decoded : { problem: problemOfFile(path, decoded.error, '') };
    },
    alternatives: () => ({
      expected: `a built-in file. To use your own, ${OPEN_IT}`,
      names: Object.keys(files).filter((name) => /\.ya?ml$/.test(name)),
    }),
    readData: (_main, name) => {
      const content = read(find(name));
      if (content === null) throw new DataError(0, `the playground does not have this data file; ${OPEN_IT}`);
      return content;
    },
  };
}
