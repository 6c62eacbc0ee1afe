import { expect } from 'chai';
import { apiKeysIn, hasKeysUpTo } from '../../../../core/economy/api-keys/key-status.ts';
import { KeyCluster } from './key-cluster.ts';

describe("reservations of an API key's quota", () => {
  it('count the running requests of this gateway and of the others', () => {
    const rig = new KeyCluster();
    const grant = rig.create('a', { quotaTokens: 1_000 });
    rig.reserve('a', grant, 1, 600);
    expect(rig.verdictAt('a', 1)).to.equal('granted');
    rig.reserve('b', grant, 1, 600);
    expect(rig.verdictAt('b', 1)).to.equal('granted');
    for (const name of rig.names) {
      rig.reserve(name, grant, 2, 1);
      expect(rig.verdictAt(name, 2), name).to.equal('refused');
      rig.reserve(name, grant, 2, 0);
    }
    rig.spend('a', grant, 399);
    rig.reserve('a', grant, 1, 0);
    rig.reserve('c', grant, 3, 1);
    expect(rig.verdictAt('c', 3)).to.equal('granted');
    rig.reserve('c', grant, 4, 1);
    expect(rig.verdictAt('c', 4)).to.equal('refused');
  });

  it('wait two seconds for a silent gateway, and forget its requests with its lease', () => {
    const rig = new KeyCluster();
    const grant = rig.create('a', { quotaTokens: 1_000 });
    rig.reserve('b', grant, 1, 1_000);
    rig.wait(5);
    rig.crash('b');
    rig.reserve('a', grant, 1, 10);
    expect(rig.verdictAt('a', 1)).to.equal('pending');
    rig.wait(2);
    expect(rig.verdictAt('a', 1)).to.equal('refused');
    rig.wait(30);
    expect(rig.verdictAt('a', 1)).to.equal('granted');
  });

  it("are made only by the key's owner", () => {
    const rig = new KeyCluster();
    const grant = rig.create('a', { quotaTokens: 1_000 });
    rig.reserve('a', grant, 1, 1_000, 'b');
    rig.reserve('a', grant, 2, 1);
    expect(rig.verdictAt('a', 2)).to.equal('granted');
  });

  it('expire if their end is lost', () => {
    const rig = new KeyCluster(['a']);
    const grant = rig.create('a', { quotaTokens: 1_000 });
    rig.reserve('a', grant, 1, 1_000);
    rig.reserve('a', grant, 2, 1);
    rig.wait(19 * 60);
    expect(rig.verdictAt('a', 2)).to.equal('refused');
    rig.wait(2 * 60);
    rig.reserve('a', grant, 3, 1);
    expect(rig.verdictAt('a', 3)).to.equal('granted');
  });
});

describe('a refresh of API keys', () => {
  it("fetches a key that the gateway has missed, even if it is the cluster's first", () => {
    const rig = new KeyCluster();
    for (let i = 0; i < 2; i++) {
      rig.cutOff = ['c'];
      const grant = rig.create('a');
      rig.cutOff = [];
      expect(rig.statusAt('c', grant)).to.equal('unknown');
      rig.refresh('c');
      expect(rig.statusAt('c', grant)).to.equal('active');
    }
  });

  it('rules out a key only after a majority has replied', () => {
    const rig = new KeyCluster();
    rig.create('a');
    rig.wait(0.5);
    const sinceUs = rig.nowOf(rig.station('c')).monoUs;
    rig.cutOff = ['c'];
    rig.refresh('c');
    expect(hasKeysUpTo(rig.node('c'), sinceUs)).to.equal(false);
    rig.cutOff = ['a'];
    rig.refresh('c');
    expect(hasKeysUpTo(rig.node('c'), sinceUs)).to.equal(true);
  });

  it('starts no replication in a cluster without keys', () => {
    const rig = new KeyCluster();
    rig.refresh('a');
    expect(rig.names.map((name) => apiKeysIn(rig.node(name)))).to.deep.equal([null, null, null]);
  });
});
