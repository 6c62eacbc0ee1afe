/** Entry point: parses the command line and runs the command. */
import './engine-flags.ts';
import { CommanderError } from 'commander';
import { guardConsole } from './terminal/lines.ts';
import { program } from './main.ts';
import { USAGE, EXIT_INTERNAL_ERROR } from './terminal/usage.ts';

/** Commands that run until they are stopped. */
const SERVERS = ['live', 'view', 'worker'];

guardConsole();
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // The terminal or the log collector has closed, and the process continues without output.
  if (error.code === 'EIO' || error.code === 'ECONNRESET') return;
  if (error.code !== 'EPIPE') throw error;
  // A reader such as `head` closed the pipe. Servers exit, but other commands finish to set their exit code.
  if (SERVERS.includes(program.args[0])) process.exit(0);
});

try {
  await program.parseAsync();
} catch (error) {
  if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? 0 : USAGE;
  else {
    console.error(error);
    process.exit(EXIT_INTERNAL_ERROR);
  }
}
