import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { Deadlines } from '../../core/kernel/deadlines.ts';
import type * as Library from '../../index.ts';
import { fileURLToPath } from 'node:url';

const BUNDLE = new URL('../../dist/bundle/', import.meta.url);
const SCENARIO = fileURLToPath(new URL('../../scenarios/streaming.yaml', import.meta.url));

describe('the bundled command line', function () {
  this.timeout(120_000);
  let bundled: typeof Library;
  let compiled: typeof Library;

  before(async () => {
    bundled = await import(new URL('index.js', BUNDLE).href);
    compiled = await import(new URL('../index.js', BUNDLE).href);
  });

  const run = ({ loadScenario, simulate }: typeof Library) =>
    simulate(loadScenario(SCENARIO), { untilUs: 20_000_000 });

  it('gives extensions the exports of the library', () => {
    expect(Object.keys(bundled)).to.deep.equal(Object.keys(compiled));
  });

  it('has the digest and check counts of the library', () => {
    const [one, other] = [bundled, compiled].map(run);
    expect(one.world.digest()).to.equal(other.world.digest());
    expect(one.checker.counts()).to.deep.equal(other.checker.counts());
  });

  it('keeps the class names that node snapshots store', () => {
    const { node } = run(bundled).world.machines.find((one) => one.node.gateway !== null)!;
    expect(node.gateway!.searcher.searches.deadlines.constructor.name).to.equal(Deadlines.name);
  });

  it('includes the licences of the packages that it contains', () => {
    const lines = readFileSync(new URL('LICENSES.txt', BUNDLE), 'utf8').split('\n');
    expect(lines).to.include.members(['yaml', 'zod', 'MIT License']);
  });
});
