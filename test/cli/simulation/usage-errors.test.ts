/** Mistakes with simulator commands must not produce misleading results or overwrite the user's files. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { makeFolder, removeFolder } from '../../live/support/pilot.ts';
import { describeLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));

describeLong('simulator commands after user mistakes', function () {
  this.timeout(180_000);
  const folder = makeFolder();
  const read = (path: string): string => readFileSync(join(folder, path), 'utf8');
  const write = (path: string, text: string): void => writeFileSync(join(folder, path), text);

  before(() => {
    cpSync(new URL('../../../scenarios', import.meta.url), folder, { recursive: true });
    const [scenario] = read('pilot-three-clusters.yaml').split(/^(?:faults|expect):/m);
    write('calm.yaml', scenario!);
    write('drawn.yaml', `${scenario}swarm: { kinds: [crash], most: 5, malice: 0 }\n`);
    write(
      'broken.yaml',
      `${scenario}faults: [{ at: 1s, crash: france/gateway }]\nexpect: { okAtLeast: 99% }\n`,
    );
  });
  after(() => removeFolder(folder));

  function run(line: string): { status: number | null; output: string } {
    const script = `set -o pipefail; "$0" "$1" ${line}`;
    const { status, stdout, stderr } = spawnSync('bash', ['-c', script, process.execPath, CLI], {
      cwd: folder,
      encoding: 'utf8',
    });
    return { status, output: stdout + stderr };
  }

  it('a study samples the same swarm faults for each seed as a single run', () => {
    run('run drawn.yaml --seeds 2..4 --out study');
    for (const seed of [2, 3, 4])
      expect(read('study/runs.csv')).to.contain(
        JSON.parse(run(`run drawn.yaml --seed ${seed} --json`).output).digest,
      );
  });

  it('options without effect and huge seed ranges are rejected', () => {
    const lines = ['--random-faults', '--until 10s', '--seed 3'].map(
      (option) => `run calm.yaml --seeds 1..2 ${option}`,
    );
    lines.push(
      'sweep calm.yaml --set seed=1,2',
      'sweep calm.yaml --set duration=1min,2min --set duration=3min',
    );
    for (const line of [...lines, 'run calm.yaml --seeds 1..99999999999'])
      expect(run(line).status, line).to.equal(64);
  });

  it('a closed pipe does not change the exit code', () => {
    expect(['broken', 'calm'].map((name) => run(`run ${name}.yaml | true`).status)).to.deep.equal([1, 0]);
  });

  it('unrelated files in the output folder are not overwritten', () => {
    mkdirSync(join(folder, 'mine'));
    for (const name of ['nodes.csv', 'metrics.csv', 'earlier-notes.txt']) write(`mine/${name}`, 'mine');
    for (const command of ['tables calm.yaml', 'run calm.yaml --seeds 1..2', 'run calm.yaml'])
      expect(run(`${command} --out mine`).status, command).to.equal(64);
    expect(read('mine/nodes.csv') + read('mine/metrics.csv')).to.equal('minemine');
  });

  it('fuzz divides its time between scenarios, and reports a skipped baseline comparison', () => {
    const { output } = run('fuzz calm.yaml drawn.yaml --seeds 1..100000 --minutes 1 --save-baseline');
    expect(output)
      .to.match(/^calm.yaml: seeds 1\.\.\d+/m)
      .and.to.match(/^drawn.yaml: seeds 1\.\.\d+/m);
    expect(run('fuzz calm.yaml --seeds 1..2').output).to.contain('not compared with the baseline');
    write('usual/calm.json', `<<<<<<< ours\n${read('usual/calm.json')}`);
    expect(run('fuzz calm.yaml --seeds 1..2').output)
      .to.contain('nothing found')
      .and.to.contain('is not valid JSON');
  });
});
