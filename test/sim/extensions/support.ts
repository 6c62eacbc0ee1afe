import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { loadExtensions } from '../../../sim/index.ts';

export const EXAMPLES = fileURLToPath(new URL('../../../examples/extensions/', import.meta.url));

/** The example town, shortened to 30 s of requests. */
export const TOWN = readFileSync(join(EXAMPLES, 'town.yaml'), 'utf8').replace('2min', '80s');

/** Call it inside `describe`. Each `write` fills a new folder, and returns the path of its first file. */
export function useFolders() {
  const folders: string[] = [];
  after(() => folders.forEach((folder) => rmSync(folder, { recursive: true })));
  const write = (files: Record<string, string>) => {
    const folder = mkdtempSync(join(tmpdir(), 'watershed-extension-'));
    folders.push(folder);
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    }
    return join(folder, Object.keys(files)[0]);
  };
  const define = (body: string) => loadExtensions(write({ 'mine.ts': `export default {\n${body}\n};` }));
  return { write, define };
}
