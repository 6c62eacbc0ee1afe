import { expect } from 'chai';
import { bundle } from '../../../cli/bundle.ts';
import { spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { itLong } from '../../support/long.ts';

const HOME = fileURLToPath(new URL('../../..', import.meta.url));

/** A copy of the built project, into which bugs can be planted. */
class Copy {
  readonly folder = mkdtempSync(join(tmpdir(), 'watershed-fuzz-'));

  constructor() {
    for (const name of ['dist', 'cli', 'scenarios', 'package.json']) {
      cpSync(join(HOME, name), join(this.folder, name), { recursive: true });
    }
    symlinkSync(join(HOME, 'node_modules'), join(this.folder, 'node_modules'));
  }

  async plant(file: string, right: string, wrong: string): Promise<void> {
    const path = join(this.folder, file);
    const text = readFileSync(path, 'utf8');
    expect(text.split(right), `${right} must occur once in ${file}`).to.have.length(2);
    writeFileSync(path, text.replace(right, wrong));
    await bundle(pathToFileURL(join(this.folder, 'dist/')));
  }

  watershed(...args: string[]) {
    return spawnSync(process.execPath, ['cli/watershed.js', ...args], { cwd: this.folder, encoding: 'utf8' });
  }
}

describe('watershed fuzz', function () {
  this.timeout(120_000);
  const scenario = 'scenarios/story.yaml';
  let healthy: Copy;

  before(() => {
    healthy = new Copy();
    // Make one French node untrusted, so that requests that need trust must be served elsewhere.
    const pilot = readFileSync(join(healthy.folder, 'scenarios/pilot-three-clusters.yaml'), 'utf8');
    const untrusted = pilot.replace(
      'compute: { models: [watershed/hashed-ngrams-v1] } }\n  us-east',
      'compute: { models: [watershed/hashed-ngrams-v1], trust: experimental } }\n  us-east',
    );
    expect(untrusted).not.to.equal(pilot);
    writeFileSync(join(healthy.folder, scenario), untrusted);
  });
  after(() => rmSync(healthy.folder, { recursive: true, force: true }));

  it('finds no failures in a correct build, and reports coverage', () => {
    const { status, stdout, stderr } = healthy.watershed(
      'fuzz',
      scenario,
      '--seeds',
      '1..8',
      '--jobs',
      '1',
      '--json',
    );
    expect(status, stderr).to.equal(0);
    const [campaign] = JSON.parse(stdout).campaigns;
    expect(campaign).to.include({ file: scenario, seeds: 8, completed: '1..8' });
    expect(campaign.findings).to.deep.equal([]);
    expect(Object.keys(campaign.faultPairs).length).to.be.greaterThan(15);
    expect(campaign.witnesses).to.include.keys('OK', 'noted-suspected', 'noted-dead');
    expect(campaign.guarantees).to.include({ 'one-outcome': 8 });
  });

  itLong('runs if Node has flags that worker threads reject', () => {
    const node = ['--max-old-space-size=3000', '--no-warnings', '--stack-size=900', 'cli/watershed.js'];
    const args = [...node, 'fuzz', scenario, '--seeds', '1..1'];
    const { status, stderr } = spawnSync(process.execPath, args, { cwd: healthy.folder, encoding: 'utf8' });
    expect(status, stderr).to.equal(0);
  });

  itLong('has the same findings whatever the number of jobs', () => {
    const found = ['1', '3'].map((jobs) => {
      const { stdout } = healthy.watershed('fuzz', scenario, '--seeds', '5..6', '--jobs', jobs, '--json');
      return stdout;
    });
    expect(new Set(found).size).to.equal(1);
  });

  itLong('finds a planted routing bug, and shrinks it to a scenario that reproduces it', async () => {
    const sick = new Copy();
    cpSync(join(healthy.folder, scenario), join(sick.folder, scenario));
    await sick.plant(
      'dist/core/requests/decide.js',
      'candidate.trust < spec.minTrust',
      'candidate.trust > 4',
    );
    const fuzzed = sick.watershed('fuzz', scenario, '--seeds', '1..3', '--jobs', '1');
    expect(fuzzed.status, fuzzed.stderr).to.equal(1);
    expect(fuzzed.stdout).to.match(/\d distinct failures?$/m);
    expect(fuzzed.stdout.indexOf('npx watershed shrink')).to.be.lessThan(
      fuzzed.stdout.indexOf('Guarantees, by'),
    );
    expect(fuzzed.stdout).to.match(/\((a\s+guarantee|an\s+internal\s+check)\)/);
    for (const line of fuzzed.stdout.split('\n'))
      if (!line.includes('npx ')) expect(line.length, line).to.be.at.most(80);
    const [, run, why, trace] = [...fuzzed.stdout.matchAll(/npx watershed (.*)/g)].map(([, one]) =>
      one.split(' '),
    );
    expect(
      [run, why, trace].map((command) => `${command[0]} ${sick.watershed(...command).status}`),
    ).to.deep.equal(['run 1', 'why 0', 'trace 0']);
    const line = /npx watershed (shrink .*)/.exec(fuzzed.stdout);
    expect(line, fuzzed.stdout).not.to.equal(null);
    const shrunk = sick.watershed(...line![1].split(' '));
    expect(shrunk.status, shrunk.stderr).to.equal(1);
    expect(shrunk.stdout).to.match(/smallest scenario after \d+ runs?: 1 cluster, \d nodes?, 1 user/);
    expect(shrunk.stdout.replace(/\s+/g, ' ')).to.include(' 0 faults, 0 adversaries, 0 orders');
    const file = /npx watershed run (\S+)/.exec(shrunk.stdout)![1];
    expect(sick.watershed('run', file, '--quiet').status).to.equal(1);
    // Keep the same path, because includes are relative to the scenario file.
    cpSync(join(sick.folder, file), join(healthy.folder, file));
    const { stdout } = healthy.watershed('run', file, '--quiet');
    expect(stdout, 'the correct build violates no invariant').to.match(/^(?!violated)\w+ /);
    rmSync(sick.folder, { recursive: true, force: true });
  });

  itLong('rejects an edited resolved scenario and a reversed seed range', () => {
    const { stdout } = healthy.watershed('resolve', scenario);
    writeFileSync(join(healthy.folder, 'changed.json'), stdout.replace('"seed": 1,', '"seed": 2,'));
    const changed = healthy.watershed('run', 'changed.json');
    expect(changed.status).to.equal(64);
    expect(changed.stderr).to.match(/changed\.json: this file was edited/);
    expect(healthy.watershed('fuzz', scenario, '--seeds', '9..1').status).to.equal(64);
  });

  itLong('stops at Ctrl-C and reports the completed seeds', async () => {
    const args = ['cli/watershed.js', 'fuzz', scenario, '--seeds', '1..100000', '--json'];
    let stdout = '';
    let signal: unknown;
    // On a busy machine, the campaign may need more than five seconds to start.
    for (const afterMs of [5_000, 20_000]) {
      const child = spawn(process.execPath, args, { cwd: healthy.folder });
      child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
      setTimeout(() => child.kill('SIGINT'), afterMs);
      signal = await new Promise((resolve) => child.on('close', (_, by) => resolve(by)));
      if (stdout !== '') break;
    }
    const [campaign] = JSON.parse(stdout).campaigns;
    expect(signal).to.equal('SIGINT');
    expect(campaign.seeds).to.be.within(1, 99_999);
    expect(campaign.completed).to.equal(`1..${campaign.seeds}`);
  });
});
