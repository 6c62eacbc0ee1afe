import axe from 'axe-core';
import { expect } from 'chai';
import type { Page } from 'playwright-core';

/** Fails if axe-core finds a serious or critical violation, or two landmarks with the same name, on the page. */
export async function expectAccessible(page: Page): Promise<void> {
  // Unlike a script element, `evaluate` is not subject to the page's content security policy.
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(`axe.run({ resultTypes: ['violations'] })`);
  const serious = violations
    .filter(({ id, impact }) => id === 'landmark-unique' || impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html}\n${failureSummary}`));
  expect(serious, serious.join('\n\n')).to.deep.equal([]);
}
