/** `npm run stage -- NAME [MOCHA OPTIONS]` runs one stage of `list.ts` against the existing build. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { ROOT } from '../support/repository.ts';
import { filesOf } from './files.ts';
import { STAGES, type Stage } from './list.ts';

/** `sim/invariants/all.test.ts` imports these files, so naming them too would run them twice. */
const IMPORTED = /^sim\/invariants\/(?!all\.test\.ts).*\.test\.ts$/;

function refuse(reason: string): never {
  console.error(reason);
  process.exit(64);
}

function findNode({ node }: Stage): string {
  if (node === undefined) return process.execPath;
  const path = join(ROOT, `test/determinism/engines/node_modules/node-${node}/bin/node`);
  if (!existsSync(path)) refuse(`Node ${node} is missing; run npm ci --prefix test/determinism/engines`);
  return path;
}

function runStage(stage: Stage, options: readonly string[]): number {
  const node = findNode(stage);
  const env = { ...process.env };
  if (stage.node !== undefined) env['PATH'] = dirname(node) + delimiter + env['PATH'];
  // Every process that a test starts would spend time on reading these certificates.
  if (!stage.usesNetwork) delete env['NODE_EXTRA_CA_CERTS'];

  const files = filesOf(stage).filter((file) => !IMPORTED.test(file));
  const words = [
    'node_modules/mocha/bin/mocha.js',
    '--exit',
    '--forbid-only',
    // In parallel mode, --fail-zero applies to each file, and would fail one that has only long tests.
    ...(stage.isUntimed
      ? ['--parallel', '--jobs', '2', '--require', './test/stages/hang-limit.ts']
      : ['--fail-zero']),
    ...options,
    ...files.map((file) => `test/${file}`),
  ];
  const { status, error } = spawnSync(node, words, { cwd: ROOT, env, stdio: 'inherit' });
  if (error !== undefined) throw error;
  return status ?? 1;
}

const [name, ...options] = process.argv.slice(2);
const stage = STAGES.find((one) => one.name === name);
if (stage === undefined) refuse(`name one of these stages: ${STAGES.map((one) => one.name).join(', ')}`);
if (!existsSync(join(ROOT, 'dist'))) refuse('the tests need a build; run npm run build');
process.exitCode = runStage(stage, options);
