import { expect } from 'chai';
import { currentRecordOf } from '../../../core/board/relations.ts';
import { mergeReport } from '../../../core/board/reports.ts';
import { hashOf, MAX_AHEAD_US, reportTermsShape, type Report } from '../../../core/board/shapes.ts';
import { documentsIn } from '../../../core/governance/log/archive.ts';
import { documentJson } from '../../../core/governance/log/exported-log.ts';
import { toJson } from '../../../core/kernel/json-shape.ts';
import { clusterRecordHash } from '../../../core/peering/cluster-record.ts';
import { genesisShape } from '../../../core/schema/admission-documents.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { change } from '../governance/assembly.ts';
import { LosingAssembly } from '../governance/log/lost-validators.ts';

/** Returns a report with a node's log, and a cluster record that the operators of that log have signed. */
function reportOf(cluster: LosingAssembly, node: string, bridges = [node], aheadUs = 0): Report {
  const { pure, given, config, self } = cluster.rig.node(node);
  const { genesis } = given;
  const { archive } = cluster.stateOf(node);
  const version = { epoch: 1, version: 1 };
  const record = {
    genesis,
    region: 'eu/fr',
    version,
    exports: [],
    bridges: bridges.map((address) => ({ peer: cluster.rig.peer(address), region: 'eu/fr', address })),
  };
  const hash = clusterRecordHash(pure, record);
  const signatures = config.genesis.operators.map((operator) => ({
    operator,
    signature: cluster.sign(operator, hash),
  }));
  const terms = {
    to: 'partner',
    bridge: self,
    record: { ...record, signatures },
    decisions: JSON.stringify({
      format: 1,
      genesis: toJson(genesisShape, genesis, (peer) => pure.idOf(peer)),
      documents: documentsIn(archive, 0, 1 + archive.decisions.length).map((one) => documentJson(one, pure)),
    }),
    offers: [],
    revocations: [],
    models: [],
    names: [],
    issuedWallUs: cluster.wallUs + aheadUs,
  };
  return { ...terms, signature: cluster.sign(self, hashOf('report', reportTermsShape, terms, pure)) };
}

describe('a partner cluster', () => {
  it('R8.2-12: accepts a continuation by the current operators, but none by removed ones from an old entry', () => {
    const cluster = new LosingAssembly(3);
    const { pure, given } = cluster.rig.node('n1');
    const partners = new Map<string, ReturnType<typeof mergeReport>>();
    const tellPartner = (node: string): void => {
      const authority = { ...given.genesis, cluster: 'abroad' };
      const receiver = { ids: pure, genesis: 'partner', authority, wallUs: cluster.wallUs, partners };
      partners.set(genesisHash(pure, given.genesis), mergeReport(receiver, reportOf(cluster, node)));
    };
    const remove = (number: number): ReturnType<typeof change> =>
      change('remove-operator', { subject: cluster.operator(number) });
    cluster.lose(['s1', 's2'], () => {
      cluster.decide('n3', 'membership', remove(1), remove(2));
      tellPartner('n3');
      cluster.continueWith({ 1: 's1', 2: 's2' });
      cluster.decide('s1', 'membership', remove(3));
      expect(() => tellPartner('s1')).to.throw('no quorum of the current operators');
    });
    const decision = cluster.signed(cluster.draft({ 3: 'n1' }, cluster.chainOf('n1'))!);
    expect(cluster.bring({ decision })).to.equal('');
    expect(() => tellPartner('n1')).to.not.throw();
  });

  it('refuses reports after a fork has discarded a change of operators, until the next such change', () => {
    const cluster = new LosingAssembly(1, 1);
    const { pure, given } = cluster.rig.node('n1');
    const partners = new Map<string, ReturnType<typeof mergeReport>>();
    const tellPartner = (): void => {
      const authority = { ...given.genesis, cluster: 'abroad' };
      const receiver = { ids: pure, genesis: 'partner', authority, wallUs: cluster.wallUs, partners };
      partners.set(genesisHash(pure, given.genesis), mergeReport(receiver, reportOf(cluster, 's1')));
    };
    const threshold = change('threshold', { value: 1 });
    cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
    const kept = cluster.chainOf('n1').names[1]!;
    cluster.continueWith({ 1: 's1' });
    cluster.decide('s1', 'membership', threshold);
    tellPartner();
    cluster.bringBack(['n1']);
    cluster.settle(1, 1, kept);
    cluster.advance(60);
    expect(tellPartner).to.throw('it omits a change of operators');
    cluster.decide('n1', 'membership', threshold);
    expect(tellPartner).to.not.throw();
  });

  it('learns of the removal of a bridge whose own report has a later date and omits the removal', () => {
    const cluster = new LosingAssembly(3);
    const { pure, given } = cluster.rig.node('n1');
    const partners = new Map<string, ReturnType<typeof mergeReport>>();
    const tellPartner = (report: Report): string[] => {
      const authority = { ...given.genesis, cluster: 'abroad' };
      const receiver = { ids: pure, genesis: 'partner', authority, wallUs: cluster.wallUs, partners };
      const partner = mergeReport(receiver, report);
      partners.set(genesisHash(pure, given.genesis), partner);
      return currentRecordOf(partner).bridges.map(({ address }) => address);
    };
    const bridges = ['s1', 's2'];
    const postdated = reportOf(cluster, 's1', bridges, MAX_AHEAD_US);
    expect(tellPartner(postdated)).to.deep.equal(bridges);
    cluster.decide('n1', 'membership', change('node', { subject: cluster.rig.peer('s1'), value: 0 }));
    expect(tellPartner(reportOf(cluster, 's2', bridges))).to.deep.equal(['s2']);
    expect(() => tellPartner(postdated)).to.throw('is refused');
  });
});
