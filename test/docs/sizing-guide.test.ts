/** Runs the sizing guide's commands in a shell, with a local hub, and compares the results that it shows. */
import { expect } from 'chai';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ScriptedHub } from '../live/models/scripted-hub.ts';
import { ROOT } from '../support/repository.ts';
import { describeLong } from '../support/long.ts';
import { QWEN3_32B } from './qwen3-32b.ts';
import { refreshExcerpt } from './shown-output.ts';

const PAGE = readFileSync(join(ROOT, 'docs/guides/sizing.md'), 'utf8');

function blocksIn(language: string): string[] {
  return [...PAGE.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, one, code]) =>
    one === language ? code : [],
  );
}

describeLong('the sizing guide', () => {
  it('has commands that give the results that it shows', async function () {
    this.timeout(600_000);
    const cwd = mkdtempSync(join(tmpdir(), 'watershed-sizing-'));
    const hub = await ScriptedHub.open();
    const env = { HF_ENDPOINT: hub.url, HF_HOME: cwd, NODE: process.execPath, ROOT };
    const shell = (code: string) =>
      promisify(execFile)(
        '/bin/sh',
        ['-c', code.replace('npx watershed', '"$NODE" "$ROOT/cli/watershed.js"')],
        { cwd, env },
      );
    try {
      hub.repositories.set('Qwen/Qwen3-32B', { files: { 'config.json': JSON.stringify(QWEN3_32B) } });
      writeFileSync(join(cwd, 'sizing.yaml'), blocksIn('yaml')[0]);
      const [estimate, sweep, calibrate] = blocksIn('sh');
      expect((await shell(estimate)).stderr).to.equal(blocksIn('text')[0]);
      const excerpt = blocksIn('text')[1];
      expect(refreshExcerpt(excerpt, (await shell(sweep)).stdout)).to.equal(excerpt);

      await shell(`${estimate.trim()} --precision fp8 --force`);
      expect((await shell(sweep)).stdout).to.include('speed=100%: 1 × server.');

      expect((await shell(calibrate)).stderr).to.include('it was calibrated with two');
    } finally {
      hub.close();
      rmSync(cwd, { recursive: true, force: true });
    }
  });
});
