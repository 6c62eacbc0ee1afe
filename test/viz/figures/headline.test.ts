import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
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
    const { status, said } = watershed(
      folder,
      ...`${line} --seeds 1..5 --jobs 1`.split(' '),
      '--metrics',
      metrics,
    );
    expect(status, said).to.equal(0);
    return said.trim();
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
