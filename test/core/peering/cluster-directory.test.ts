import { expect } from 'chai';
import type { ClusterRecord } from '../../../core/schema/border-documents.ts';
import { clusterRecordHash } from '../../../core/peering/cluster-record.ts';
import { ageOf, byKey, type ClusterDirectory } from '../../../core/peering/cluster-directory.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { recordFor } from '../../support/agreements.ts';
import {
  envelopeOf,
  FEDERATION,
  namesOf,
  Rig,
  SECOND_US,
  type NodeSpec,
  countRefusals,
} from '../../support/rig.ts';

/** Returns the record of an unpeered cluster, signed by its sole founder. */
function foundedBy(rig: Rig, founder: string, cluster: string, version = 1): ClusterRecord {
  const operators = [rig.peer(founder)];
  const terms = {
    genesis: { cluster, region: 'asia', operators, threshold: 1 },
    region: 'asia',
    bridges: [{ peer: rig.peer(founder), region: 'asia', address: 'there' }],
    exports: ['*'],
    version: { epoch: 1, version },
  };
  const signature = rig.cast.sign(operators[0], clusterRecordHash(rig.cast, terms));
  return { ...terms, signatures: [{ operator: operators[0], signature }] };
}

function tell(
  rig: Rig,
  from: string,
  to: string,
  records: ClusterRecord[],
  changes: object = {},
): Envelope[] {
  const items = records.map((record) => ({ record, hops: 1, ageUs: 0, ...changes }));
  const body = { records: items, asks: false };
  return rig.deliver(envelopeOf(kinds.CLUSTER_NEWS, rig.peer(from), rig.peer(to), body));
}

const directoryOf = (rig: Rig, name = 'front'): ClusterDirectory => rig.node(name).bridge!.directory;
const receivedOf = (rig: Rig, name = 'front'): string[] =>
  byKey(directoryOf(rig, name))
    .map(([, { record }]) => record.genesis.cluster)
    .sort((left, right) => (left < right ? -1 : 1));
const news = (sent: readonly Envelope[]): Envelope[] =>
  sent.filter(({ kind }) => kind === kinds.CLUSTER_NEWS);

/** Returns the federation with a limit on the cluster directory's size. */
const small = (maxClusters: number): NodeSpec[] =>
  FEDERATION.map((spec) => ({ ...spec, parameters: { maxClusters } }));

