import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { FileContents } from './data/run-files.ts';
import { escapeHtml, htmlDocument } from './html.ts';
import { findPageFolder } from './page-folder.ts';
import { PERSONAL_DATA } from './words/personal-data.ts';

export interface StandalonePage {
  /** The entry point in page/entries/. */
  readonly page: string;
  readonly title: string;
  /** The data to embed. The page reads it with `readEmbeddedFiles`. */
  readonly files: FileContents;
  /** The folder of the built pages. Default: dist/viz/page. */
  readonly pageFolder?: string | undefined;
  /** Lets the page start a worker from embedded code. The worker inherits the page's policy. */
  readonly hasWorker?: boolean;
  /** Says in plain text, at the top of the file, that it holds personal data. */
  readonly isPersonal?: boolean;
}

/**
 * Returns one HTML document that contains a page's script, style and data. Its content security policy allows only
 * that script to run, and forbids all network requests.
 * @throws ViewError if the page is not built
 */
export function standaloneHtml({
  page,
  title,
  files,
  pageFolder,
  hasWorker,
  isPersonal,
}: StandalonePage): string {
  const folder = findPageFolder(page, pageFolder);
  // esbuild escapes `</script`. An HTML comment opener would also change how the script element is parsed.
  const script = readFileSync(join(folder, `${page}.js`), 'utf8').replaceAll('<!--', '\\x3C!--');
  const style = readFileSync(join(folder, `${page}.css`), 'utf8');
  const policy = [
    "default-src 'none'",
    `script-src 'sha256-${createHash('sha256').update(script).digest('base64')}'`,
    ...(hasWorker === true ? ['worker-src blob:'] : []),
    "style-src 'unsafe-inline'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
  ].join('; ');
  const data = Object.entries(files).map(
    ([name, content]) =>
      `<script type="application/gzip" data-file="${escapeHtml(name)}">${gzipSync(content).toString('base64')}</script>`,
  );
  return htmlDocument(title, [
    ...(isPersonal === true ? [`<meta name="description" content="${escapeHtml(PERSONAL_DATA)}">`] : []),
    `<meta http-equiv="Content-Security-Policy" content="${policy}">`,
    `<style>${style}</style>`,
    `<script type="module">${script}</script>`,
    ...data,
  ]);
}
