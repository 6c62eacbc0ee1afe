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
});
