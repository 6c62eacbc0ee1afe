/** `npm run generate [PART...]` rewrites the files that are derived from the source. Tests fail while one is outdated. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { jsonSchemaText, SCHEMA_FILES } from '../../sim/scenario/json-schema.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { faultyScenario } from '../determinism/faulty-scenario.ts';
import { PINNED } from '../scenarios/pinned-scenarios.ts';
import { tinyScenario } from '../sim/support/tiny-scenario.ts';
import { ROOT } from '../support/repository.ts';
import { formatAs } from './format.ts';
import { API_PAGE, fillPage, GENERATED_PAGES } from './generated-pages.ts';
import { fillReadme, fillTutorial } from './shown-output.ts';

const USAGE = 64;

async function update(
  file: string,
  fill: (text: string) => string | Promise<string>,
  label?: string,
): Promise<void> {
  const path = resolve(ROOT, file);
  const before = readFileSync(path, 'utf8');
  const after = await formatAs(path, await fill(before));
  if (after !== before) writeFileSync(path, after);
  console.log(`${after === before ? 'unchanged' : 'updated  '}  ${label ?? relative(ROOT, path)}`);
}

/** Replaces the first digest after `name` in a file. A changed verdict is never pinned, because it may be a bug. */
async function pin(file: string, name: string, scenario: ResolvedScenario, expected?: string): Promise<void> {
  const simulation = simulate(scenario);
  const { verdict, reasons } = simulation.verdict();
  if (expected !== undefined && verdict !== expected)
    throw new Error([`${name} has the verdict ${verdict} instead of ${expected}`, ...reasons].join('\n  '));
  const pinned = new RegExp(`(?<=[ ']${name}\\b.*')[0-9a-f]*(?=')`);
  await update(file, (text) => text.replace(pinned, simulation.world.digest()), `digest: ${name}`);
}

const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  async schema() {
    for (const file of Object.keys(SCHEMA_FILES) as (keyof typeof SCHEMA_FILES)[])
      await update(`scenarios/${file}`, () => jsonSchemaText(file));
  },
  async pages() {
    for (const page of [...GENERATED_PAGES, API_PAGE]) await update(page, fillPage);
  },
  async outputs() {
    await update('docs/tutorial.md', fillTutorial);
    await update('README.md', fillReadme);
  },
  async digests() {
    await pin('test/sim/world/world.test.ts', 'TINY_DIGEST', tinyScenario());
    await pin('test/determinism/faulty-scenario.ts', 'FAULTY_DIGEST', faultyScenario());
    for (const [name, { verdict }] of Object.entries(PINNED))
      await pin(
        'test/scenarios/pinned-scenarios.ts',
        name,
        loadScenario(join(ROOT, 'scenarios', name)),
        verdict,
      );
  },
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
const unknown = names.find((name) => !Object.hasOwn(PARTS, name));
if (unknown !== undefined) {
  console.error(`there is no part ${unknown}; choose from: ${Object.keys(PARTS).join(', ')}`);
  process.exit(USAGE);
}
for (const name of names) await PARTS[name]();
