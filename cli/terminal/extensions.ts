/** The extensions that this command line names with --extension. Nothing else in the CLI loads one. */
import type { Command } from 'commander';
import type { ExtensionId } from '../../sim/extensions/definition.ts';
import { repeatable } from './command.ts';
import { quoteForShell } from './lines.ts';

/** The commands that resolve or simulate scenarios. `view` simulates the runs of a study on demand. */
const COMMANDS = [
  'run',
  'validate',
  'resolve',
  'tables',
  'topology',
  'zoom',
  'compare',
  'sweep',
  'worker',
  'fuzz',
  'shrink',
  'check',
  'view',
];

let named: { readonly paths: readonly string[]; readonly ids: readonly ExtensionId[] } = {
  paths: [],
  ids: [],
};

export function addExtensionOption(program: Command): void {
  for (const command of program.commands.filter((one) => COMMANDS.includes(one.name())))
    command
      .option(
        '--extension <file>',
        'load your own rules, metrics or invariants from this TypeScript or JavaScript file (repeatable)',
        repeatable,
      )
      .hook('preAction', () => {
        const { extension } = command.opts<{ extension?: string[] }>();
        // Without the flag there is no promise, so that `parse` runs the action at once.
        return extension === undefined ? undefined : loadCliExtensions(extension);
      });
}

async function loadCliExtensions(paths: readonly string[]): Promise<void> {
  const { loadExtensions } = await import('../../sim/run/extensions/load.ts');
  named = { paths, ids: await loadExtensions(paths) };
}

export function cliExtensions(): readonly ExtensionId[] {
  return named.ids;
}

/** Returns the flags that repeat this command's extensions, each with a leading space, for commands that we print. */
export function extensionFlags(): string {
  return named.paths.map((path) => ` --extension ${quoteForShell(path)}`).join('');
}
