import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { itLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIO = `scenario: idle
duration: 1s
include: [regions.yaml]
clusters:
  town: { region: eu/fr, nodes: { door: { types: [gateway, index], trust: verified } } }
`;
const SKIPPED = 'guarantees only; the internal checks were skipped';

describe('--checks', function () {
  this.timeout(60_000);
  let folder: string;
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');
  const watershed = (line: string) =>
    spawnSync(process.execPath, [CLI, ...line.split(' ')], { cwd: folder, encoding: 'utf8' });

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-checks-'));
    writeFileSync(join(folder, 'a.yaml'), SCENARIO);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('is recorded in the files of a run, but does not carry over when its scenario.json is run again', () => {
    expect(watershed('run a.yaml --checks guarantees').stdout).to.contain(SKIPPED);
    const first = JSON.parse(read('runs/idle-1-guarantees/summary.json'));
    const again = JSON.parse(watershed('run runs/idle-1-guarantees/scenario.json --json').stdout);
    expect([first.checks, again.checks]).to.deep.equal(['guarantees', 'all']);
    expect(again.digest).to.equal(first.digest);
  });

  itLong('keeps a study from reusing runs that checked only guarantees', () => {
    const sweep = 'sweep a.yaml --set duration=1s,2s --seeds 1 --jobs 1 --out study';
    const column = (name: string) => {
      const [header, ...rows] = read('study/runs.csv').trim().split('\n');
      return rows.map((row) => row.split(',')[header.split(',').indexOf(name)]);
    };
    expect(watershed(`${sweep} --checks guarantees`).stdout).to.contain(SKIPPED);
    expect(column('checks')).to.deep.equal(['guarantees', 'guarantees']);
    const digests = column('digest');
    expect(JSON.parse(watershed(`${sweep} --checks all --json`).stdout).variants[0].checks).to.equal('all');
    expect(column('checks')).to.deep.equal(['all', 'all']);
    expect(column('digest')).to.deep.equal(digests);
  });

  it('defaults to the guarantees in compare and sweep, and to all in run and with random faults', () => {
    const checksOf = (line: string): string[] =>
      JSON.parse(watershed(`${line} --seeds 1 --jobs 1 --json`).stdout).variants.map(
        ({ checks }: { checks: string }) => checks,
      );
    writeFileSync(join(folder, 'b.yaml'), `${SCENARIO.replace('1s', '40s')}swarm: {}\n`);
    expect(checksOf('compare a.yaml b.yaml')).to.deep.equal(['guarantees', 'all']);
    expect(checksOf('run a.yaml')).to.deep.equal(['all']);
    expect(watershed('sweep a.yaml --set duration=1s,2s --seeds 1 --jobs 1').stdout).to.contain(SKIPPED);
  });

  it('keeps an internal check that the scenario names in a sweep, unless it is given', () => {
    // Without pods, this check is never evaluated, which makes the run vacuous.
    writeFileSync(join(folder, 'c.yaml'), `${SCENARIO}expect: { always: [pod-record-merge] }\n`);
    const sweep = 'sweep c.yaml --set duration=1s,2s --seeds 1 --jobs 1';
    const { stdout } = watershed(sweep);
    expect(stdout).to.contain('guarantees and expect.always').and.not.contain('Not checked');
    expect(stdout).to.contain('vacuous');
    expect(watershed(`${sweep} --checks guarantees`).stdout).not.to.contain('vacuous');
  });

  it('is refused for a single run that is split across cores', () => {
    const { status, stderr } = watershed('run a.yaml --jobs 2 --checks all');
    expect(status).to.equal(64);
    expect(stderr).to.contain('--checks cannot be combined with --jobs');
  });
});
