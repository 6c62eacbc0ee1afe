/**
 * Loaded into each thread of a node with `--import`, to record its calls of `fsyncSync` and `FileHandle.sync`. native-syncs.c
 * records those of LMDB. A node that synced in another way would lose that data in a power cut, so an omission here
 * cannot hide a loss.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { SyncedState } from './synced-state.ts';

const state = new SyncedState(process.env['CRASHES_STORE']!);
const isIneffective = process.env['CRASHES_CONTROL'] === 'true';
const trap = state.trapOf(process.pid);
const { fsyncSync } = fs;
let syncsSinceTrap = 0;

/** Dies if the benchmark has set a trap for this sync. Returns the function that records the sync as finished. */
function startSync(descriptor: number): () => void {
  if (fs.existsSync(trap) && ++syncsSinceTrap > Number(fs.readFileSync(trap, 'utf8')))
    process.kill(process.pid, 'SIGKILL');
  return isIneffective ? () => {} : state.startSync(fs.readlinkSync(`/proc/self/fd/${descriptor}`));
}

fs.fsyncSync = (descriptor: number): void => {
  const finish = startSync(descriptor);
  fsyncSync(descriptor);
  finish();
};
syncBuiltinESMExports();

// Node does not export the class of file handles.
const handle = await fs.promises.open(process.execPath);
const prototype = Object.getPrototypeOf(handle) as fs.promises.FileHandle;
await handle.close();
const { sync } = prototype;
prototype.sync = async function (): Promise<void> {
  const finish = startSync(this.fd);
  await sync.call(this);
  finish();
};
