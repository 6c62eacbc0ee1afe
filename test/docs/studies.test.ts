/** Checks that every variant of the shipped studies is a valid scenario. examples.test.ts checks the commands' options. */
import { expect } from 'chai';
import { join } from 'node:path';
import { loadExtensions, loadScenario } from '../../sim/index.ts';
import { parseChoice } from '../../sim/scenario/settings.ts';
import { commandsOf, ROOT, STUDY_PAGES, valuesOf } from './study-pages.ts';

describe('the shipped studies', function () {
  this.timeout(60_000);

  // The residency study generates its scenarios, which residency-study.test.ts checks.
  for (const page of STUDY_PAGES.filter((name) => name !== 'residency.md'))
    it(`${page} uses valid scenarios, extensions and settings`, async () => {
      const sweeps = commandsOf(page).filter(([command]) => command === 'sweep');
      expect(sweeps.length).to.be.greaterThan(1);
      for (const words of sweeps) {
        const extensions = await loadExtensions(
          valuesOf(words, '--extension').map((file) => join(ROOT, file)),
        );
        const choices = valuesOf(words, '--set').map(parseChoice);
        // Each value is tried at least once.
        for (let i = 0; i < Math.max(1, ...choices.map(({ values }) => values.length)); i++) {
          const settings = choices.map(({ path, values }) => ({
            path,
            value: values[i % values.length].value,
          }));
          expect(
            () => loadScenario(join(ROOT, words[1]), { settings, extensions }),
            words.join(' '),
          ).not.to.throw();
        }
      }
    });
});
