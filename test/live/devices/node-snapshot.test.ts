import { expect } from 'chai';
import { createNode } from '../../../core/node/node-state.ts';
import type { LiveIds } from '../../../live/base/identity.ts';
import { restoreNode, saveNode } from '../../../live/devices/node-snapshot.ts';
import { Rig } from '../../support/rig.ts';

describe('the saved state of a node', () => {
  it('keeps sets, which the ledger and the validators use as caches', () => {
    const node = new Rig().start().node('front');
    Object.assign(node.features, { cache: new Set(['a', 'b']) });
    const restored = createNode(node.self, node.given, node.pure);
    restoreNode(restored, JSON.parse(JSON.stringify(saveNode(node, { all: [] } as unknown as LiveIds))));
    expect(restored.features).to.have.deep.property('cache', new Set(['a', 'b']));
  });

  it('can be restored with features that its release did not have', () => {
    const rig = new Rig().start();
    const node = rig.node('front');
    const saved = saveNode(node, { all: [] } as unknown as LiveIds);
    const fieldsAt = (place: number): Record<string, unknown> =>
      (saved.objects[place] as { fields: Record<string, unknown> }).fields;
    const [place] = fieldsAt(0)['features'] as [number];
    delete fieldsAt(place)['governance'];
    const restored = createNode(node.self, node.given, node.pure);
    restoreNode(restored, saved);
    expect(restored.features).to.deep.equal(node.features);
  });
});
