import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import * as api from '../../index.ts';
import { API_PAGE, fillPage } from './generated-pages.ts';

describe('the API reference', function () {
  this.timeout(120_000);
  const page = readFileSync(API_PAGE, 'utf8');

  it('is up to date; `npm run generate` regenerates it', async () => {
    expect(page).to.equal(await fillPage(page));
  });

  it('has a section for every runtime export', () => {
    for (const name of Object.keys(api)) expect(page).to.contain(`\n#### ${name}\n`);
  });

  it('lists the public members of classes', () => {
    const section = page.split('\n#### ').find((text) => text.startsWith('Simulation\n'));
    for (const member of ['`constructor(', '`advance(', '`world: World`']) expect(section).to.contain(member);
  });
});
