import { expect } from 'chai';
import { readSource } from '../support/repository.ts';
import { fillTutorial, refreshExcerpt } from './shown-output.ts';

describe('docs/tutorial.md', () => {
  it('shows exactly what its commands print; `npm run generate` updates it', () => {
    const page = readSource('docs/tutorial.md');
    const withoutFigures = page.replace(/^Requests +\d+$/gm, 'Requests 0');
    expect(withoutFigures).not.to.equal(page);
    expect(fillTutorial(withoutFigures)).to.equal(page);
  }).timeout(300_000);
});

describe('an excerpt of output', () => {
  const output = 'sent 1,000\nlost 9\nverdict pass\n';

  it('takes its figures from the output', () => {
    expect(refreshExcerpt('sent   99\n…\nverdict pass\n', output)).to.equal('sent 1,000\n…\nverdict pass\n');
  });

  it('tells apart names that contain digits', () => {
    expect(refreshExcerpt('p95 1\n', 'p50 2\np95 3\n')).to.equal('p95 3\n');
  });

  it('is rejected if its words differ, or if it hides a line', () => {
    expect(() => refreshExcerpt('verdict violated\n', output)).to.throw('“verdict violated”');
    expect(() => refreshExcerpt('sent 1\nverdict pass\n', output)).to.throw('“verdict pass”');
  });
});
