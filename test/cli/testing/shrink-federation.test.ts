import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { checkProperty, loadExtensions, loadScenario, simulate } from '../../../sim/index.ts';
import { TOWN, useFolders } from '../../sim/extensions/support.ts';
import { itLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const FILES = {
  'town.yaml': `${TOWN}faults: [{ at: 12s, crash: town/compute }]\n`,
  'calm.yaml': TOWN,
  'served.ts': `export default { invariants: { served: { onRequest: ({ outcome }) => outcome !== 'NO_CAPABLE_NODE' } } };`,
  'up.ts': 'export default { invariants: { up: { onSecond: ({ nodes }) => nodes.every((n) => n.isUp) } } };',
};

describe('shrinking for your own invariant', function () {
  this.timeout(120_000);
  const { write } = useFolders();
  let folder: string;
  beforeEach(() => (folder = dirname(write(FILES))));
  const at = (name: string) => join(folder, name);
  const options = () => ({ runs: 10, kinds: ['crash' as const], out: at('found/x.yaml') });
  const shrink = (...more: string[]) =>
    spawnSync(process.execPath, [CLI, 'shrink', 'town.yaml', '--extension', 'served.ts', ...more], {
      cwd: folder,
      encoding: 'utf8',
    }).stdout.replace(/\s+/g, ' ');

  itLong('suggests --keep-federation if no fault is left, and then keeps the nodes and the fault', () => {
    expect(shrink()).to.match(/ 0 faults.*hint: .*--keep-federation/);
    expect(shrink('--keep-federation'))
      .to.match(/ 4 nodes, .* 1 fault,/)
      .and.not.contain('hint');
  });

  itLong('writes short YAML from checkProperty', async () => {
    const extensions = await loadExtensions([at('up.ts')]);
    const scenario = loadScenario(at('calm.yaml'), { extensions });
    expect(() => checkProperty(scenario, () => true, options())).to.throw(
      `x.yaml --extension ${relative('.', at('up.ts'))}`,
    );
    expect(readFileSync(at('found/x.yaml'), 'utf8').split('\n').length).to.be.below(40);
    const found = loadScenario(at('found/x.yaml'), { extensions });
    expect([found.nodes.length, found.faults.length]).to.deep.equal([4, 1]);
    expect(simulate(found).verdict().reasons[0]).to.match(/^up: /);
  });

  it('saves each improvement of checkProperty before the next run', () => {
    const out = at('found.json');
    const saved = new Set<string>();
    const fails = ({ world }: ReturnType<typeof simulate>) => {
      if (existsSync(out)) saved.add(readFileSync(out, 'utf8'));
      return world.scenario.faults.length === 0;
    };
    expect(() => checkProperty(loadScenario(at('calm.yaml')), fails, { ...options(), out })).to.throw();
    expect(saved.size).to.be.above(1);
  });

  it('writes YAML for a failed property, or JSON and the reason', () => {
    const scenario = loadScenario(at('calm.yaml'));
    expect(() => checkProperty({ ...scenario }, () => false, options())).to.throw(
      /JSON instead.*copied[^]*x\.json$/,
    );
    // This property holds for any scenario that was loaded again.
    const isCopy = ({ world }: ReturnType<typeof simulate>) => world.scenario.models !== scenario.models;
    expect(() => checkProperty(scenario, isCopy, options())).to.throw(/does not reproduce[^]*x\.json$/);
    expect(existsSync(at('found/x.yaml'))).to.equal(false);
    expect(() =>
      checkProperty(scenario, ({ world }) => world.scenario.faults.length === 0, options()),
    ).to.throw(/x\.yaml$/);
    expect(loadScenario(at('found/x.yaml')).faults).to.have.length(1);
  });
});
