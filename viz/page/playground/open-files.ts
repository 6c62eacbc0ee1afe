import { decodeText, SAVE_AS_UTF8 } from '../../../formats/text-encoding.ts';
import type { Draft } from './messages.ts';

/** The limits of the command line. */
const MAX_YAML_MIB = 1;
const MAX_DATA_MIB = 64;

export interface OpenedFiles {
  /** The file that holds a scenario, or null if the files are only include files and data files. */
  readonly scenario: { readonly name: string; readonly text: string } | null;
  readonly files: Draft['files'];
}

/** Reads the files that the user chose. Throws an Error that names the file and the cause. */
export async function openFiles(chosen: readonly File[]): Promise<OpenedFiles> {
  const files = new Map<string, string | Uint8Array>();
  for (const file of chosen) {
    const { name, size } = file;
    const isYaml = /\.ya?ml$/i.test(name);
    const limit = isYaml ? MAX_YAML_MIB : MAX_DATA_MIB;
    if (size > limit << 20) throw new Error(`${name} is larger than the limit of ${limit} MiB`);
    const bytes = new Uint8Array(await file.arrayBuffer());
    const decoded = isYaml ? decodeText(bytes) : null;
    if (decoded !== null && 'error' in decoded) throw new Error(`${name}: ${decoded.error}; ${SAVE_AS_UTF8}`);
    files.set(name, decoded?.text ?? bytes);
  }
  const texts = [...files].flatMap(([name, text]) => (typeof text === 'string' ? [{ name, text }] : []));
  const scenarios = texts.filter(({ text }) => isScenario(text));
  if (scenarios.length > 1)
    throw new Error(
      `${scenarios.map(({ name }) => name).join(', ')} are all scenarios; choose only one of them`,
    );
  return { scenario: scenarios[0] ?? null, files: Object.fromEntries(files) };
}

/** Tells scenarios from include files, which have neither a name nor clusters. */
export function isScenario(text: string): boolean {
  return /^\s*(\{\s*)?["']?scenario["']?\s*:|^["']?clusters["']?\s*:/m.test(text);
}
