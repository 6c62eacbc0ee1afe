import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { policyOf } from '../../../../cli/federation/pods/policy-options.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../../../live/support/pilot.ts';
import { runOnTerminal } from '../../../support/terminal.ts';

const MODULE = new URL('../../../../dist/cli/federation/pods/deletion.js', import.meta.url);
const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));
const DAY_US = 86_400_000_000;

describe('watershed pod certificate', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  let federation: Federation;

  before(async () => {
    const node = pilotNode('europe/paris', 'eu/fr', ['gateway', 'pod-host', 'index']);
    federation = await startFederation(pilotOf([node]), { folder: join(folder, 'federation') });
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  const run = (...words: string[]): Promise<{ status: unknown; out: string; err: string }> =>
    new Promise((resolve) => {
      const args = [CLI, 'pod', ...words, '--at', 'federation', '--owner', 'owner'];
      execFile(process.execPath, args, { cwd: folder }, (error, out, err) =>
        resolve({ status: error?.code ?? 0, out, err }),
      ).stdin!.end('mine');
    });

  it('certifies a deleted pod, and never deletes a pod itself', async () => {
    await run('create', 'diary', '--home', 'eu/fr');
    await run('write', 'diary');
    expect(await run('certificate', 'diary')).to.deep.equal({
      status: 1,
      out: '',
      err: 'no pod host knows of a deletion of diary; to delete it, use pod delete\n',
    });
    expect((await run('read', 'diary')).out).to.equal('mine');
    await run('delete', 'diary');
    const { status, out } = await run('certificate', 'diary');
    expect(out).to.match(/^diary is deleted from every pod host\ncertified by europe\/paris/);
    expect(status).to.equal(0);
  });
});

describe('a policy whose retention period has already ended', function () {
  this.timeout(60_000);

  /** Asks for confirmation for a pod that is 40 days old. If `typed` is null, there is no terminal. */
  async function confirm(options: object, typed: string | null): Promise<[boolean, string]> {
    const terms = { policy: policyOf('eu/fr', options), sinceWallUs: Date.now() * 1_000 - 40 * DAY_US };
    const program = `import { confirmExpiry } from "${MODULE}"; process.exitCode = await confirmExpiry("diary", ${JSON.stringify(terms)}) ? 0 : 1;`;
    const { status, screen } = await runOnTerminal(['--input-type=module', '-e', program], [typed ?? ''], {
      redirection: typed === null ? '</dev/null' : '',
    });
    return [status === 0, screen];
  }

  it('is set at a terminal only after confirmation', async () => {
    const [isSet, output] = await confirm({ days: 30 }, 'Y\n');
    expect(output).to.match(
      /^diary was created .*,\nso this policy deletes it now, permanently\.\nContinue\? /,
    );
    expect(isSet).to.equal(true);
    expect((await confirm({ days: 30 }, 'n\n'))[0]).to.equal(false);
  });

  it('is set with a warning if there is no terminal', async () => {
    const [isSet, output] = await confirm({ days: 30 }, null);
    expect(output).to.match(/deletes it now, permanently\.\n$/);
    expect(isSet).to.equal(true);
  });

  it('is distinguished from a policy with days left, no limit or a legal hold', async () => {
    for (const options of [{ days: 41 }, {}, { days: 30, hold: true }])
      expect(await confirm(options, 'n\n')).to.deep.equal([true, '']);
  });
});
