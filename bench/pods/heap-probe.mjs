// Preloaded into a node. On SIGUSR2, it prints the heap in use and the longest pause of the event loop since the last signal.
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');
const delays = monitorEventLoopDelay({ resolution: 100 });
delays.enable();

process.on('SIGUSR2', () => {
  const pauseMs = Math.max(0, Math.round(delays.max / 1e6 - 100));
  collectGarbage();
  console.log(`probe ${Math.round(process.memoryUsage().heapUsed / 1e6)} ${pauseMs}`);
  delays.reset();
});
