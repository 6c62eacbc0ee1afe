import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { layOut } from '../../../live/pilot/layout.ts';
import { findOrphanedData } from '../../../live/pilot/orphaned-data.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../support/pilot.ts';

describe('a scenario that is edited between two starts', () => {
  const folder = makeFolder();
  const paris = pilotNode('europe/paris', 'eu/fr', ['pod-host']);
  const empty = pilotNode('europe/lyon', 'eu/fr', ['gateway', 'pod-host']);
  const warningsOf = (...nodes: object[]): string =>
    findOrphanedData(pilotOf(nodes as never), folder).join('\n');

  before(async () => {
    const [laidOut] = await layOut(pilotOf([paris, empty]), { folder });
    mkdirSync(join(laidOut!.folder, 'contents'));
    writeFileSync(join(laidOut!.folder, 'contents', 'abc'), 'a diary');
  });
  after(() => removeFolder(folder));

  it('causes no warning if the hosts that store data are unchanged', () => {
    expect(warningsOf(paris, empty) + warningsOf(paris)).to.equal('');
  });

  it("causes a warning if a cluster's operators differ from its founders", () => {
    const pilot = pilotOf([paris, empty]);
    const clusters = [{ ...pilot.clusters[0]!, operators: { count: 2, threshold: 1 } }];
    expect(findOrphanedData({ ...pilot, clusters }, folder).join()).to.match(
      /^europe was founded with .*count: 1.* new cluster/,
    );
  });

  it('causes a warning if a host that stores data is renamed, loses its pod-host role, or moves', () => {
    for (const changed of [{ name: 'union/paris' }, { types: ['gateway'] }])
      expect(warningsOf({ ...paris, ...changed })).to.match(
        /europe\.paris holds pods.*deletions and policy changes will not reach/,
      );
    expect(warningsOf({ ...paris, region: 'eu/de' })).to.contain('moves from eu/fr to eu/de');
  });
});
