/** Detects that another release has replaced the package from which this process runs. */
import { readFileSync } from 'node:fs';

const MANIFEST = new URL(
  import.meta.url.endsWith('.ts') ? '../../package.json' : '../../../package.json',
  import.meta.url,
);
const OWN_VERSION = readVersion();

/** Returns null if the package is missing or half written, as it is during an installation. */
function readVersion(): string | null {
  try {
    return (JSON.parse(readFileSync(MANIFEST, 'utf8')) as { version?: string }).version ?? null;
  } catch {
    return null;
  }
}

/** Returns the cause and the remedy if the package's files are no longer this process's own, or else null. */
export function describeReplacement(): string | null {
  if (readVersion() === OWN_VERSION) return null;
  return `this node runs Watershed ${OWN_VERSION}, whose package has been replaced; restart the node`;
}
