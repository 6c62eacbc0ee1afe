import { isatty } from 'node:tty';
import { setEnvironmentData } from 'node:worker_threads';

// A command that runs in this process must not wait for an answer from the developer's terminal.
if (isatty(0)) process.stdin.isTTY = false;

export const mochaHooks = {
  // Worker threads inherit every loaded extension. One that a test compiled against the sources cannot load in a later
  // test's threads, which run the build.
  afterEach: (): void => setEnvironmentData('watershed.extensions', []),
};
