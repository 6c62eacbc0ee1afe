import { expect } from 'chai';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { COOP, csvOfMembers, sampleMembers, TABLE } from '../../sim/aggregate/member-support.ts';
import { watershed } from '../../viz/support/study-folders.ts';

describe('a pair of aggregate runs with the same members', function () {
  this.timeout(60_000);
  let folder: string;
  const run = (line: string) => watershed(folder, ...line.split(' '));

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-pair-'));
    writeFileSync(join(folder, 'data.csv'), csvOfMembers(sampleMembers(20)));
    writeFileSync(join(folder, 'low.yaml'), COOP + TABLE);
    writeFileSync(join(folder, 'high.yaml'), COOP.replace('10EUR', '50EUR') + TABLE);
    expect(run('run low.yaml --out low').status).to.equal(0);
  });
  after(() => rmSync(folder, { recursive: true }));

  // The second run's members are fitted to the higher fee, so they would seem to lose nothing by it.
  it("is refused if each run takes its own prices for today's", () => {
    run('run high.yaml --out high');
    const { status, output } = run('view low high --export pair.html');
    expect(status, output).to.equal(64);
    expect(output).to.contain('aggregate: { today:');
  });

  it('opens if both runs assume the same prices today', () => {
    watershed(folder, 'run', 'high.yaml', '--set', 'aggregate.today={ fixed: 10EUR }', '--out', 'stated');
    run('run low.yaml --set economy.fixed=50EUR --out raised');
    for (const other of ['stated', 'raised'])
      expect(run(`view low ${other} --export pair.html`).status, other).to.equal(0);
  });
});
