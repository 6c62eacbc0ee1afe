/** Does what the command line says. */
import './engine-flags.ts';
import { CommanderError } from 'commander';
import { complain, guardConsole } from './terminal/lines.ts';
import { program } from './main.ts';
import { isOutside, USAGE } from './terminal/usage.ts';

/** They do not end by themselves. */
const SERVERS = ['live', 'view', 'worker'];

guardConsole();
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // Whoever runs on without a terminal has nobody to tell.
  if (error.code === 'EIO') return;
  if (error.code !== 'EPIPE') throw error;
  // A reader that has seen enough, as `head`, closes the pipe. That is no failure, nor may it hide one: the verdict is still to come.
  if (SERVERS.includes(program.args[0])) process.exit(0);
});

try {
  await program.parseAsync();
} catch (error) {
  if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : USAGE;
  else if (isOutside(error)) {
    complain(error.message);
    process.exitCode = USAGE;
  } else throw error;
}
