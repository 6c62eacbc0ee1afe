/** Installs the package from an unbuilt checkout, with commands that are read from the documentation. */
import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { statusOf } from '../../live/host/status.ts';
import { Hosts } from '../live/hosts.ts';
import { itLong } from '../support/long.ts';

const HOME = fileURLToPath(new URL('../..', import.meta.url));
const GUIDE = 'docs/guides/operators.md';

function commandIn(page: string, pattern: RegExp): string {
  const command = pattern.exec(readFileSync(join(HOME, page), 'utf8'))?.[0];
  expect(command, `${pattern} in ${page}`).to.be.a('string');
  return command!;
}

describe('the documented installation', function () {
  this.timeout(600_000);
  let folder: string, source: string;

  /** Runs a command as a user's shell would, without the settings and tools that `npm run` takes from this checkout. */
  function run(cwd: string, command: string): string {
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^npm_(?!config_(registry|cache)$)/.test(name),
    );
    const path = process.env['PATH']!.split(delimiter).filter((one) => !one.includes('node_modules'));
    const env = {
      ...Object.fromEntries(inherited),
      PATH: path.join(delimiter),
      npm_config_prefer_offline: 'true',
      npm_config_audit: 'false',
    };
    const { status, stdout, stderr } = spawnSync(command, { cwd, env, shell: true, encoding: 'utf8' });
    expect(status, `${command}\n${stdout}${stderr}`).to.equal(0);
    return stdout;
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-install-'));
    source = join(folder, 'source');
    for (const file of run(HOME, 'git ls-files -z --cached --others --exclude-standard').split('\0'))
      if (file !== '' && existsSync(join(HOME, file))) cpSync(join(HOME, file), join(source, file));
    run(source, 'git init -q && git add -A && git -c user.name=a -c user.email=a@localhost commit -q -m all');
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('from the archive gives a command that runs a node with a model', async () => {
    const prefix = join(folder, 'global');
    run(source, commandIn(GUIDE, /npm ci && [^`\n]*pack/));
    run(source, `${commandIn(GUIDE, /^.*npm install --global.*$/m)} --prefix '${prefix}'`);
    expect(run(prefix, 'bin/watershed --version')).to.match(/\d+\.\d+\.\d+/);
    const hosts = new Hosts();
    try {
      const model = join(HOME, 'test/tiny-models/tiny-chat');
      const host = await hosts.init('all', 'gateway,index,compute,pod-host', '--model', `a/chat=${model}`);
      host.program = join(prefix, 'bin/watershed');
      await hosts.form('france', [host]);
      const { state, problems } = await statusOf(host.folder);
      expect([state, problems.filter(({ severity }) => severity === 'error')]).to.deep.equal(['ready', []]);
    } finally {
      await hosts.close();
    }
  });

  itLong('from a git URL gives the command and the library', () => {
    const project = join(folder, 'project');
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{ "name": "somebody", "type": "module", "private": true }');
    const install = commandIn('README.md', /npm install [^`\n]*git\+URL/).replace(
      'URL',
      pathToFileURL(source).href,
    );
    run(project, `${commandIn('README.md', /ONNXRUNTIME_NODE_INSTALL=\w+/)} ${install}`);

    const summary = run(
      project,
      'npx --no-install watershed run node_modules/watershed/scenarios/pilot-three-clusters.yaml --json',
    );
    expect(JSON.parse(summary)).to.include({ scenario: 'pilot-three-clusters', verdict: 'pass' });
    writeFileSync(
      join(project, 'program.js'),
      "import { simulate } from 'watershed'; console.log(typeof simulate);",
    );
    expect(run(project, 'node program.js')).to.equal('function\n');
  });
});
