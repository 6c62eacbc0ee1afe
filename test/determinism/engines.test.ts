import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { loadScenario } from '../../sim/run/load.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { startBrowser } from '../viz/support/browser.ts';
import { bundleDigestPrinter } from './digest-bundle.ts';
import { digestsOf, type Digests } from './digest-printer.ts';
import { faultyScenario } from './faulty-scenario.ts';

const fileOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** The global that the bundle defines. */
declare const watershed: { digestsOf(scenario: ResolvedScenario): Digests };

describe('a run on another engine', function () {
  this.timeout(60_000);
  const scenarios = [
    faultyScenario(),
    faultyScenario({ seed: 2 }),
    loadScenario(fileOf('../../scenarios/pilot-three-clusters.yaml')),
  ];
  let here: Digests[];
  let bundle: string;

  before(async () => {
    here = scenarios.map(digestsOf);
    bundle = await bundleDigestPrinter();
  });

  it('has the same digests: Node 20', function () {
    // The engine is installed separately. As a dependency, it would replace `node` in every npm script.
    const engine = fileOf('./engines/node_modules/node-20/bin/node');
    if (!existsSync(engine)) this.skip();
    const program = `
        const digests = ${JSON.stringify(scenarios)}.map(watershed.digestsOf);
        console.log(JSON.stringify([process.versions.node, digests]));
      `;
    const { stdout, stderr } = spawnSync(engine, ['-'], {
      input: `${bundle}\n${program}`,
      encoding: 'utf8',
    });
    expect(stderr).to.equal('');
    const [engineVersion, there] = JSON.parse(stdout) as [string, Digests[]];
    expect(engineVersion).to.match(/^20\./);
    expect(there).to.deep.equal(here);
  });

  it('has the same digests: a browser @browser', async function () {
    const { browser, close } = await startBrowser(this);
    try {
      const page = await browser.newPage();
      await page.addScriptTag({ content: bundle });
      const there = await page.evaluate((all) => all.map(watershed.digestsOf), scenarios);
      expect(there).to.deep.equal(here);
    } finally {
      await close();
    }
  });
});
