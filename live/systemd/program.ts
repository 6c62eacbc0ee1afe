/** Finds the Node.js binary and the package that a service runs, and copies those that it cannot read. */
import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { canRead } from './reach.ts';
import { run } from './system.ts';

const MODULES = 'node_modules';
/** The parts of the package that a node needs. A checkout may also hold its owner's keys. */
const PACKAGE_PARTS = ['package.json', 'cli/watershed.js', 'dist', 'scenarios', MODULES];

export interface Program {
  readonly node: string;
  readonly script: string;
}

interface Part {
  /** The folder that `names` are relative to. */
  readonly from: string;
  readonly names: readonly string[];
  /** The part's folder within the copy. */
  readonly to: string;
}

export interface ProgramPlan {
  readonly parts: readonly Part[];
  /** The program's paths, which are relative to the copy's folder if they are copied. */
  readonly program: Program;
}

export function planProgram(current: Program): ProgramPlan {
  const parts: Part[] = [];
  const place = (file: string, part: Part): string => {
    if (part.names.every((name) => canRead(join(part.from, name), 1))) return file;
    parts.push(part);
    return join(part.to, relative(part.from, file));
  };
  const binary = realpathSync(current.node);
  const script = realpathSync(current.script);
  return {
    program: {
      node: place(binary, { from: dirname(binary), names: [basename(binary)], to: 'bin' }),
      script: place(script, packageOf(script)),
    },
    parts,
  };
}

/** A global installation and a checkout contain their libraries. A local installation has them beside the package. */
function packageOf(script: string): Part {
  const root = dirname(dirname(script));
  const steps = root.split(sep);
  const outermost = steps.indexOf(MODULES);
  if (outermost < 0 || existsSync(join(root, MODULES, 'commander')))
    return { from: root, names: PACKAGE_PARTS, to: 'package' };
  return { from: steps.slice(0, outermost).join(sep) || sep, names: [MODULES], to: 'package' };
}

export function copyProgram({ parts }: ProgramPlan, folder: string): void {
  for (const { from, names, to } of parts) {
    const target = join(folder, to);
    mkdirSync(target, { recursive: true });
    run(['cp', '-R', '--parents', '--reflink=auto', '--', ...names, target], { cwd: from });
  }
  if (parts.length > 0) run(['chmod', '-R', 'a+rX,go-w', folder]);
}
