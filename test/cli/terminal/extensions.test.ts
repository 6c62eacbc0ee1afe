import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { itLong } from '../../support/long.ts';
import { TOWN, useFolders } from '../../sim/extensions/support.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const MINE = `import { writeFileSync } from 'node:fs';
import { defineExtension } from 'watershed';
writeFileSync('executed', '');
export default defineExtension({
  routingPolicies: { first: { choose: ({ candidates }) => candidates[0] } },
  metrics: { third: { unit: '%', measure: () => ({ numerator: 1, denominator: 3 }) } },
});`;

describe('--extension', function () {
  this.timeout(120_000);
  const { write } = useFolders();
  let folder: string;
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');

  function watershed(line: string) {
    const { status, stdout, stderr } = spawnSync(process.execPath, [CLI, ...line.split(' ')], {
      cwd: folder,
      encoding: 'utf8',
    });
    return { status, text: (stdout + stderr).replace(/\s+/g, ' ') };
  }

  function expectOutput(line: string, status: number, wanted: string) {
    const result = watershed(line);
    expect(result.text, line).to.contain(wanted);
    expect(result.status, result.text).to.equal(status);
  }

  before(() => {
    const town = TOWN.replace('    nodes:', '    routing: first\n    nodes:');
    folder = dirname(write({ 'mine.ts': MINE, 'town.yaml': town, 'plain.yaml': TOWN }));
    expectOutput('run town.yaml --extension mine.ts --out saved', 0, 'third 33.33 % (1 / 3)');
    rmSync(join(folder, 'executed'));
  });

  it('is the only way to execute an extension', () => {
    expectOutput('validate town.yaml', 64, 'pass its file with --extension');
    expectOutput('why saved request r1', 0, 'r1');
    expectOutput('tables saved', 64, 'needs the extension mine.ts');
    expectOutput('run saved/scenario.json', 64, 'needs the extension mine.ts');
    for (const file of ['town.yaml', 'saved/scenario.json'])
      expectOutput(`live ${file} --port 0`, 64, '`watershed live` cannot use extensions');
    expect(existsSync(join(folder, 'executed'))).to.equal(false);
  });

  it('brings metrics from worker threads into a study', () => {
    expectOutput(
      'compare town.yaml plain.yaml --extension mine.ts --seeds 1..2 --jobs 1 --out study',
      0,
      'third, %',
    );
    expect(read('study/measures.csv')).to.match(/third/).and.to.contain('33.33');
  });

  itLong('reruns a study after the extension was edited', () => {
    for (const value of [1111, 2222]) {
      writeFileSync(
        join(folder, 'edited.js'),
        `export default { metrics: { n: { measure: () => ${value} } } };`,
      );
      watershed('run plain.yaml --extension edited.js --seeds 1 --jobs 1 --out edited');
      expect(read('edited/measures.csv')).to.contain(`,${value}`);
    }
  });

  itLong('works with the commands that resolve or rerun a scenario', () => {
    const { digest } = JSON.parse(read('saved/summary.json'));
    expectOutput('validate town.yaml --extension mine.ts', 0, 'well-formed');
    expectOutput('resolve town.yaml --extension mine.ts', 0, '"name": "mine.ts"');
    expectOutput('tables saved --extension mine.ts', 0, '1 run written');
    expectOutput('run saved/scenario.json --extension mine.ts --quiet', 0, digest);
    expectOutput('run town.yaml --extension mine.ts --jobs 2 --quiet', 2, digest);
    expectOutput('check town.yaml --extension mine.ts', 0, digest);
  });

  itLong('reports an exception without a stack trace, in a run, a study and a fuzz campaign', () => {
    writeFileSync(
      join(folder, 'bad.js'),
      'export default { invariants: { x: { onSecond() { throw new Error("boom"); } } } };',
    );
    const reason =
      'extension bad.js: invariant "x" threw Error: boom at bad.js:1 (seed 4, simulated time 1s)';
    for (const [line, status] of [
      ['run plain.yaml --seed 4', 64],
      ['run plain.yaml --seeds 4..5 --jobs 1', 64],
      ['fuzz plain.yaml --seeds 4 --jobs 1', 1],
    ] as const) {
      const result = watershed(`${line} --extension bad.js`);
      expect(result.text).to.contain(reason).and.not.to.contain('file://');
      expect(result.status).to.equal(status);
    }
  });

  itLong('lets `check` find Math.random in a metric', () => {
    writeFileSync(join(folder, 'dice.js'), 'export default { metrics: { dice: { measure: Math.random } } };');
    expectOutput('check plain.yaml --extension dice.js', 5, 'first difference at metric "dice"');
  });
});
