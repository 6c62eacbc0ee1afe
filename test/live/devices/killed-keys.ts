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

// A node runs these functions on its disk thread, whose file system calls this program could not replace.
const { eraseKeyFiles, keyFileName, storeKeyFile } = await import('../../../live/devices/key-files.ts');
const { createKey, idOfKey } = await import('../../../live/devices/encryption.ts');
const key = createKey();
const file = keyFileName(pod, idOfKey(key));
storeKeyFile(folder, file, key);
eraseKeyFiles(folder, [file]);
