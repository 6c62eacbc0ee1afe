import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Summary } from '../../../sim/record/summary.ts';
import type { StudyReport } from '../../../sim/study/report.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIO = `
scenario: town
duration: 2min
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 1 } }
users:
  - { in: fr, people: 3, rate: 10/min, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }
`;

describe('--fast', function () {
  this.timeout(120_000);
  let folder: string;
  let summary: Summary;
  const watershed = (line: string) =>
    spawnSync(process.execPath, [CLI, ...line.split(' ')], { cwd: folder, encoding: 'utf8' });

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-fast-'));
    writeFileSync(join(folder, 'town.yaml'), SCENARIO);
    summary = JSON.parse(watershed('run town.yaml --fast --json').stdout) as Summary;
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('is recorded, so that the saved scenario reproduces the run', () => {
    const { stdout, stderr } = watershed('run runs/town-1-fast/scenario.json --out again');
    expect(stderr).to.include('recorded with --fast');
    expect(stdout)
      .to.include(summary.digest)
      .and.to.match(/^checks .*\n +fast mode skips most invariants$/m)
      .and.to.match(/fast +omits most stream pieces/);
  });

  it('applies to a study, whose runs a full study does not reuse', () => {
    const sweep = (flag: string) => {
      const { stdout } = watershed(
        `sweep town.yaml --set parameters.retries=2,1 --seeds 1..2 --jobs 1 --out study --json${flag}`,
      );
      return (JSON.parse(stdout) as StudyReport).variants[0];
    };
    const fast = sweep(' --fast');
    expect([fast.fast, fast.runs[0].digest]).to.deep.equal([summary.fast, summary.digest]);
    expect(readFileSync(join(folder, 'study/runs.csv'), 'utf8')).to.include(',fast,');
    const full = sweep('');
    expect(full).not.to.have.property('fast');
    expect(full.runs[0].digest).not.to.equal(summary.digest);
  });

  it('names the feature that keeps it from omitting messages', () => {
    const { stderr } = watershed('run town.yaml --fast --set network.loss=1% --quiet --out lossy');
    expect(stderr.replace(/\s+/g, ' ')).to.match(/only skips checks.*town has background message loss/);
  });

  it('is refused together with --checks', () => {
    const { status, stderr } = watershed('run town.yaml --fast --checks all');
    expect(status).to.equal(64);
    expect(stderr).to.match(/--fast.*--checks/);
  });
});
