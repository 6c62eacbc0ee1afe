import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { explain } from '../../../viz/why/why.ts';
import { load } from '../../sim/support/scenario-text.ts';
import { recordRun } from '../support/recorded-run.ts';

const SCENARIO = `
scenario: two-releases
duration: 2min
start: settled
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 } }
models:
  coop/chat: { memory: 1GB, reads: 16000, writes: 400, size: 20MB, versions: [{}, {}, {}] }
clusters:
  coop:
    region: eu/fr
    nodes:
      hub: { types: [gateway, index, compute], trust: verified, gpuMemory: 12GB, publishes: [coop/chat] }
      gpu: { types: [compute], count: 2, trust: verified, gpuMemory: 12GB, models: [coop/chat], modelDisk: 50MB }
      small: { types: [compute], trust: verified, gpuMemory: 12GB, models: [coop/chat], modelDisk: 30MB }
orders:
  - { at: 10s, release: { model: coop/chat, version: 2 } }
  - { at: 30s, release: { model: coop/chat, version: 3 } }
`;

describe('the explanation of a model', () => {
  let folder: string;
  before(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-why-'))));
  after(() => rmSync(folder, { recursive: true }));

  it('says what a release waits for on each node', async () => {
    const run = join(folder, 'run');
    recordRun(run, load(SCENARIO));
    const reasons = await explain({ run, subject: 'model', name: 'coop/chat', atUs: 120e6 });
    const text = (reasons as { lines: string[] }).lines.join('\n');
    expect(text, text)
      .to.include('Version 3 runs on coop/gpu-1 and coop/gpu-2.')
      .and.include('Waiting to install version 2: another node is the canary')
      .and.include('Waiting to install version 3: this node must first finish its trial')
      .and.include('Deleted version 1: version 3 of coop/chat needs the disk space.')
      .and.include('Waiting to install version 3: it does not fit on the disk');
  });
});
