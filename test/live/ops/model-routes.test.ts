import { expect } from 'chai';
import type { ClusterView } from '../../../live/ops/cluster-view.ts';
import { checkRoutes, routeModels } from '../../../live/ops/model-routes.ts';
import { MEMBER_TRUST } from '../../../live/ops/service-report.ts';

/** Diagnoses a gateway that expects `acme/chat`. The other member has just joined, unless `changes` say otherwise. */
function diagnose(changes: object = {}) {
  const report = { trust: MEMBER_TRUST, defaultRegions: ['eu'], configured: [], upstreams: [] };
  const view = {
    node: { gateway: {}, models: null, config: { parameters: {}, models: [{ name: 'acme/chat' }] } },
    members: [
      { name: 'paris', types: ['gateway', 'index'], state: 'alive', pinned: [], report },
      { name: 'lyon', types: ['compute'], state: 'alive', pinned: [], report: null, ...changes },
    ],
    peerings: [],
    missingPaths: [],
  } as unknown as ClusterView;
  const route = routeModels(view).find(({ model }) => model === 'acme/chat')!;
  return { state: route.state, messages: [...checkRoutes(view, [route])].map(({ message }) => message) };
}

describe('the route of a model without a known provider', () => {
  it('is not checked while a new compute node has not named its models', () => {
    expect(diagnose()).to.deep.equal({ state: 'unknown', messages: [] });
  });

  for (const [condition, changes] of Object.entries({
    'reports no models': { report: { configured: [], upstreams: [] } },
    'lists other models on its card': { pinned: ['acme/other'] },
    'is down': { state: 'dead' },
    'is not a compute node': { types: ['pod-host'] },
  }))
    it(`is blocked if the other member ${condition}`, () => {
      expect(diagnose(changes)).to.deep.equal({
        state: 'blocked',
        messages: ['Members cannot use acme/chat: no node or peered cluster provides it.'],
      });
    });
});
