import { setEnvironmentData } from 'node:worker_threads';

export const mochaHooks = {
  // Worker threads inherit every loaded extension. One that a test compiled against the sources cannot load in a later
  // test's threads, which run the build.
  afterEach: (): void => setEnvironmentData('watershed.extensions', []),
};
