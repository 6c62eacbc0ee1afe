import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { RedisServer } from '../support/redis-server.ts';

const CLI = fileURLToPath(new URL('../../cli/watershed.js', import.meta.url));
const SCENARIO = `scenario: idle
duration: 1s
include: [regions.yaml]
clusters:
  town: { region: eu/fr, nodes: { door: { types: [gateway, index], trust: verified } } }
`;

describe('a study over Redis', () => {
  it('writes the same files as a local one, with a design and a target width', async function () {
    this.timeout(120_000);
    const server = (await RedisServer.start()) ?? this.skip();
    const cwd = mkdtempSync(join(tmpdir(), 'watershed-study-redis-'));
    writeFileSync(join(cwd, 'idle.yaml'), SCENARIO);
    writeFileSync(join(cwd, 'rows.csv'), 'duration (s)\n1\n1.5\n1\n');
    const worker = spawn(process.execPath, [CLI, 'worker', '--redis', server.url, '--jobs', '1'], {
      stdio: 'ignore',
    });
    async function filesOf(out: string, ...where: string[]) {
      // No run sends a request, so this count is the same in all runs and needs two checks with at least 60
      // seeds.
      const words = [
        'sweep',
        'idle.yaml',
        '--design',
        'rows.csv',
        '--until-width',
        'requests=1',
        '--out',
        out,
      ];
      const { stdout } = await promisify(execFile)(process.execPath, [CLI, ...words, ...where], { cwd });
      expect(stdout).to.contain('Stopped at 79 seeds');
      const files = readdirSync(join(cwd, out)).filter((file) => file !== 'parts');
      expect(files).to.include.members(['measures.csv', 'differences.csv', 'study.json']);
      return files.map((file) => [file, readFileSync(join(cwd, out, file), 'utf8')]);
    }
    try {
      expect(await filesOf('there', '--redis', server.url)).to.deep.equal(
        await filesOf('here', '--jobs', '2'),
      );
    } finally {
      worker.kill('SIGKILL');
      await server.stop();
      rmSync(cwd, { recursive: true });
    }
  });
});