describe('the directory of clusters', () => {
  it('learns a peered cluster from its seed bridge', () => {
    const rig = new Rig().start();
    expect(receivedOf(rig)).to.deep.equal(['brazil', 'france']);
    const key = genesisHash(rig.cast, recordFor(rig.cast, FEDERATION, 'brazil').genesis);
    const received = directoryOf(rig).entries.get(key)!;
    expect([received.source, received.hops]).to.deep.equal([rig.peer('brazil-front'), 1]);
  });

  it('forwards new records once, in a batch, without looping', () => {
    const rig = new Rig().start();
    const japan = foundedBy(rig, 'mallory', 'japan');
    const korea = foundedBy(rig, 'mallory', 'korea');
    expect(news(tell(rig, 'mallory', 'front', [japan])), 'forwarding is delayed').to.deep.equal([]);
    tell(rig, 'mallory', 'front', [korea]);
    tell(rig, 'mallory', 'front', [japan]);
    rig.sent.length = 0;
    rig.advance(SECOND_US);
    const reported = news(rig.sent).filter(({ from }) => from === rig.peer('front'));
    expect(reported.map(({ to }) => to)).to.deep.equal([rig.peer('brazil-front')]);
    const { records } = reported[0].body as kinds.ClusterNews;
    expect(records.map(({ record, hops }) => [record.genesis.cluster, hops])).to.deep.equal([
      ['japan', 2],
      ['korea', 2],
    ]);
    expect(receivedOf(rig, 'brazil-front')).to.deep.equal(['brazil', 'france', 'japan', 'korea']);
    rig.sent.length = 0;
    rig.advance(10 * SECOND_US);
    expect(news(rig.sent), 'known records are not forwarded again').to.deep.equal([]);
  });

  it('sends all its records every thirty seconds', () => {
    const rig = new Rig().start();
    rig.sent.length = 0;
    rig.advance(60 * SECOND_US);
    const reported = news(rig.sent).filter(({ from }) => from === rig.peer('front'));
    expect(reported).to.have.length(2);
    const { records } = reported[1].body as kinds.ClusterNews;
    expect(records.map(({ record, ageUs }) => [record.genesis.cluster, ageUs > 0])).to.deep.equal([
      ['france', false],
      ['brazil', true],
    ]);
  });

  it('does not forward a record after three hops', () => {
    const rig = new Rig().start();
    tell(rig, 'mallory', 'front', [foundedBy(rig, 'mallory', 'near')], { hops: 2 });
    tell(rig, 'mallory', 'front', [foundedBy(rig, 'mallory', 'far')], { hops: 3 });
    rig.advance(65 * SECOND_US);
    expect(receivedOf(rig)).to.deep.equal(['brazil', 'far', 'france', 'near']);
    expect(receivedOf(rig, 'brazil-front')).to.deep.equal(['brazil', 'france', 'near']);
  });

  it('keeps the highest version, and the freshest report of that version', () => {
    const rig = new Rig().start();
    const key = genesisHash(rig.cast, foundedBy(rig, 'mallory', 'japan').genesis);
    const received = () => directoryOf(rig).entries.get(key)!;
    const age = () => ageOf(received(), rig.nowOf(rig.station('front')));
    tell(rig, 'mallory', 'front', [foundedBy(rig, 'mallory', 'japan', 2)], { ageUs: 60 * SECOND_US });
    tell(rig, 'ben', 'front', [foundedBy(rig, 'mallory', 'japan', 1)]);
    expect([received().record.version.version, received().source]).to.deep.equal([2, rig.peer('mallory')]);
    rig.advance(SECOND_US);
    expect(age()).to.equal(61 * SECOND_US);
    tell(rig, 'ben', 'front', [foundedBy(rig, 'mallory', 'japan', 2)], { ageUs: 90 * SECOND_US });
    expect([age(), received().source]).to.deep.equal([61 * SECOND_US, rig.peer('mallory')]);
    tell(rig, 'ben', 'front', [foundedBy(rig, 'mallory', 'japan', 2)], { ageUs: 5, hops: 2 });
    expect([age(), received().source, received().hops]).to.deep.equal([5, rig.peer('ben'), 2]);
    tell(rig, 'ben', 'front', [foundedBy(rig, 'mallory', 'japan', 3)]);
    expect(received().record.version.version).to.equal(3);
  });

  it('refuses and counts a forged record from any sender', () => {
    const rig = new Rig().start();
    const brazil = recordFor(rig.cast, FEDERATION, 'brazil');
    const bridges = [{ peer: rig.peer('mallory'), region: 'americas/br', address: 'there' }];
    const forged = { ...brazil, bridges, version: { epoch: 9, version: 1 } };
    const before = countRefusals(rig.node('front'), 'forged');
    for (const from of ['mallory', 'brazil-front']) tell(rig, from, 'front', [forged]);
    expect(countRefusals(rig.node('front'), 'forged')).to.equal(before + 2);
    const key = genesisHash(rig.cast, brazil.genesis);
    expect(directoryOf(rig).entries.get(key)!.record.bridges).to.deep.equal(brazil.bridges);
    rig.advance(40 * SECOND_US);
    expect(rig.node('front').bridge!.sessions.sessions.map(({ peer }) => peer)).to.deep.equal([
      rig.peer('brazil-front'),
    ]);
  });

  it('refuses new clusters when it is full, unless they are peered', () => {
    const rig = new Rig(small(3));
    rig.drops = ({ kind, from }) => kind === kinds.CLUSTER_NEWS && from === rig.peer('brazil-front');
    rig.start();
    expect(receivedOf(rig)).to.deep.equal(['france']);
    for (const cluster of ['japan', 'korea', 'australia'])
      tell(rig, 'mallory', 'front', [foundedBy(rig, 'mallory', cluster)]);
    expect(receivedOf(rig)).to.deep.equal(['france', 'japan', 'korea']);
    expect(countRefusals(rig.node('front'), 'no room')).to.equal(1);
    tell(rig, 'brazil-front', 'front', [recordFor(rig.cast, FEDERATION, 'brazil')]);
    expect(receivedOf(rig)).to.have.length(3).and.include.members(['brazil', 'france']);
  });

  it('limits signature checks per second, with one budget per known bridge and one for all others', () => {
    const specs = FEDERATION.map((spec) => ({ ...spec, parameters: { clusterChecks: 3 } }));
    const rig = new Rig(specs, [...namesOf(specs), 'eve']).start();
    rig.advance(10 * SECOND_US);
    const many = (prefix: string) =>
      Array.from({ length: 4 }, (_, i) => foundedBy(rig, 'mallory', `${prefix}-${i}`));
    tell(rig, 'mallory', 'front', many('fake').slice(0, 2));
    tell(rig, 'eve', 'front', many('other'));
    expect(receivedOf(rig), 'unknown senders share three checks').to.have.length(2 + 3);
    tell(rig, 'brazil-front', 'front', many('true'));
    expect(receivedOf(rig), 'a known bridge has three of its own').to.have.length(2 + 3 + 3);
    rig.advance(SECOND_US);
    tell(rig, 'eve', 'front', many('later'));
    expect(receivedOf(rig), 'the budget refills after a second').to.have.length(2 + 3 + 3 + 3);
  });

  it('expires a record after ten minutes without a refresh, unless the cluster is peered', () => {
    const rig = new Rig().start();
    tell(rig, 'mallory', 'front', [foundedBy(rig, 'mallory', 'japan')]);
    rig.crash('brazil-front');
    rig.advance(9 * 60 * SECOND_US);
    expect(receivedOf(rig)).to.deep.equal(['brazil', 'france', 'japan']);
    rig.advance(2 * 60 * SECOND_US);
    expect(receivedOf(rig)).to.deep.equal(['brazil', 'france']);
    tell(rig, 'mallory', 'front', [foundedBy(rig, 'mallory', 'japan')], { ageUs: 10 * 60 * SECOND_US });
    expect(receivedOf(rig), 'an expired report is ignored').to.deep.equal(['brazil', 'france']);
  });
});
