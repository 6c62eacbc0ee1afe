import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/repository.ts';

const SOURCE_FOLDERS = ['core', 'formats', 'library', 'migrations', 'sim', 'live', 'viz', 'cli'];

/** The entries at the top level of the repository, apart from dot-files. */
export const TOP_LEVEL = [
  ...SOURCE_FOLDERS,
  'bench',
  'deploy',
  'docs',
  'examples',
  'scenarios',
  'test',
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'LICENSE',
  'README.md',
  'SECURITY.md',
  'eslint.config.js',
  'index.ts',
  'knip.json',
  'package-lock.json',
  'package.json',
  'tsconfig.build.json',
  'tsconfig.json',
];

/** Generated folders, which .gitignore must list. */
export const GENERATED = ['node_modules', 'dist', 'runs'];

function listFilesAt(root: string, path: string): string[] {
  const stats = statSync(join(root, path), { throwIfNoEntry: false });
  if (stats === undefined) return [];
  if (!stats.isDirectory()) return [path];
  return readdirSync(join(root, path))
    .filter((name) => !GENERATED.includes(name))
    .flatMap((name) => listFilesAt(root, `${path}/${name}`));
}

/** Returns the files that git tracks. In a copy without git, returns the files in `TOP_LEVEL` instead. */
export function listTrackedFiles(root = ROOT): string[] {
  const { status, stdout } = spawnSync('git', ['ls-files', '-z'], {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  if (status !== 0 || stdout === '') return TOP_LEVEL.flatMap((entry) => listFilesAt(root, entry));
  return stdout.split('\0').filter((path) => path !== '' && existsSync(join(root, path)));
}

export const isCode = (path: string): boolean => /\.(ts|js|mjs)$/.test(path);
export const isSource = (path: string): boolean => SOURCE_FOLDERS.includes(path.split('/')[0]);
