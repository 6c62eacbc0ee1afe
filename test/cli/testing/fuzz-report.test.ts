import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { FuzzReport } from '../../../cli/testing/fuzz-report.ts';
import { TOWN } from '../../sim/support/scenario-text.ts';
import { itLong } from '../../support/long.ts';

const MAIN = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIO = `scenario: town\nduration: 40s${TOWN.replace('settled', 'cold')}
users: [{ in: france, people: 2, rate: 1/s, until: 30s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
swarm: { most: 0, malice: 0, orders: 0 }
`;
const FUZZ = 'fuzz town.yaml --seeds 1..2 --jobs 1';

describe('the fuzz report', function () {
  this.timeout(180_000);
  let cwd: string;
  before(() => (cwd = mkdtempSync(join(tmpdir(), 'watershed-fuzz-report-'))));
  after(() => rmSync(cwd, { recursive: true, force: true }));

  function watershed(command: string, expectations: string) {
    writeFileSync(join(cwd, 'town.yaml'), `${SCENARIO}expect: { ${expectations} }\n`);
    const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...command.split(' ')], {
      cwd,
      encoding: 'utf8',
    });
    return { status, stdout, text: `${stdout}${stderr}`.replace(/\s+/g, ' ') };
  }

  it('gives the verdict, the applicable guarantees from the lowest count, and the unchecked expectations', () => {
    const { status, stdout, text } = watershed(
      FUZZ,
      'never: [noted-joined], okAtLeast: 9%, suspends: [admission-honoured]',
    );
    expect(status, text).to.equal(0);
    expect(text).to.match(
      /^town.yaml: seeds 1..2, \S+ s, nothing found Guarantees[^:]*: 0 admission-honoured /,
    );
    expect(text)
      .to.include(' 2 one-outcome')
      .and.include('expect.never: noted-joined (in 2 seeds) expect.okAtLeast');
    expect(text).not.to.match(/deletion-true|one-crossing|Events observed/);
    expect(stdout.split('\n').filter(({ length }) => length > 80)).to.deep.equal([]);
  });

  it('counts the seeds that evaluated each internal check in --json', () => {
    const { internalChecks } = JSON.parse(watershed(`${FUZZ} --json`, 'never: []').stdout).campaigns[0];
    expect(internalChecks).to.include({ 'monotonic-clocks': 2 });
  });

  itLong('is vacuous if no seed evaluates an invariant of expect.always', () => {
    const { status, text } = watershed(`${FUZZ} --verbose`, 'always: [one-outcome, deletion-true]');
    expect(status, text).to.equal(4);
    expect(text).to.include('vacuous No seed evaluated deletion-true, which').and.include('Events observed');
    expect(text).to.match(/Coverage marks missed.* write-lacks-key: a write waits/);
  });

  itLong('names a required internal check that --checks guarantees skips', () => {
    const { stdout } = watershed(`${FUZZ} --checks guarantees --json`, 'always: [partitions-respected]');
    const [report] = (JSON.parse(stdout) as { campaigns: FuzzReport[] }).campaigns;
    expect(report).to.deep.include({
      verdict: 'pass',
      internalChecks: {},
      unchecked: [{ key: 'always', name: 'partitions-respected' }],
    });
    expect(report.guarantees['one-outcome']).to.equal(2);
  });

  itLong('fails on an event of neverUnderFaults, and its commands reproduce the failure', () => {
    let command: string | undefined = `${FUZZ} --checks guarantees`;
    for (const verb of ['fuzz', 'shrink', 'run']) {
      expect(command).to.match(new RegExp(`^${verb} .*--checks guarantees`));
      const { status, stdout, text } = watershed(command!, 'neverUnderFaults: [noted-joined]');
      expect(status, text).to.equal(1);
      expect(text).to.include('noted-joined occurred');
      command = /npx watershed (.*)/.exec(stdout)?.[1];
    }
  });

  itLong('has a counterpart in the other commands that skip an expectation', () => {
    for (const command of ['run town.yaml --random-faults', 'shrink town.yaml --seed 1'])
      expect(watershed(command, 'never: [noted-joined]').text).to.include(
        'not checked under random faults: expect.never: noted-joined',
      );
    expect(watershed('check town.yaml', 'okAtLeast: 9%').text).to.include(
      "does not check the scenario's expectations",
    );
    for (const command of ['run town.yaml', 'run town.yaml --seeds 1..2 --jobs 1'])
      expect(watershed(command, 'always: [one-outcome], suspends: [one-outcome]').text).to.match(
        /not checked[ a-z]*: expect.always: one-outcome/i,
      );
  });
});
