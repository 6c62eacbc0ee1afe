/** The flag --allow-outside-data, which lets a scenario read data files from outside its own folder. */
import type { Command } from 'commander';

/** The commands that resolve scenario files. */
const COMMANDS = [
  'run',
  'validate',
  'resolve',
  'tables',
  'topology',
  'zoom',
  'compare',
  'sweep',
  'fuzz',
  'shrink',
  'check',
  'conform',
  'live',
];

let isAllowed = false;

export function addOutsideDataOption(program: Command): void {
  for (const command of program.commands.filter((one) => COMMANDS.includes(one.name())))
    command
      .option('--allow-outside-data', 'let the scenario read data files outside its own folder')
      .hook('preAction', () => {
        isAllowed = command.opts<{ allowOutsideData?: true }>().allowOutsideData === true;
      });
}

export function allowsOutsideData(): boolean {
  return isAllowed;
}

/** Returns the flag with a leading space if this command has it, for commands that we print. */
export function outsideDataFlag(): string {
  return isAllowed ? ' --allow-outside-data' : '';
}
