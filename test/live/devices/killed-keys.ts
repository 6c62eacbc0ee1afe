import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/**
 * Writes and destroys a key, and kills itself at the given file system call. Arguments: folder, pod, call.
 */
const [folder, pod, call] = process.argv.slice(2);

const kill = (): never => {
  process.kill(process.pid, 'SIGKILL');
  for (;;);
};
Object.assign(fs, { [call]: kill });
syncBuiltinESMExports();

const { KeyFiles } = await import('../../../live/devices/key-files.ts');
const { createKey } = await import('../../../live/devices/encryption.ts');
const files = new KeyFiles(folder);
files.add(pod, createKey());
files.destroy(pod);
