import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { parseSettings } from '../../../live/folder/settings.ts';
import { planEnvironment } from '../../../live/systemd/environment.ts';
import { moveFolder, settleMove } from '../../../live/systemd/folder-move.ts';
import { planProgram } from '../../../live/systemd/program.ts';
import { chooseName, type Service } from '../../../live/systemd/installation.ts';
import { formatUnits, type UnitChoices } from '../../../live/systemd/units.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

const CHOICES: UnitChoices = {
  name: 'watershed-paris',
  program: { node: '/usr/bin/node', script: '/usr/lib/watershed.js' },
  folder: '/srv/paris',
  dataFolders: ['/srv/paris'],
  drainSeconds: 600,
  hasPrivilegedPort: false,
  gpuGroups: null,
  certificateCopies: [],
};

const unitOf = (choices: Partial<UnitChoices>) =>
  formatUnits({ ...CHOICES, ...choices })['watershed-paris.service']!;

describe("a service's plan", () => {
  let root = '';
  beforeEach(() => void (root = makeFolder()));
  afterEach(() => removeFolder(root));

  function create(name: string): string {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'token', { mode: 0o600 });
    return path;
  }

  it('has a valid user name for any node', () => {
    const id = 'abcdef0123456789';
    expect(chooseName('a.example.org', id, () => false)).to.equal('watershed-a-example-org');
    expect(chooseName('x'.repeat(63), id, () => false)).to.match(/^watershed-x{12}-abcdef01$/);
    expect(() => chooseName('paris', id, () => true)).to.throw('watershed-paris-abcdef01 is in use');
  });

  it('keeps a path from adding variables, specifiers or lines to a unit', () => {
    expect(unitOf({ folder: '/srv/%h "$HOME"' })).to.contain(' node start "/srv/%%h \\"$$HOME\\""\n');
    expect(() => unitOf({ folder: '/srv/a\nUser=root' })).to.throw('control character');
  });

  it('opens the sandbox only for a GPU or a privileged port, and waits for the drain', () => {
    expect(unitOf({})).to.contain('PrivateDevices=yes\n').and.contain('AmbientCapabilities=\n');
    expect(unitOf({ gpuGroups: ['render'] })).to.contain('PrivateDevices=no\nSupplementaryGroups=render\n');
    expect(unitOf({ hasPrivilegedPort: true })).to.contain('AmbientCapabilities=CAP_NET_BIND_SERVICE\n');
    expect(unitOf({ drainSeconds: 3_600 })).to.contain('TimeoutStopSec=3610\n');
  });

  it('copies the libraries beside a locally installed package, but not a readable binary', () => {
    const { program, parts } = planProgram({
      node: '/bin/sh',
      script: create('node_modules/watershed/cli/watershed.js'),
    });
    expect(program.script).to.equal('package/node_modules/watershed/cli/watershed.js');
    expect(parts.map(({ names }) => names)).to.deep.equal([['node_modules']]);
  });

  it("carries over the hub's token and the downloads of the node's models", () => {
    create('.cache/huggingface/token');
    for (const name of ['used', 'other']) create(`.cache/huggingface/hub/models--acme--${name}/refs/main`);
    const settings = parseSettings(
      '{ name: a, region: eu, address: none, roles: [compute], compute: { memory: 1GB }, models: { m: "hf:acme/used" } }',
      root,
    );
    const service = { name: 'watershed-absent', home: root, isInstalled: false } as Service;
    const { variables, copies } = planEnvironment(service, settings, { SECRET: 'unrelated' });
    expect(variables).to.deep.equal({ HF_TOKEN: 'token' });
    expect(copies.map(({ target }) => target)).to.deep.equal([
      '/var/lib/watershed-absent/hub/hub/models--acme--used',
    ]);
  });

  it('completes an interrupted move only if the original was retired', () => {
    for (const name of ['a/key', 'b.watershed-partial/key']) create(name);
    settleMove(join(root, 'a'), join(root, 'b'));
    expect(
      ['a/key', 'b', 'b.watershed-partial'].filter((name) => existsSync(join(root, name))),
    ).to.deep.equal(['a/key']);
    for (const name of ['c.watershed-moved/key', 'd.watershed-partial/key']) create(name);
    moveFolder(join(root, 'c'), join(root, 'd'));
    expect(['c', 'c.watershed-moved', 'd/key'].filter((name) => existsSync(join(root, name)))).to.deep.equal([
      'd/key',
    ]);
  });
});
