import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describeLong } from '../support/long.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const PYTHON = process.env['PYTHON'] ?? 'python3';
const PAGE = readFileSync(join(ROOT, 'docs/guides/experiments.md'), 'utf8');

/** How to detect each language of the guide, and how to pass it the folder of tables. */
const TOOLS = {
  python: {
    command: PYTHON,
    needs: 'import pandas',
    run: '-c',
    given: (folder: string) => `TABLES = ${JSON.stringify(folder)}\n`,
  },
  r: {
    command: 'Rscript',
    needs: '1',
    run: '-e',
    given: (folder: string) => `TABLES <- ${JSON.stringify(folder)}\n`,
  },
} as const;

/** Returns the guide's code block in `language` that mentions `place`. */
function codeWith(place: string, language: string): string {
  const blocks = [...PAGE.matchAll(/^```(\w+)\n([^]*?)^```$/gm)];
  return blocks.find(([, one, code]) => one === language && code.includes(place))![2];
}

describeLong('the guide to experiments', () => {
  let folder = '';

  before(function () {
    this.timeout(60_000);
    folder = mkdtempSync(join(tmpdir(), 'watershed-experiments-'));
    const scenarios = ['pods-at-home', 'untrusted-newcomer'].map((name) => `scenarios/${name}.yaml`);
    const words = ['cli/watershed.js', 'tables', ...scenarios, '--out', folder];
    const { status, stderr } = spawnSync(process.execPath, words, { cwd: ROOT, encoding: 'utf8' });
    expect(status, stderr).to.equal(0);
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const [language, { command, needs, run, given }] of Object.entries(TOOLS))
    it(`has examples that run with ${language === 'r' ? command : 'python3'}, if it is installed`, function () {
      this.timeout(60_000);
      if (spawnSync(command, [run, needs]).status !== 0) this.skip();
      const code = codeWith('TABLES', language);
      const file = join(folder, `questions.${language}`);
      writeFileSync(file, given(folder) + code);
      const { status, stdout, stderr } = spawnSync(command, [file], { encoding: 'utf8' });
      expect(status, stderr).to.equal(0);
      for (const reported of ['eu/fr', 'OK', 'during', 'europe/pod-']) expect(stdout).to.contain(reported);
    });

  it('has a pandas example that finds the same effect of more gateways as the study', function () {
    this.timeout(60_000);
    if (spawnSync(PYTHON, ['-c', 'import pandas']).status !== 0) this.skip();
    const study = join(folder, 'study');
    const [, line] = /^npx watershed (sweep gateways.*) --seeds/m.exec(PAGE)!;
    writeFileSync(join(folder, 'gateways.yaml'), /```yaml\n(scenario: gateways\n[^]*?)```/.exec(PAGE)![1]);
    const words = [
      join(ROOT, 'cli/watershed.js'),
      ...line.split(' '),
      '--seeds',
      '1..3',
      '--out',
      study,
      '--json',
    ];
    const swept = spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
    const [, { differences }] = JSON.parse(swept.stdout).variants;
    const code = `STUDY = ${JSON.stringify(study)}\n${codeWith('STUDY', 'python')}`;
    const { stdout, stderr } = spawnSync(PYTHON, ['-c', code], { encoding: 'utf8' });
    const [, mean] = /mean +(\S+)/.exec(stdout) ?? expect.fail(stderr);
    expect(Number(mean)).to.be.closeTo(differences['answered, %'].mean, 1e-4);
  });
});
