import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { BUILDER } from '../../../live/inference/tiny-models.ts';

const CLI = fileURLToPath(new URL('../../../../cli/watershed.js', import.meta.url));
const diagnose = (...options: string[]) =>
  spawnSync(process.execPath, [CLI, 'model', 'diagnose', join(BUILDER, 'llama-fp32-cpu'), ...options], {
    encoding: 'utf8',
  });

describe('watershed model diagnose', function () {
  this.timeout(120_000);

  it('verifies the output, and measures three contexts that fit the model', () => {
    const { status, stdout, stderr } = diagnose();
    expect(status, stderr).to.equal(0);
    expect(stdout).to.match(/^Device +cpu: .*Output +passed.* 0\.00%/s);
    expect(stdout.match(/^ +\d+(?= .*B$)/gm)!.map(Number)).to.deep.equal([8, 124, 496]);
  });

  for (const [option, message] of [
    ['--contexts=600', 'from 1 to 496 tokens'],
    ['--device=1', 'only the cuda provider'],
  ])
    it(`refuses ${option}, which cannot take effect`, () => {
      const { status, stderr } = diagnose(option);
      expect(status).to.equal(1);
      expect(stderr).to.include(message);
    });
});
