/**
 * `npm run test:mutants [-- ID…]`: puts realistic bugs into the core, one at a time, and tells which of them fuzzing finds within 300 seeds or
 * 90 seconds: those that are named, or else those of bugs/blind.md. A failure that the core shows at the same seed without the bug counts for nothing.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { PatchError } from '../teeth/patch.ts';
import { hunt, mutate } from './hunt.ts';
import { parseMutants, readMutants, type Mutant } from './mutants.ts';
import { describeHunts, type Result } from './page.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const SEEDS = 300;
const LIMIT_MS = 90_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** Another checkout, built, whose core is changed and whose `fuzz` is run. */
    tree: { type: 'string' },
    /** Another page of bugs, as one that fits the core of that checkout. */
    page: { type: 'string', default: join(ROOT, 'test/mutants/bugs/blind.md') },
    /** Where the table of what was found is written. */
    write: { type: 'string' },
  },
});
const tree = values.tree ?? ROOT;
const mutants =
  positionals.length === 0
    ? parseMutants(readFileSync(values.page, 'utf8'))
    : readMutants().filter(({ id }) => positionals.includes(id));
if (mutants.length === 0) {
  console.error(
    'There are no such bugs: write some into a page in test/mutants/bugs/, as test/mutants/mutants.ts reads them.',
  );
  process.exit(64);
}
const scratch = mkdtempSync(join(tmpdir(), 'watershed-mutants-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));

const results: Result[] = [];
for (const mutant of mutants) results.push(await judge(mutant));
const found = results.filter(({ finding }) => finding !== null).length;
console.log(`${found} of ${results.length} bugs found`);
if (values.write !== undefined) writeFileSync(values.write, describeHunts(results));

async function judge(mutant: Mutant): Promise<Result> {
  const { id, name, scenario, patch } = mutant;
  const copy = join(scratch, id);
  try {
    mutate(tree, copy, patch);
  } catch (error) {
    if (!(error instanceof PatchError)) throw error;
    console.log(`${id}  ${name}\n     not run: ${error.message}`);
    return { mutant, seeds: 0, finding: null };
  }
  const { seeds, seconds, finding } = await hunt(tree, copy, scenario, SEEDS, LIMIT_MS);
  rmSync(copy, { recursive: true });
  const how = finding === null ? 'not found' : `seed ${finding.seed}: ${finding.failure}`;
  console.log(`${id}  ${name}\n     ${how.slice(0, 200)}  (${seeds} seeds, ${seconds.toFixed(0)} s)`);
  return { mutant, seeds, finding };
}
