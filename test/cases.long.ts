import { readdirSync, readFileSync } from 'node:fs';

process.env['ALL_CASES'] = 'yes';
for (const file of readdirSync(new URL('.', import.meta.url), { recursive: true, encoding: 'utf8' }).sort()) {
  if (!/\.(test|real)\.ts$/.test(file) || file.includes('node_modules')) continue;
  const url = new URL(file, import.meta.url);
  if (/\b(itLong\w*|describeLong|caseCount)\b|support\/property\.ts'/.test(readFileSync(url, 'utf8')))
    await import(url.href);
}
