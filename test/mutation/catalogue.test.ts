import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { REGRESSIONS, RESTORED_BUGS } from '../fuzz/stored-schedules.ts';
import { ROOT } from '../support/repository.ts';
import { isSwitchable, mutateSources } from './schemata.ts';
import { GENERATED, parseBugs } from './bugs.ts';
import { readCatalogue, selectMutants } from './catalogue.ts';
import { readDetections } from './detections.ts';

describe('the mutation catalogue', () => {
  const all = readCatalogue();
  const bugs = all.flatMap((mutant) => ('bug' in mutant ? [mutant.bug] : []));

  it('has unique ids, and records only for existing bugs', () => {
    expect(new Set(all.map(({ id }) => id)).size).to.equal(all.length);
    expect(bugs.map(({ id }) => id)).to.include.members([...readDetections().keys()]);
  });

  it('names only shipped scenarios', () => {
    expect(
      bugs.filter(({ scenario }) => scenario !== GENERATED && !existsSync(join(ROOT, 'scenarios', scenario))),
    ).to.deep.equal([]);
  });

  it('has only bugs that apply to the current source', () => {
    const outdated = bugs.flatMap(({ id, mutations }) => {
      try {
        mutateSources(mutations);
        return [];
      } catch (error) {
        return [`${id}: ${(error as Error).message}`];
      }
    });
    expect(outdated).to.deep.equal([]);
  });

  it('selects by id, page, rule and recorded check, and rejects unknown names', () => {
    const mutants = all.map((one) => ({ ...one, recorded: { seed: 1, checks: [`finds-${one.id}`] } }));
    const select = (names: string[], checks: string[] = []): string[] =>
      selectMutants(mutants, names, checks).map(({ id }) => id);
    expect(select(['K01'])).to.deep.equal(['K01']);
    expect(select(['R4-4'])).to.include('R4-4/1');
    expect(select(['board'], ['finds-K02', 'finds-D10'])).to.deep.equal(['K02']);
    expect(() => select(['K01', 'typo'])).to.throw('named typo');
    expect(() => select([], ['typo'])).to.throw('names typo');
  });

  it('rejects an incomplete bug with its line number', () => {
    expect(() => parseBugs('# Bugs\n### A1 Name\nScenario: `chat.yaml`')).to.throw('line 2: a bug needs');
  });
});

describe('the stored fault schedules', () => {
  it('each have a bug or a mark', () => {
    const unproven = REGRESSIONS.filter(({ bug, mark }) => bug === undefined && mark === undefined);
    expect(unproven.map(({ about }) => about)).to.deep.equal([]);
  });

  it('have only bugs that apply to top-level functions of the current source', () => {
    expect(RESTORED_BUGS.filter((bug) => !isSwitchable(bug)).map(({ id }) => id)).to.deep.equal([]);
  });
});
