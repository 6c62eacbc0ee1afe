import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const TABLE = `model,batch_size,prompt_size,prompt_time,token_time
big,1,100,2000,50
big,8,100,9000,80
small,1,100,10,1
`;
const SCENARIO = `scenario: mine
duration: 1min
include: [regions.yaml, models.yaml, machines.yaml, mine.yaml]
models: { big: { memory: 8GB, reads: 1, writes: 1 } }
demands: { equal: { gaps: [100%, 100%], contextTokens: [100, 100], generatedTokens: [21, 21] } }
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: { profile: big, models: [big] } } }
users:
  - { in: france, people: 1, rate: 12/min, demand: equal, asks: [{ model: big }] }
`;

describe('watershed profile', () => {
  let folder: string;
  const watershed = (line: string) =>
    spawnSync(process.execPath, [CLI, ...line.split(' ')], { cwd: folder, encoding: 'utf8' });
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-profile-'));
    writeFileSync(join(folder, 'times.csv'), TABLE);
    writeFileSync(join(folder, 'scenario.yaml'), SCENARIO);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('writes an include file whose times a run then shows', () => {
    const fitted = watershed('profile times.csv --model big --out mine.yaml');
    expect(fitted.stderr).to.include('extrapolated beyond 8 requests or 800 prompt tokens');
    expect(watershed('profile times.csv --model big').stdout).to.equal(
      readFileSync(join(folder, 'mine.yaml'), 'utf8'),
    );
    expect(watershed('run scenario.yaml').stdout).to.match(/all requests +3\.0\d \/ 3\.0\d \/ 3\.0\d/);
  });

  it('asks for a filter, and does not overwrite a file', () => {
    const mixed = watershed('profile times.csv');
    expect([mixed.status, mixed.stdout]).to.deep.equal([64, '']);
    expect(mixed.stderr).to.include('times.csv: the table has rows for "big", "small"');
    expect(watershed('profile times.csv --model big --out times.csv').stderr).to.include('use --force');
  });
});
