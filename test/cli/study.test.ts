import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { VERSION } from '../../core/node/version.ts';

const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));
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
    writeFileSync(join(folder, 'reseeded.yaml'), `${SCENARIO}seed: 9\n`);
  });
  after(() => rmSync(folder, { recursive: true }));

  const values = Array.from({ length: 200 }, (_, i) => i).join();
  for (const [what, line, reason] of [
    ['equal values', 'sweep a.yaml --set duration=60s,1min', 'same scenario: duration=60s duration=1min'],
    ['files that differ only in the seed', 'compare a.yaml reseeded.yaml', 'same scenario'],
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

  it('print the means if the tables cannot be written', () => {
    mkdirSync(join(folder, 'blocked/runs.csv'), { recursive: true });
    writeFileSync(join(folder, 'blocked/columns.csv'), 'old');
    const { status, stdout, stderr } = watershed('run a.yaml --seeds 1..2 --jobs 1 --out blocked');
    expect(stdout)
      .to.match(/means[^]*messages/)
      .and.not.contain('written');
    expect(stderr).to.match(/runs\.csv.*No tables were written/);
    expect(status).to.equal(64);
    expect(read('blocked/columns.csv')).to.equal('old');
  });

  it('export a run once if it is named twice, and for Excel on request', () => {
    expect(watershed('tables a.yaml ./a.yaml --excel --out t').stderr).to.contain('same run as a.yaml');
    expect(read('t/runs.csv')).to.match(/^\uFEFFrun;scenario;.*\nidle-1-x.*;a\.yaml\n$/);
    expect(read('t/columns.csv')).to.match(/^\uFEFFtable;column;[^]*;µs;/);
  });
});
