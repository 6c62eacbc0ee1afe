/**
 * Loaded into each node with `--import`, to record its calls of `fsyncSync`. native-syncs.c records those of LMDB.
 * A node that synced in another way would lose that data in a power cut, so an omission here cannot hide a loss.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { SyncedState } from './synced-state.ts';

const state = new SyncedState(process.env['CRASHES_STORE']!);
const isIneffective = process.env['CRASHES_CONTROL'] === 'true';
const trap = state.trapOf(process.pid);
const { fsyncSync } = fs;
let syncsSinceTrap = 0;

fs.fsyncSync = (descriptor: number): void => {
  if (fs.existsSync(trap) && ++syncsSinceTrap > Number(fs.readFileSync(trap, 'utf8')))
    process.kill(process.pid, 'SIGKILL');
  if (isIneffective) return;
  fsyncSync(descriptor);
  state.record(fs.readlinkSync(`/proc/self/fd/${descriptor}`));
};
syncBuiltinESMExports();
