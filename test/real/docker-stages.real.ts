/** Follows deploy/Dockerfile in temporary folders, without Docker. Links to the installed packages replace `npm ci` and `npm prune`. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { eventually, Hosts } from '../live/hosts.ts';
import { EMBED, MODEL_FILES } from '../live/support/chat-pilot.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const run = (cwd: string, command: string, ...words: string[]) =>
  execFileSync(command, words, { cwd, encoding: 'utf8' });
const GLOBS: Record<string, string> = { '**/': '(.*/)?', '*': '[^/]*', '.': '\\.' };

/** Returns the files of a fresh checkout that Docker admits. The last rule that matches a file or its folder decides. */
function listContext(): string[] {
  const rules = read('deploy/Dockerfile.dockerignore')
    .match(/^[^#\n].*/gm)!
    .map((line) => ({
      admits: line.startsWith('!'),
      pattern: new RegExp(`^${line.replace(/^!/, '').replace(/\*\*\/|[*.]/g, (glob) => GLOBS[glob])}(/|$)`),
    }));
  return run(ROOT, 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard')
    .split('\0')
    .filter((path) => path !== '' && existsSync(join(ROOT, path)))
    .filter((path) => rules.findLast(({ pattern }) => pattern.test(path))?.admits ?? true);
}

function linkRuntimePackages(image: string): void {
  for (const [path, { dev }] of Object.entries<{ dev?: true }>(
    JSON.parse(read('package-lock.json')).packages,
  )) {
    if (dev || path.lastIndexOf('node_modules/') !== 0 || !existsSync(join(ROOT, path))) continue;
    mkdirSync(dirname(join(image, path)), { recursive: true });
    symlinkSync(join(ROOT, path), join(image, path));
  }
}

describe("the Dockerfile's stages", function () {
  this.timeout(300_000);
  let hosts: Hosts;
  before(() => (hosts = new Hosts()));
  after(() => hosts.close());

  it('build from the admitted files, and give a node that is healthy and runs a model', async () => {
    const build = join(hosts.root, 'build');
    const image = join(hosts.root, 'image');
    const dockerfile = read('deploy/Dockerfile');
    expect(dockerfile).to.include('npm ci --ignore-scripts && npm run build && npm prune --omit=dev');
    for (const path of listContext()) cpSync(join(ROOT, path), join(build, path));
    symlinkSync(join(ROOT, 'node_modules'), join(build, 'node_modules'));
    run(build, 'npm', 'run', '--no-update-notifier', 'build');
    for (const [, sources, target] of dockerfile.matchAll(/^COPY --from=build (.+) (\S+)$/gm))
      for (const path of sources.replaceAll('/opt/watershed/', '').split(' ')) {
        const copy = join(image, target, target.endsWith('/') ? basename(path) : '');
        if (path === 'node_modules') linkRuntimePackages(image);
        else cpSync(join(build, path), copy, { recursive: true });
      }
    rmSync(build, { recursive: true });

    const host = await hosts.init(
      'node',
      'gateway,index,compute,pod-host',
      '--model',
      `${EMBED}=${MODEL_FILES[EMBED]}`,
    );
    host.program = join(hosts.root, 'watershed');
    symlinkSync(join(image, 'cli/watershed.js'), host.program);
    const { keys } = await hosts.form('france', [host]);
    const [, probe] = /^HEALTHCHECK .* CMD (.*)$/m.exec(dockerfile)!;
    run(image, ...(JSON.parse(probe.replace('7490', String(host.ports.metrics))) as [string]));
    const access = [
      '--gateway',
      `https://127.0.0.1:${host.ports.users}`,
      '--ca',
      join(host.folder, 'users-cert.pem'),
    ];
    const ask = async () =>
      run(image, host.program, 'ask', 'river', '--model', EMBED, '--owner', keys[0], ...access);
    expect(JSON.parse(await eventually('an answer', ask)).embedding).to.have.length(32);
  });
});
