import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { metricCharts } from '../../../viz/figures/study-charts.ts';
import { openStudy, readStudyData, VIEW_LIMITS } from '../../../viz/study/study-reader.ts';
import { CO_OP, readCsv, watershed } from '../support/study-folders.ts';

const FRAGILE = `${CO_OP}
aggregate:
  hardware: { price: 900EUR, upkeep: 0EUR }
  insolvency: credit-limit
  exit: { name: net-contribution, memory: 3 }
`;

describe('exits and insolvencies in a study', () => {
  let folder: string;
  function study(line: string, metrics: string): string {
    const { status, output } = watershed(
      folder,
      ...`${line} --seeds 1..5 --jobs 1`.split(' '),
      '--metrics',
      metrics,
    );
    expect(status, output).to.equal(0);
    return output.trim();
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-headline-'));
    writeFileSync(join(folder, 'two.yaml'), FRAGILE);
    writeFileSync(join(folder, 'one.yaml'), FRAGILE.replace(/ {2}germany.*\n/, ''));
  });
  after(() => rmSync(folder, { recursive: true }));

  it('lead the headline, ahead of significant changes in money', () => {
    expect(
      study('sweep two.yaml --set aggregate.hardware.upkeep=0EUR,9000EUR', 'covered,insolvent'),
    ).to.match(/^“clusters insolvent” rises from 0 .* Every seed shows this/);
    expect(study('sweep two.yaml --set economy.levy=5%,20%', ': net levy,: left')).to.match(
      /^“france: left” rises .* “germany: left” goes from 0 % to 100 %/,
    );
  });

  it('have intervals within the number of clusters of the largest variant', () => {
    study('compare one.yaml two.yaml --set aggregate.hardware.upkeep=9000EUR --out sizes', 'insolvent');
    const [, two] = readCsv(join(folder, 'sizes/estimates.csv')).filter(
      ({ metric }) => metric === 'clusters_insolvent',
    );
    expect(two).to.include({ mean: '2', high: '2' });
  });
});

describe('a study of users who wait for their answers', () => {
  const WAITING = `
scenario: waiting
duration: 90s
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters: { france: { region: eu/fr, nodes: { gateway: 1, index: 1, helper: 1 } } }
users: [{ in: france, people: 2, think: 1s, demand: azure-code-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }]
faults: [{ at: 15s, for: 1s, pause: france/gateway-1 }]
`;
  let folder: string;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-waiting-'))));
  after(() => rmSync(folder, { recursive: true }));

  it('opens on the total, and marks the share in the terminal and in every chart', async () => {
    writeFileSync(join(folder, 's.yaml'), WAITING);
    const line =
      'sweep s.yaml --set faults.0.for=1s,40s --seeds 1..5 --jobs 1 --fast --metrics answered --out out';
    expect(watershed(folder, ...line.split(' ')).output).to.match(
      /answered, %[^a-z]*†.*“requests sent” falls/,
    );
    const out = join(folder, 'out');
    const study = await readStudyData(out, openStudy(out), VIEW_LIMITS);
    const { metric } = study.headline;
    expect(study.metrics[metric]).to.include({ name: 'answers', column: 'answered_pct_numerator' });
    const areMarked = (at: number) =>
      metricCharts(study, at).map(({ subtitle }) => subtitle.startsWith('Not like for like'));
    expect(areMarked(metric)).to.deep.equal([false, false]);
    expect(areMarked(metric + 1)).to.deep.equal([true, true]);
  });
});
