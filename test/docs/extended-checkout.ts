import { expect } from 'chai';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readSource, ROOT } from '../support/repository.ts';

/** The parts of the checkout that the examples need. */
const FOLDERS = [
  'cli',
  'core',
  'examples',
  'formats',
  'library',
  'migrations',
  'scenarios',
  'sim',
  'live',
  'viz',
  'test',
];
const FILES = ['index.ts', 'package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json'];

/** Copies the checkout, and applies the code of docs/internals/extending.md, or of one of its sections. */
export function extendCheckout(heading?: string): { copy: string; written: string[] } {
  const copy = mkdtempSync(join(tmpdir(), 'watershed-extend-'));
  for (const path of [...FOLDERS, ...FILES]) cpSync(join(ROOT, path), join(copy, path), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));

  const page = readSource('docs/internals/extending.md');
  const section = heading === undefined ? page : page.split(/^#+ /m).find((one) => one.startsWith(heading))!;
  const written: string[] = [];
  for (const [, language, text] of section.matchAll(/^```(ts|diff)\n([^]*?)^```$/gm)) {
    if (language === 'ts') {
      const [first, ...lines] = text!.split('\n');
      const path = first!.replace('// ', '');
      mkdirSync(dirname(join(copy, path)), { recursive: true });
      writeFileSync(join(copy, path), lines.join('\n'));
      written.push(path);
    } else {
      const [file, ...lines] = text!.trimEnd().split('\n');
      const side = (other: string): string =>
        lines
          .filter((line) => !line.startsWith(other))
          .map((line) => `${line.slice(1)}\n`)
          .join('');
      const path = join(copy, file!.replace('--- ', ''));
      const source = readFileSync(path, 'utf8');
      expect(source.split(side('+')), `the diff must match ${path} exactly once`).to.have.length(2);
      writeFileSync(
        path,
        source.replace(side('+'), () => side('-')),
      );
    }
  }
  return { copy, written };
}
