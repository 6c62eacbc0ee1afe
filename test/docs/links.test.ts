/** Checks that the links and source paths in the documentation exist. */
import { expect } from 'chai';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';
import { readSource, ROOT } from '../support/repository.ts';
import { listTrackedFiles } from '../tidy/tracked-files.ts';

const FOLDERS = ['.', 'scenarios', 'bench', 'test/spec'];
const SOURCE = /`((?:core|formats|sim|live|viz|cli|test|bench|docs|scenarios)\/[\w./-]+)`/g;
const SEARCH_TERMS = [
  'timeout',
  'retry',
  'backoff',
  'rate limit',
  'network partition',
  'replication',
  'data residency',
  'consensus',
  'fault injection',
  'confidence interval',
  'dashboard',
  'throughput',
];

const pages = listTrackedFiles().filter(
  (path) => path.endsWith('.md') && (path.startsWith('docs/') || FOLDERS.includes(dirname(path))),
);
const textOf = (page: string): string => readSource(page).replace(/^(`{3,})[^]*?^\1$/gm, '');

/** Relative links, each with its target file and heading. */
const links = pages.flatMap((page) =>
  [...textOf(page).matchAll(/\]\((?!https?:)([^)\s#]*)#?([^)\s]*)\)/g)].map(([link, path, heading]) => ({
    place: `${page}: ${link}`,
    page,
    to: path === '' ? page : join(dirname(page), path!),
    heading: heading!,
  })),
);

/** Returns the anchor that GitHub generates for a heading. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-');

describe('documentation pages', () => {
  it('link to files and headings that exist', () => {
    expect(links.length).to.be.greaterThan(100);
    for (const { place, to, heading } of links) {
      expect(existsSync(join(ROOT, to)), place).to.equal(true);
      if (heading === '') continue;
      const headings = [...textOf(to).matchAll(/^#+ (.*)$/gm)].map(([, text]) => anchorOf(text!));
      expect(headings, place).to.include(heading);
    }
  });

  it('are all listed in docs/README.md', () => {
    const index = 'docs/README.md';
    const listed = [index, ...links.filter(({ page }) => page === index).map(({ to }) => to)];
    expect(pages.filter((page) => page.startsWith('docs/') && !listed.includes(page))).to.deep.equal([]);
  });

  it('have a heading for each common search term', () => {
    const headings = pages
      .filter((page) => page.startsWith('docs/'))
      .flatMap((page) => textOf(page).match(/^#+ .*$/gm) ?? [])
      .join('\n')
      .toLowerCase();
    expect(SEARCH_TERMS.filter((term) => !headings.includes(term))).to.deep.equal([]);
  });

  it('name source files that exist', () => {
    const named = pages.flatMap((page) =>
      [...textOf(page).matchAll(SOURCE)].map(([, path]) => [page, path!]),
    );
    expect(named.length).to.be.greaterThan(50);
    expect(named.filter(([, path]) => !existsSync(join(ROOT, path!)))).to.deep.equal([]);
  });

  it('link only to pages that the published package includes', () => {
    const { files } = JSON.parse(readSource('package.json')) as { files: string[] };
    const isPacked = (path: string): boolean =>
      files.some((packed) => path === packed || path.startsWith(`${packed}/`));
    const broken = links.filter(({ page, to }) => isPacked(page) && /\.(md|png)$/.test(to) && !isPacked(to));
    expect(broken.map(({ place }) => place)).to.deep.equal([]);
  });
});
