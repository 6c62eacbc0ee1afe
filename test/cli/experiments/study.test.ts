import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { VERSION } from '../../../core/node/version.ts';
import { EXIT_CODES } from '../../../sim/checks/checker.ts';
import { executeRun } from '../../../sim/study/stored-run.ts';
import { readStudy, scenarioOfRun } from '../../../sim/study/study-folder.ts';
import { readStudyData, VIEW_LIMITS } from '../../../viz/study/study-reader.ts';
import { CO_OP } from '../../viz/support/study-folders.ts';
import { itLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIO = `scenario: idle
duration: 1s
include: [regions.yaml]
clusters:
  town: { region: eu/fr, nodes: { door: { types: [gateway, index], trust: verified } } }
`;

describe('studies on the command line', function () {
  this.timeout(60_000);
  let folder: string;
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');

  function watershed(line: string) {
    const { status, stdout, stderr } = spawnSync(process.execPath, [CLI, ...line.split(' ')], {
      cwd: folder,
      encoding: 'utf8',
    });
    return { status, stdout, stderr: stderr.replace(/\s+/g, ' ') };
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-studies-'));
    writeFileSync(join(folder, 'a.yaml'), SCENARIO);
    writeFileSync(join(folder, 'b.yaml'), SCENARIO.replace('eu/fr', 'eu/de'));
    writeFileSync(join(folder, 'fraction.csv'), 'parameters.retries\n2.0\n1.5\n');
    writeFileSync(join(folder, 'reseeded.yaml'), `${SCENARIO}seed: 9\n`);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('abandons a long run after Ctrl-C, and deletes its rows', async () => {
    const users =
      'users: [{ in: town, people: 5, rate: 50/s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }]';
    const long = SCENARIO.replace('1s', '100h').replace(
      'regions.yaml',
      'regions.yaml, models.yaml, llm-demand.yaml',
    );
    writeFileSync(join(folder, 'long.yaml'), `${long}${users}\n`);
    const args = 'run long.yaml --seeds 1..2 --jobs 1 --fast --out long'.split(' ');
    const child = spawn(process.execPath, [CLI, ...args], {
      cwd: folder,
      timeout: 55_000,
      killSignal: 'SIGKILL',
    });
    const closed = once(child, 'close');
    let stderr = '';
    child.stderr.on('data', (text: Buffer) => (stderr += text.toString()));
    const parts = join(folder, 'long', 'parts');
    while (child.exitCode === null && !child.killed && !(existsSync(parts) && readdirSync(parts).length > 0))
      await sleep(50);
    child.kill('SIGINT');
    await closed;
    expect(stderr).to.include('stopped after 0 of 2 runs');
    expect(readdirSync(parts)).to.deep.equal([]);
  });

  const values = Array.from({ length: 200 }, (_, i) => i).join();
  for (const [what, line, reason] of [
    ['equal values', 'sweep a.yaml --set duration=60s,1min', 'same scenario: duration=60s duration=1min'],
    ['files that differ only in the seed', 'compare a.yaml reseeded.yaml', 'same scenario'],
    [
      'a fraction for a whole number',
      'sweep a.yaml --design fraction.csv',
      'fraction.csv: line 3: the scenario is invalid',
    ],
    ['a missing design', 'sweep a.yaml --design none.csv', 'none.csv: there is no such file'],
    ['a cap without a width', 'sweep a.yaml --max-seeds 20', 'requires --until-width'],
    ['a setting of the seed', 'run a.yaml --seeds 1..2 --set seed=5', 'use --seeds'],
    [
      'too many combinations',
      `sweep a.yaml${['a', 'b', 'c', 'd'].map((path) => ` --set ${path}=${values}`).join('')}`,
      'at most 1,000,000 runs',
    ],
  ])
    it(`refuse ${what} before anything runs`, () => {
      const { status, stderr } = watershed(`${line} --out refused`);
      expect(stderr).to.contain(reason);
      expect(status).to.equal(64);
      expect(existsSync(join(folder, 'refused'))).to.equal(false);
    });

  it('record the version, the settings and the variant of each run', () => {
    const { stdout } = watershed('compare a.yaml b.yaml --set duration=2s --seeds 1 --jobs 1 --out c --json');
    expect(JSON.parse(stdout).version).to.equal(VERSION);
    const [header, first, second] = read('c/runs.csv').split('\n');
    expect(header).to.match(/^run,.*,events,checks,set\.duration,variant$/);
    expect(first)
      .to.contain(`,${VERSION},`)
      .and.match(/,2s,a\.yaml$/);
    expect(second).to.match(/,2s,b\.yaml$/);
  });

  it('run a design with repeated rows once per distinct row, and keep its order', () => {
    const durations = Array.from({ length: 24 }, (_, i) => (3 - (i % 3)) / 3);
    writeFileSync(join(folder, 'rows.csv'), ['duration (s)', ...durations].join('\n'));
    const { status, stdout } = watershed('sweep a.yaml --design rows.csv --seeds 1..2 --jobs 1 --out d');
    expect(status).to.equal(0);
    expect(stdout).to.match(/means of 24 design rows[^]*share its runs: 21 of 24/);
    expect(read('d/runs.csv').trim().split('\n')).to.have.length(7);
    const rows = read('d/measures.csv').trim().split('\n').slice(1);
    expect(rows.map((row) => row.split(',').slice(1, 6).join())).to.deep.equal(
      durations.flatMap((seconds, i) =>
        [1, 2].map((seed) => `${seed},pass,${Number(seconds.toFixed(6))}s,row ${i + 1},${i + 1}`),
      ),
    );
  });

  it("report a variant's warnings in every output, also from stored runs", async () => {
    writeFileSync(
      join(folder, 'co-op.yaml'),
      CO_OP.replace('every: 6mo, ', '').replace('appeal: 0', 'appeal: 10'),
    );
    const line =
      'sweep co-op.yaml --set governance.proposals.0.prices=110%..130%:20% --seeds 1..2 --jobs 1 --out v';
    const { stdout } = watershed(line);
    expect(stdout).to.match(/result: prices=130% \(2 of 2 runs\): france, raise[^]*means with/);
    expect(watershed(line).stdout).to.equal(stdout);
    const refusals = readStudy(join(folder, 'v')).variants.map(({ warnings }) =>
      warnings!.filter(({ text }) => text.startsWith('france, raise')).map(({ runs }) => runs),
    );
    expect(refusals).to.deep.equal([[], [2]]);
    const path = join(folder, 'v');
    expect((await readStudyData(path, readStudy(path), VIEW_LIMITS)).warnings[0].text).to.contain(
      '130% (2 of 2 runs)',
    );
    expect(read('v/warnings.csv').match(/130%,"france, raise/g)).to.have.length(2);
  });

  it('give each run fresh module state, with or without a top-level await', () => {
    writeFileSync(join(folder, 'fresh.yaml'), CO_OP);
    for (const [name, start] of Object.entries({ plain: '0', waits: 'await (0)' }))
      writeFileSync(
        join(folder, `${name}.mjs`),
        `let n = ${start}; export default { aggregateMetrics: { ${name}: { measure: () => ++n } } };`,
      );
    const { stdout } = watershed(
      'run fresh.yaml --extension plain.mjs --extension waits.mjs --seeds 1..4 --jobs 1 --out f --json',
    );
    const { plain, waits } = JSON.parse(stdout).variants[0].measures;
    expect([plain.mean, waits.mean]).to.deep.equal([1, 1]);
  });

  itLong('add seeds until the intervals are narrow enough, and say so if the cap comes first', () => {
    const line = 'run a.yaml --seeds 1..2 --jobs 1 --out w --until-width messages=0.001';
    const capped = watershed(`${line} --max-seeds 22`);
    expect(capped.stderr).to.contain('Target width not reached at the cap of 22 seeds');
    expect(capped.status).to.equal(EXIT_CODES.unknown);
    const reached = watershed(`${line.replace('0.001', '50')} --json`);
    expect(JSON.parse(reached.stdout).precision).to.include({ metric: 'messages', isReached: true });
    expect(reached.status).to.equal(0);
  });

  itLong('write a study.json from which any run can be repeated, also with random faults', () => {
    writeFileSync(join(folder, 'swarm.yaml'), `${SCENARIO.replace('1s', '90s')}swarm: {}\n`);
    const { stderr } = watershed(
      'sweep swarm.yaml --set parameters.retries=1,2 --seeds 1..2 --jobs 1 --out=s',
    );
    expect(stderr).to.equal('');
    const study = readStudy(join(folder, 's'));
    expect(study.command!.join(' ')).to.equal('sweep swarm.yaml --set parameters.retries=1,2 --seeds 1..2');
    for (const { run, digest } of study.variants.flatMap(({ runs }) => runs))
      expect(executeRun(scenarioOfRun(study, run))).to.include({ run, digest });
  });

  itLong('give the same report as the library', async () => {
    const { runStudy } = await import(new URL('../../../dist/index.js', import.meta.url).href);
    const variants = ['1s', '2s'].map((duration) => ({ file: join(folder, 'a.yaml'), set: { duration } }));
    const { stdout } = watershed(
      'sweep a.yaml --set duration=1s,2s --seeds 1..3 --jobs 1 --checks all --out l --json',
    );
    const report = await runStudy({ variants, seeds: { from: 1, to: 3 }, jobs: 2 });
    expect(report.done).to.equal(6);
    expect(report).to.deep.equal(JSON.parse(stdout));
  });

  itLong('print the means if the tables cannot be written', () => {
    mkdirSync(join(folder, 'blocked/runs.csv'), { recursive: true });
    writeFileSync(join(folder, 'blocked/columns.csv'), 'table,column,type,unit,meaning');
    const { status, stdout, stderr } = watershed('run a.yaml --seeds 1..2 --jobs 1 --out blocked');
    expect(stdout)
      .to.match(/means[^]*messages/)
      .and.not.contain('written');
    expect(stderr).to.match(/runs\.csv.*No tables were written/);
    expect(status).to.equal(64);
    expect(read('blocked/columns.csv')).to.equal('table,column,type,unit,meaning');
  });

  itLong('export a run once if it is named twice, and for Excel on request', () => {
    expect(watershed('tables a.yaml ./a.yaml --excel --out t').stderr).to.contain('same run as a.yaml');
    expect(read('t/runs.csv')).to.match(/^\uFEFFrun;scenario;.*\nidle-1-x.*;a\.yaml\n$/);
    expect(read('t/measures.csv')).to.match(/^\uFEFFrun;seed;.*;answered_pct_denominator;.*\nidle-1-x.*\n$/);
    expect(read('t/columns.csv')).to.match(/^\uFEFFtable;column;[^]*;µs;/);
  });
});
