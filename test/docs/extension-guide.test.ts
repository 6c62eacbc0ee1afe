/** Follows docs/guides/extensions.md in an empty folder, with the packed package installed globally in another folder. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { VERSION } from '../../core/node/version.ts';
import { EXAMPLES } from '../sim/extensions/support.ts';
import { describeLong } from '../support/long.ts';

const HOME = fileURLToPath(new URL('../..', import.meta.url));
const PAGE = readFileSync(join(HOME, 'docs/guides/extensions.md'), 'utf8');
const blocks = (language: string) =>
  [...PAGE.matchAll(new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\`$`, 'gm'))].map(([, text]) => text);
const COMMANDS = blocks('sh').flatMap((text) => text.replaceAll('\\\n', '').trim().split('\n'));

describeLong('the guide to extensions', function () {
  this.timeout(300_000);
  let root: string;
  let folder: string;

  function node(...words: string[]) {
    const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
    return { status, text: stdout + stderr };
  }
  const watershed = (line: string) =>
    node(join(root, 'global/bin/watershed'), ...line.trim().split(/\s+/).slice(2));

  before(() => {
    root = mkdtempSync(join(tmpdir(), 'watershed-extension-guide-'));
    folder = join(root, 'work');
    execFileSync('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', root], { cwd: HOME });
    const options = ['--ignore-scripts', '--omit=optional', '--prefer-offline', '--no-audit', '--no-fund'];
    execFileSync(
      'npm',
      ['install', '--global', '--prefix', 'global', ...options, `./watershed-${VERSION}.tgz`],
      { cwd: root },
    );
    cpSync(join(root, 'global/lib/node_modules/watershed/examples/extensions'), folder, { recursive: true });
  });
  after(() => rmSync(root, { recursive: true, force: true }));

  it('shows the example files unchanged', () => {
    const files = readdirSync(EXAMPLES).filter((name) => !name.endsWith('.yaml'));
    expect([...blocks('ts'), ...blocks('js')]).to.have.members(
      files.map((name) => readFileSync(join(EXAMPLES, name), 'utf8')),
    );
  });

  it('leads from an invariant to a minimal scenario that violates it', () => {
    const [run, fuzz, shrink, rerun] = COMMANDS;
    expect(watershed(run).status).to.equal(0);
    const found = watershed(fuzz);
    const [, seed] =
      /second-chance: [^]*?shrink town\.yaml --seed (\d+) --extension second-chance\.ts/.exec(found.text) ??
      [];
    expect(seed, found.text).to.not.equal(undefined);
    const shrunk = watershed(shrink.replace('SEED', seed));
    expect(shrunk.text)
      .to.match(/1 cluster, 4 nodes, /)
      .and.to.contain('--trace --extension second-chance.ts');
    const { status, text } = watershed(rerun);
    expect(text).to.contain('guarantees violated: second-chance');
    expect(status).to.equal(1);
    expect(watershed('npx watershed run smallest.yaml').text).to.contain(
      'there is no invariant "second-chance"',
    );
  });

  for (const line of COMMANDS.slice(4))
    it(line, () => {
      const { status, text } = watershed(line);
      expect(status, text).to.equal(0);
      expect(text).to.match(/fast(, %)? +\d|more-retries +passed +2 yes, 0 no|^equal/);
    });

  it('has programs that print what their comments say', () => {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(join(root, 'global/lib/node_modules/watershed'), join(folder, 'node_modules/watershed'));
    expect(node('calculations.mjs').text).to.equal('passed\nann,bo\n750000\n');
    expect(node('library.mjs').text).to.match(/^pass\n[^]*town fails under seed \d+: second-chance/);
    const { text } = watershed('npx watershed run failing.yaml --extension second-chance.ts');
    expect(text).to.contain('guarantees violated: second-chance');
  });
});
