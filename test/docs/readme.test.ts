import { expect } from 'chai';
import { PINNED } from '../scenarios/pinned-scenarios.ts';
import { readSource } from '../support/repository.ts';

describe('README.md', () => {
  it('shows the pinned digest of the quickstart', () => {
    const shown = /^digest +(\w+)/m.exec(readSource('README.md'))?.[1];
    expect(shown).to.equal(PINNED['quickstart.yaml'].digest);
  });
});
