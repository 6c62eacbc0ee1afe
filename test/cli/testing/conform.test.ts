import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { SignedReport } from '../../../live/conform/signed-report.ts';
import { freePort } from '../../support/free-port.ts';
import { describeLong } from '../../support/long.ts';

const MAIN = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIO = fileURLToPath(new URL('../../../scenarios/bad-model.yaml', import.meta.url));

describeLong('watershed conform', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-conform-cli-'));
  after(() => rmSync(folder, { recursive: true }));

  function conform(...args: string[]): { code: number | null; out: string; err: string } {
    const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, 'conform', ...args], {
      cwd: folder,
      encoding: 'utf8',
    });
    return { code: status, out: stdout, err: stderr };
  }

  /** Undoes the wrapping at 80 columns. */
  function unwrapped(text: string): string {
    return text.replaceAll(/\s+/g, ' ');
  }

  it('reports passed and inapplicable suites, and exits with 0 for a conforming node', () => {
    const { code, out } = conform(SCENARIO, '--node', 'france/front-1', '--out', 'report.json');
    expect(code, out).to.equal(0);
    expect(out).to.include('✓ Can discover and join its cluster: passed');
    expect(out).to.include('not applicable, because the node is not a compute node');
    expect(unwrapped(out)).to.match(/signed by [0-9a-f]{64}, whose key is in runs\/tester\/key\.pem/);
    expect(out.split('\n').filter((line) => line.length > 80)).to.deep.equal([]);
    const verified = conform('--verify', 'report.json');
    expect(verified.code, verified.err).to.equal(0);
    expect(verified.out).to.include('france/front-1 conforms');
    const text = readFileSync(join(folder, 'report.json'), 'utf8');
    expect(JSON.parse(conform('--verify', 'report.json', '--json').out)).to.deep.equal(JSON.parse(text));
    writeFileSync(join(folder, 'changed.json'), text.replace('"not applicable"', '"passed"'));
    const changed = conform('--verify', 'changed.json');
    expect(changed.code).to.equal(1);
    expect(changed.err).to.include('the report or the signature was changed');
  });

  it('prints the signed report as JSON, and exits with 1 for a node that does not conform', () => {
    const { code, out } = conform(SCENARIO, '--node', 'france/mirror-2', '--json');
    expect(code, out).to.equal(1);
    const { report } = JSON.parse(out) as SignedReport;
    const failed = report.suites.filter(({ outcome }) => outcome === 'failed').map(({ suite }) => suite);
    expect(failed).to.deep.equal(['pull-update-roll-back']);
  });

  it('signs nothing for a node that has not been admitted', () => {
    const { code, out, err } = conform(
      SCENARIO.replace('bad-model', 'newcomers'),
      '--node',
      'france/early-1',
    );
    expect([code, out]).to.deep.equal([64, '']);
    expect(err).to.include('no report was signed: the node is not ready');
  });

  it('rejects a missing scenario, an unknown node, an unreachable address and a missing key', async () => {
    expect(conform().err).to.include('give a scenario, the address of a live node');
    const absent = conform('absent.yaml');
    expect([absent.code, absent.err]).to.deep.equal([
      64,
      'absent.yaml: no such file; an address needs a port, e.g. 127.0.0.1:9000\n',
    ]);
    expect(unwrapped(conform(SCENARIO, '--node', 'france/frnt-1').err)).to.include(
      'has no node france/frnt-1; did you mean france/front-1?',
    );
    const nobody = `127.0.0.1:${await freePort()}`;
    expect(conform(nobody).err).to.include(`cannot connect to ${nobody}`);
    expect(conform(nobody, '--operator', 'nowhere').err).to.include(
      'nowhere: there is no key.pem in this folder',
    );
    expect(conform(nobody, '--publisher', 'no publisher').err).to.include(
      'no publisher: there is no key.pem in this folder',
    );
  });
});
