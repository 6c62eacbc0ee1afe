import { existsSync, readFileSync } from 'node:fs';
import { expect } from 'chai';
import { applyMutation } from '../teeth/patch.ts';
import { readMutants } from './mutants.ts';

const ROOT = new URL('../../', import.meta.url);

describe('the bugs of test:mutants', () => {
  const mutants = readMutants();

  it('have an id of their own, and a story that is shipped', () => {
    expect(new Set(mutants.map(({ id }) => id)).size).to.equal(mutants.length);
    const lost = mutants.filter(({ scenario }) => !existsSync(new URL(`scenarios/${scenario}`, ROOT)));
    expect(lost.map(({ id }) => id)).to.deep.equal([]);
  });

  it('fit the core as it is', () => {
    const misfits = mutants.flatMap(({ id, patch }) => {
      try {
        applyMutation(readFileSync(new URL(patch.file, ROOT), 'utf8'), patch);
        return [];
      } catch (error) {
        return [`${id}: ${(error as Error).message}`];
      }
    });
    expect(misfits).to.deep.equal([]);
  });
});
