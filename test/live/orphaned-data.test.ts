import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { layOut } from '../../live/pilot/layout.ts';
import { findOrphanedData } from '../../live/pilot/orphaned-data.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from './pilot.ts';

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

  it('is not warned of while the hosts with contents stay as they are', () => {
    expect(warningsOf(paris, empty) + warningsOf(paris)).to.equal('');
  });

  it('is warned of if a cluster has other operators than it was founded with', () => {
    const pilot = pilotOf([paris, empty]);
    const clusters = [{ ...pilot.clusters[0]!, operators: { count: 2, threshold: 1 } }];
    expect(findOrphanedData({ ...pilot, clusters }, folder).join()).to.match(
      /^europe was founded with .*count: 1.* new cluster/,
    );
  });

  it('is warned of if such a host is renamed, keeps pods no more, or moves', () => {
    for (const changed of [{ name: 'union/paris' }, { types: ['gateway'] }])
      expect(warningsOf({ ...paris, ...changed })).to.match(
        /europe\.paris holds pods.*deletions and policy changes will not reach/,
      );
    expect(warningsOf({ ...paris, region: 'eu/de' })).to.contain('moves from eu/fr to eu/de');
  });
});
