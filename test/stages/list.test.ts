import { expect } from 'chai';
import { parse } from 'yaml';
import { readSource } from '../support/repository.ts';
import { expandBraces, filesOf, findStage, listTestFiles, matchesPattern } from './files.ts';
import { STAGES } from './list.ts';

describe('the list of test stages', () => {
  const files = listTestFiles();
  const names = STAGES.filter(({ isManual }) => !isManual).map(({ name }) => name);

  it('assigns every test file to a stage', () => {
    expect(files).to.include('stages/list.test.ts');
    const unassigned = files.filter((file) => findStage(file) === undefined);
    expect(unassigned, 'add these to test/stages/list.ts').to.deep.equal([]);
  });

  it('does not assign a file in an unknown folder', () => {
    expect(findStage('unknown/a.test.ts')).to.equal(undefined);
  });

  it('has no pattern that selects nothing', () => {
    const unused = STAGES.flatMap((stage) => {
      const own = filesOf(stage);
      const patterns = stage.patterns.flatMap(expandBraces);
      return patterns.filter((pattern) => !own.some((file) => matchesPattern(file, pattern)));
    });
    expect(unused).to.deep.equal([]);
  });

  it('has the stages that .ci/run runs, apart from the manual ones', () => {
    const lists = readSource('.ci/run').matchAll(/^\w+_stages=\((.*)\)$/gm);
    expect([...lists].flatMap(([, list]) => list.split(' '))).to.have.members(['lint', ...names]);
  });

  it('has a job for each of those stages in the hosted workflow', () => {
    const { jobs } = parse(readSource('.github/workflows/ci.yml'));
    expect(jobs.stage.strategy.matrix.stage).to.have.members(['lint', ...names]);
  });

  it('has every stage described in CONTRIBUTING.md', () => {
    for (const { name } of STAGES) expect(readSource('CONTRIBUTING.md')).to.include(`| \`${name}\``);
  });

  it('keeps tests that can be skipped out of the quick stage', () => {
    const quick = files.filter((file) => findStage(file)?.name === 'quick');
    const skipping = /\.skip\(|support\/(browser|outside-data|redis-server)\.ts/;
    expect(quick.filter((file) => skipping.test(readSource(`test/${file}`)))).to.deep.equal([]);
  });
});
