import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { explain } from '../../../viz/why/why.ts';
import { load } from '../../sim/support/scenario-text.ts';
import { recordRun } from '../support/recorded-run.ts';

const SCENARIO = `
scenario: why-a-setting
duration: 4min
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 } }
clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { node: { types: [gateway, index], count: 4 } }
governance:
  ballot: 30s
  tracks: { emergency: { lasts: 50s } }
  proposals:
    - { at: 10s, name: try-more, parameters: { retries: 5 } }
    - { at: 80s, name: calm-down, track: emergency, parameters: { retries: 0 } }
faults: [{ at: 20s, for: 40s, crash: france/node-4 }]
`;

describe('the explanation of a node’s setting', () => {
  const run = join(mkdtempSync(join(tmpdir(), 'watershed-why-')), 'run');
  before(() => recordRun(run, load(SCENARIO)));
  after(() => rmSync(join(run, '..'), { recursive: true }));

  const why = async (name: string, setting: string, atS = 240): Promise<string> => {
    const reasons = await explain({ run, subject: 'node', name, atUs: atS * 1e6, setting });
    return (reasons as { lines: string[] }).lines.slice(1).join('\n');
  };

  it('names the decision, its start time and the previous value', async () => {
    const first = await why('france/node-1', 'retries', 70);
    expect(first).to.match(
      /^retries at france\/node-1 since 0:4\d.*: 5 instead of 2, by “try-more” \(decision 1\)\.$/,
    );
    const last = await why('france/node-1', 'retries');
    expect(last).to.include('5 instead of 0, because “calm-down” (decision 2) expired.');
    expect(last).to.include(': 0 instead of 5, by “calm-down” (decision 2)');
  });

  it('reports that the node received the decision late', async () => {
    expect(await why('france/node-4', 'retries', 70)).to.match(
      /in force for \d+ s before this node received it/,
    );
  });

  it('reports that no decision has changed the setting', async () => {
    expect(await why('france/node-1', 'heartbeat')).to.include('No decision has changed heartbeat');
  });
});
