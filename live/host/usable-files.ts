import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { KEY_FILE, readIdentity } from '../base/identity.ts';
import { readSettings, SETTINGS_FILE } from '../folder/settings.ts';

/** Returns false if the node with this id could not start with one of the small files in its folder. */
export function isUsableFile(folder: string, id: string, name: string): boolean {
  try {
    if (name === KEY_FILE) return readIdentity(folder).id === id;
    const text = readFileSync(join(folder, name), 'utf8');
    if (name.endsWith('cert.pem')) return new X509Certificate(text).raw.length > 0;
    if (name === SETTINGS_FILE) readSettings(folder);
    else if (name.endsWith('key.pem')) createPrivateKey(text);
    else JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
