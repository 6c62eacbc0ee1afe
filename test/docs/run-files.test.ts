import { expect } from 'chai';
import { basename } from 'node:path';
import { readFileSync } from 'node:fs';
import { TYPES } from '../../core/schema/kinds.ts';
import { RUN_FILES } from '../../sim/record/files.ts';
import { fillPage, GENERATED_PAGES, RUN_FILES_PAGE } from './generated-pages.ts';

describe('generated reference pages', () => {
  for (const path of GENERATED_PAGES)
    it(`${basename(path)} is up to date; \`npm run generate\` regenerates it`, async () => {
      const page = readFileSync(path, 'utf8');
      expect(page).to.equal(await fillPage(page));
    });

  it('have a section for each file of a run, and for each type of message', () => {
    for (const name of RUN_FILES) expect(readFileSync(RUN_FILES_PAGE, 'utf8')).to.contain(`\n## ${name}\n`);
    const messages = readFileSync(GENERATED_PAGES[1]!, 'utf8');
    for (const type of TYPES) expect(messages).to.contain(`<!-- messages: ${type} -->`);
  });
});
