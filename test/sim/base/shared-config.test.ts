import { expect } from 'chai';
import { plainConfig } from '../../../core/schema/config.ts';
import { World } from '../../../sim/world/world.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

describe('the configuration of a simulated node', () => {
  const nodes = tinyScenario().nodes.map((node) => ({ ...node, isQueueElastic: true }));
  const { machines } = new World(tinyScenario({ nodes }));
  const [one, other] = machines.filter(({ spec }) => spec.cluster === machines[0].spec.cluster);

  it('shares cluster-wide values, and caches its own manifest and certificate', () => {
    const left = one.node.config;
    const right = other.node.config;
    expect(left.parameters).to.equal(right.parameters);
    expect(left.genesis).to.equal(right.genesis);
    expect([left.manifest.id, right.manifest.id]).to.deep.equal([one.peer, other.peer]);
    expect(left.certificate!.subject).to.equal(one.peer);
    expect(left.certificate).to.equal(left.certificate);
    expect(left.manifest).to.equal(left.manifest);
  });

  it('has the same fields and values as its plain copy', () => {
    const { config } = one.node;
    const plain = plainConfig(config);
    for (const [name, value] of Object.entries(plain)) expect(config).to.have.property(name, value);
    const getters = Object.getOwnPropertyNames(Object.getPrototypeOf(config) as object);
    const isSet = (name: string) => name !== 'constructor' && Reflect.get(config, name) !== undefined;
    expect(Object.keys(plain)).to.have.members(getters.filter(isSet));
  });
});
