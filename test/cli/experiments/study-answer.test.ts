import { expect } from 'chai';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readStudy } from '../../../sim/study/study-folder.ts';
import { FLEET, watershed } from '../../viz/support/study-folders.ts';

/** France has no compute node. If it may use Germany's, that node is overloaded. */
const NEIGHBOURS = `
scenario: neighbours
duration: 70s
include: [regions.yaml]
objective: { latency: 2s }
models: { chat: { memory: 16GB, reads: 1000000, writes: 100 } }
demands: { short: { gaps: [90%, 110%], contextTokens: 10, generatedTokens: 100 } }
templates:
  door: { types: [gateway, index, bridge] }
  gpu: { types: [compute], gpuMemory: 24GB, models: [chat], slots: 2 }
clusters:
  france: { region: eu/fr, nodes: { door: 1 } }
  germany: { region: eu/de, exports: [chat], nodes: { door: 1, gpu: 1 } }
peerings: full-mesh
users:
  - { in: france, people: 9, rate: 42/min, deadline: 20s, demand: short, asks: [{ model: chat, regions: home }] }
  - { in: germany, people: 9, rate: 100/min, deadline: 20s, demand: short, asks: [{ model: chat }] }
`;

describe('the opening of a sweep', () => {
  let folder: string;
  const sweep = (line: string) =>
    watershed(folder, 'sweep', ...`${line} --fast --jobs 1 --intervals t`.split(' '));

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-answer-'));
    writeFileSync(join(folder, 'fleet.yaml'), FLEET);
    writeFileSync(join(folder, 'no-objective.yaml'), FLEET.replace(/objective.*/, ''));
    writeFileSync(join(folder, 'neighbours.yaml'), NEIGHBOURS);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('gives the smallest fleet for the goal, in the terminal and in JSON', () => {
    const { output } = sweep(
      'fleet.yaml --set clusters.town.nodes.gpu.count=1,3,4 --seeds 1..2 --goal 95% --out out',
    );
    expect(output.trim()).to.match(
      /^The smallest fleet that meets the objective for 95 % of requests is 3 × gpu\./,
    );
    const { goal, answers } = readStudy(join(folder, 'out')).sizing!;
    expect([goal, answers[0].smallest]).to.deep.equal([95, 3]);
  });

  it('refuses a goal that cannot take effect, before any run', () => {
    for (const [line, problem] of [
      ['fleet.yaml --set users.0.people=1,2 --goal 95', 'needs a varied number of compute nodes'],
      ['no-objective.yaml --set clusters.town.nodes.gpu.count=1,2 --goal 95', 'with a latency objective'],
      ['fleet.yaml --set clusters.town.nodes.gpu.count=1,2 --goal 0.95', 'Expected a percentage'],
    ]) {
      const { status, output } = sweep(`${line} --out refused`);
      expect(output).to.contain(problem);
      expect(status).not.to.equal(0);
    }
    expect(existsSync(join(folder, 'refused'))).to.equal(false);
  });

  it('names the clusters that a total hides, and shows them in the default table', () => {
    const { output } = sweep('neighbours.yaml --set users.0.asks.0.regions=home,anywhere --seeds 1..5');
    expect(output)
      .to.match(/“within objective” falls .* Cluster france moves against the total: it rises from 0 %/)
      .and.match(/Cluster germany moves most: it falls from 100 %.* “answered” goes from/)
      .and.match(
        /means with .* france: within objective, % 0 .* germany: within objective, % 100 .* get no star/,
      );
  });
});
