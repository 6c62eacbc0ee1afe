import { rejects } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ROOT } from '../support/repository.ts';
import { BugRunner } from './bug-runner.ts';
import { readRules } from './catalogue.ts';
import { parseMutation, type Mutation } from './patch.ts';
import { RuleRunner } from './rule-runner.ts';
import { isSwitchable } from './schemata.ts';
import { createScratch } from './scratch.ts';
import { describeLong } from '../support/long.ts';

/** A patch that inserts a statement into a function that every node calls at start-up. */
const insertion = (statement: string): string[] => [
  '--- core/base/device-calls.ts',
  '   node.askers ??= new Map();',
  `+  ${statement}`,
];
const BREAKS_ASSERTION = 'node.askers.set(n, asker);';

describeLong('the mutation suite', function () {
  this.timeout(300_000);
  const scratch = createScratch();

  it('counts only a failed check as a detection, not a crash or an outdated patch', () => {
    const page = join(scratch, 'page.md');
    const statements = [
      "process.kill(process.pid, 'SIGTERM'); for (;;);",
      'renamed();',
      'void n;',
      BREAKS_ASSERTION,
    ];
    const lines = statements.flatMap((statement, i) => [
      `### X${i} Bug`,
      'Scenario: `quickstart.yaml`',
      '```diff',
      ...insertion(statement),
      '```',
    ]);
    writeFileSync(page, lines.join('\n'));
    const args = ['--import', 'tsx/esm', 'test/mutation/main.ts', '--page', page, '--seconds=0', '--jobs=1'];
    const { status, stdout } = spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' });
    expect(stdout).to.include('seed 1: state-consistent');
    expect(stdout).to.include('1 of 4 detected\nmissed: X2\nnot tested because of errors: X0 X1');
    expect(status).to.equal(2);
  });

  describe('bug runner', () => {
    const mutations = [parseMutation(insertion(BREAKS_ASSERTION), 1)];
    const bug = { id: 'X1', name: 'Bug', scenario: 'quickstart.yaml', mutations };
    const harmless = { ...bug, id: 'X2', mutations: [parseMutation(insertion('void n;'), 1)] };
    const runner = new BugRunner(scratch, [bug, harmless]);
    after(() => runner.close());

    it('switches on only the requested bug in a shared worker', async () => {
      expect([bug, harmless].every(isSwitchable)).to.equal(true);
      expect((await runner.run(bug, { seconds: 0, without: [] })).status).to.equal('detected');
      expect((await runner.run(harmless, { seconds: 0, without: [] })).status).to.equal('missed');
    });

    it('tries the recorded seed first', async () => {
      const { detection } = await runner.run(bug, { seconds: 0, firstSeed: 2, without: [] });
      expect(detection).to.deep.equal({ seed: 2, checks: ['state-consistent'] });
    });

    it('ignores the failures of excluded checks', async () => {
      const { status } = await runner.run(bug, { seconds: 0, without: ['state-consistent'] });
      expect(status).to.equal('missed');
    });

    it('searches from seed 1 if the recorded seed passes', async () => {
      // Each run has its own `pure`, so the bug is dormant during the first run.
      const patch = insertion(`if ((globalThis.first ??= node.pure) !== node.pure) ${BREAKS_ASSERTION}`);
      const dormant = { ...bug, id: 'X3', mutations: [parseMutation(patch, 1)] };
      const { detection } = await runner.run(dormant, { seconds: 200, firstSeed: 2, without: [] });
      expect(detection?.seed).to.equal(1);
    });
  });

  describe('rule runner', () => {
    const runner = new RuleRunner(scratch);
    const tests = [{ file: 'test/spec/section-5.test.ts', title: '' }];
    const rule = { ...readRules().find(({ id }) => id === 'R5.3-4')!, tests };
    const returning = (value: string): Mutation =>
      parseMutation(['--- core/schema/regions.ts', '-  return false;', `+  return ${value};`], 1);

    it('names the test that detects a mutation', async () => {
      const { status, details } = await runner.run(rule, returning('true'));
      expect(status).to.equal('detected');
      expect(details[0]).to.include('R5.3-4');
    });

    it('misses a mutation that has no effect', async () => {
      const outcome = await runner.run(rule, returning('1 > 2'));
      expect(outcome).to.deep.equal({ status: 'missed', details: ['the tests still pass'] });
    });

    it('reports a mutation that the tests do not execute', async () => {
      const unused = readRules()
        .flatMap(({ mutations }) => mutations)
        .find(({ file }) => file.startsWith('live/'))!;
      expect((await runner.run(rule, unused)).details).to.deep.equal(['the mutated code never ran']);
    });

    it('fails if none of the rule’s tests run', async () => {
      await rejects(runner.run({ ...rule, id: 'R99-1' }, returning('true')), /no test of R99-1 ran/);
    });
  });
});
