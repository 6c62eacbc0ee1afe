import { expect } from 'chai';
import { readSource } from '../support/repository.ts';
import { fillReadme } from './shown-output.ts';

describe(`the quickstart on Node ${parseInt(process.versions.node)}`, () => {
  it('prints the digest and the other lines that README.md shows; `npm run generate` updates them', () => {
    const page = readSource('README.md');
    expect(fillReadme(page)).to.equal(page);
  }).timeout(600_000);
});
