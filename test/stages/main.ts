/** `npm run stage -- NAME [MOCHA OPTIONS]` runs one stage of `list.ts` against the existing build. */
import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { ROOT } from '../support/repository.ts';
import { mochaFilesOf } from './files.ts';
import { STAGES, type Stage } from './list.ts';
import { runMocha } from './mocha-process.ts';

/** Generous, because a stage at low priority may get no CPU time for many minutes. */
const HANG_MINUTES = 40;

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

function runStage(stage: Stage, options: readonly string[]): Promise<boolean> {
  const node = findNode(stage);
  const env = { ...process.env };
  if (stage.node !== undefined) env['PATH'] = dirname(node) + delimiter + env['PATH'];
  // Every process that a test starts would spend time on reading these certificates.
  if (!stage.usesNetwork) delete env['NODE_EXTRA_CA_CERTS'];

  const { isUntimed } = stage;
  // In parallel mode, --fail-zero applies to each file, and would fail one that a filter leaves without tests.
  const mode = isUntimed ? ['--parallel', '--jobs', '2'] : ['--fail-zero'];
  const words = [...mode, ...options, ...mochaFilesOf(stage)];
  return runMocha({ words, hangMinutes: HANG_MINUTES, isUntimed, node, env });
}

const [name, ...options] = process.argv.slice(2);
const stage = STAGES.find((one) => one.name === name);
if (stage === undefined) refuse(`name one of these stages: ${STAGES.map((one) => one.name).join(', ')}`);
if (!existsSync(join(ROOT, 'dist'))) refuse('the tests need a build; run npm run build');
process.exitCode = (await runStage(stage, options)) ? 0 : 1;
