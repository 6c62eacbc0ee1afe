import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RunFolder } from '../../sim/record/files.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { summarize } from '../../sim/record/summary.ts';
import { bundleDigestPrinter } from './digest-bundle.ts';
import { digestsOf } from './digest-printer.ts';
import { FAULTY_DIGEST, faultyScenario } from './faulty-scenario.ts';
import { itLong } from '../support/long.ts';

describe('the digest of a run', function () {
  this.timeout(60_000);

  it('equals the pinned value for the fault scenario', () => {
    expect(digestsOf(faultyScenario()).digest).to.equal(FAULTY_DIGEST);
  });

  it('covers a scenario in which every fault has an effect and requests have varied outcomes', () => {
    const { world } = simulate(faultyScenario());
    for (const { label, fired, affected } of world.faults.counts) {
      expect(fired, label).to.be.at.least(1);
      expect(affected, label).to.be.greaterThan(0);
    }
    expect(new Set(world.users.requests.map(({ code }) => code)).size).to.be.greaterThan(3);
  });

  itLong('does not depend on earlier runs in the process', () => {
    const seeds = [1, 2, 3];
    const run = (seed: number): string => digestsOf(faultyScenario({ seed })).digest;
    const upwards = seeds.map(run);
    const downwards = seeds.toReversed().map(run).toReversed();
    expect(downwards).to.deep.equal(upwards);
    expect(new Set(upwards).size).to.equal(seeds.length);
  });

  itLong('is the same in a process that runs nothing else', async () => {
    const program = `console.log(watershed.digestsOf(${JSON.stringify(faultyScenario())}).digest)`;
    const { stdout, stderr } = spawnSync(process.execPath, ['-'], {
      input: `${await bundleDigestPrinter()}\n${program}`,
      encoding: 'utf8',
    });
    expect(stdout.trim(), stderr).to.equal(digestsOf(faultyScenario()).digest);
  });

  it('is the same when traces and frames are recorded', () => {
    const path = mkdtempSync(join(tmpdir(), 'watershed-digest-'));
    try {
      const scenario = faultyScenario();
      const folder = new RunFolder(path, scenario, headerOf(scenario), true);
      const simulation = simulate(scenario, { reel: folder, watchers: [folder.trace!] });
      const { verdict, reasons } = simulation.verdict();
      folder.close(summarize(simulation.world, verdict, reasons, 1));
      expect(simulation.world.windows).to.deep.equal(digestsOf(scenario).windows);
      expect(simulation.world.digest()).to.equal(digestsOf(scenario).digest);
      expect(readFileSync(join(path, 'trace.jsonl'), 'utf8').split('\n').length).to.be.greaterThan(10_000);
    } finally {
      rmSync(path, { recursive: true, force: true });
    }
  });

  itLong('is the same with encoded messages, per-node peer numbers and reversed map order', () => {
    const { world } = simulate(faultyScenario(), { isChecking: true });
    expect(world.windows).to.deep.equal(digestsOf(faultyScenario()).windows);
  });
});
