import { expect } from 'chai';
import type { ClusterView } from '../../../live/ops/cluster-view.ts';
import { checkRoutes, routeModels } from '../../../live/ops/model-routes.ts';
import { MEMBER_TRUST } from '../../../live/ops/service-report.ts';

/** Routes `acme/chat` at a gateway that expects it. The other member has just joined, unless `changes` say otherwise. */
function routeWith(changes: object, others: object = {}) {
  const report = { trust: MEMBER_TRUST, defaultRegions: ['eu'], configured: [], upstreams: [] };
  const view = {
    node: {
      gateway: {},
      models: null,
      config: { parameters: {}, models: [{ name: 'acme/chat', requiredMemoryBytes: 1 }] },
    },
    members: [
      { name: 'paris', types: ['gateway', 'index'], state: 'alive', pinned: [], report },
      { name: 'lyon', types: ['compute'], state: 'alive', pinned: [], report: null, ...changes },
    ],
    peerings: [],
    missingPaths: [],
    ...others,
  } as unknown as ClusterView;
  return { view, route: routeModels(view).find(({ model }) => model === 'acme/chat')! };
}

function diagnose(changes: object = {}) {
  const { view, route } = routeWith(changes);
  return { state: route.state, messages: [...checkRoutes(view, [route])].map(({ message }) => message) };
}

describe('the route of a model without a known provider', () => {
  it('is not checked while a new compute node has not named its models', () => {
    expect(diagnose()).to.deep.equal({ state: 'unknown', messages: [] });
  });

  for (const [condition, changes] of Object.entries({
    'reports no models': { report: { configured: [], upstreams: [], abilities: [] } },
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

describe('a blocked model, once all outages have ended,', () => {
  const provider = { pinned: ['acme/chat'] };
  const report = {
    region: 'eu/fr',
    trust: MEMBER_TRUST,
    memoryBytes: 2,
    offered: ['acme/chat'],
    configured: ['acme/chat'],
    upstreams: [],
    isDraining: false,
  };
  const reporting = (changes: object) => ({ ...provider, report: { ...report, ...changes } });
  const peered = (state: string) => ({ peerings: [{ name: 'spain', state, imports: ['acme/chat'] }] });
  const bridge = { types: ['bridge'], state: 'dead' };
  const cases: [condition: string, expected: string, member: object, others?: object][] = [
    ['its node is down', 'routed', { ...provider, state: 'dead' }],
    ['a node with unknown models is down', 'routed', { state: 'dead' }],
    ['its node is draining', 'routed', reporting({ isDraining: true })],
    ['its node is loading it', 'routed', reporting({ offered: [] })],
    ['the bridge to its cluster is down', 'routed', bridge, peered('down')],
    [
      'its node is loading it in another region',
      'overridable',
      reporting({ offered: [], region: 'asia/jp' }),
    ],
    ['its node has too little memory', 'blocked', reporting({ memoryBytes: 0 })],
    ['only a node with other models is down', 'blocked', { pinned: ['acme/other'], state: 'dead' }],
    ['its peering is suspended', 'blocked', bridge, peered('suspended')],
    ['its peering has expired', 'blocked', bridge, peered('expired')],
  ];
  for (const [condition, afterRecovery, member, others] of cases)
    it(`is ${afterRecovery} if ${condition}`, () => {
      expect(routeWith(member, others).route).to.include({ state: 'blocked', afterRecovery });
    });
});

describe('a model that the operators keep abroad', () => {
  const session = {
    cluster: 'japan',
    isLive: true,
    isTrusted: true,
    region: 'asia/jp',
    models: ['acme/far'],
  };
  const report = {
    trust: MEMBER_TRUST,
    defaultRegions: ['eu'],
    hasChosenRegions: true,
    configured: [],
    upstreams: [],
    sessions: [session],
  };
  const gateway = {
    name: 'paris',
    types: ['gateway', 'index', 'bridge'],
    state: 'alive',
    pinned: [],
    report,
  };

  function listMessages(members: object[], imports: string[]): string[] {
    const { view } = routeWith({}, { members, peerings: [{ name: 'japan', state: 'up', imports }] });
    return [...checkRoutes(view, routeModels(view))].map(({ message }) => message);
  }

  it('is no problem while the only compute node is down', () => {
    const down = { name: 'lyon', types: ['compute'], state: 'dead', pinned: ['acme/chat'], report: null };
    expect(listMessages([gateway, down], ['acme/far'])).to.deep.equal([
      'Members cannot use acme/chat: lyon, which provides it, is down.',
    ]);
  });

  it('is a problem if the cluster has no other model', () => {
    expect(listMessages([gateway], ['acme/far']).join()).to.include('`defaultRegions` allows only eu');
  });
});
