import { expect } from 'chai';
import { Board } from '../../../core/board/board.ts';
import { currentRecordOf } from '../../../core/board/relations.ts';
import { writeLog } from '../../../core/board/reported-log.ts';
import { ReportWriter } from '../../../core/board/report-writer.ts';
import { findLostLog, readLostLog } from '../../../core/board/lost-decisions.ts';
import { mergeReport, type Receiver } from '../../../core/board/reports.ts';
import { hashOf, MAX_AHEAD_US, reportTermsShape, type Report } from '../../../core/board/shapes.ts';
import { clusterRecordHash } from '../../../core/peering/cluster-record.ts';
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
    decisions: writeLog(pure, genesis, archive),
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

  describe('that has seen a change of operators which the cluster has then lost', () => {
    let cluster: LosingAssembly;
    let receiver: Receiver;

    beforeEach(() => {
      cluster = new LosingAssembly(3);
      const { pure, given } = cluster.rig.node('n1');
      const partners = new Map<string, ReturnType<typeof mergeReport>>();
      const authority = { ...given.genesis, cluster: 'abroad' };
      receiver = {
        ids: pure,
        genesis: 'partner',
        authority,
        wallUs: cluster.wallUs + MAX_AHEAD_US,
        partners,
      };
      cluster.lose(['n1', 'n2', 'n3'], () => {
        cluster.decide('n2', 'membership', change('remove-operator', { subject: cluster.operator(1) }));
        partners.set(genesisHash(pure, given.genesis), mergeReport(receiver, reportOf(cluster, 'n2')));
      });
    });

    function returnLog(): void {
      const report = reportOf(cluster, 's1');
      expect(() => mergeReport(receiver, report)).to.throw('is refused');
      const returned = { ...report, decisions: findLostLog(receiver, report)! };
      for (const document of readLostLog(returned, cluster.stateOf('s1').archive, receiver).flat())
        cluster.bring(document, 's1');
      cluster.advance(20);
    }

    it('R8.2-12: returns the decision, and then accepts the reports again', () => {
      returnLog();
      expect(cluster.rig.node('s2').config.genesis.operators).to.have.length(2);
      const report = reportOf(cluster, 's1');
      expect(mergeReport(receiver, report).report).to.equal(report);
    });

    for (const branch of [0, 1])
      it(`R8.2-12: reveals the fork with a recovery, and follows its settlement for entry ${branch}`, () => {
        cluster.continueWith({ 2: 's1', 3: 's2' });
        returnLog();
        const entry = cluster.healthOf('s1').fork!.entries[branch]!;
        for (const number of [2, 3]) cluster.settle(number, entry);
        const report = reportOf(cluster, 's1');
        expect(mergeReport(receiver, report).report).to.equal(report);
      });

    it('returns nothing to an unknown bridge for which only a removed operator has signed', () => {
      const report = reportOf(cluster, 's1');
      const signatures = report.record.signatures.filter(({ operator }) => operator === cluster.operator(1));
      const terms = { ...report, record: { ...report.record, signatures } };
      const hash = hashOf('report', reportTermsShape, terms, cluster.rig.cast);
      expect(findLostLog(receiver, { ...terms, signature: cluster.sign(report.bridge, hash) })).to.equal(
        null,
      );
    });
  });

  describe('that has seen a change of operators on one branch of a fork', () => {
    let cluster: LosingAssembly;
    let partners: Map<string, ReturnType<typeof mergeReport>>;
    let discarded: Report;
    let kept: string;

    const tellPartner = (report: Report) => {
      const { pure, given } = cluster.rig.node('n1');
      const authority = { ...given.genesis, cluster: 'abroad' };
      const receiver = { ids: pure, genesis: 'partner', authority, wallUs: cluster.wallUs, partners };
      const partner = mergeReport(receiver, report);
      partners.set(genesisHash(pure, given.genesis), partner);
      return partner;
    };
    const settle = (): void => {
      cluster.settle(1, kept);
      cluster.advance(60);
    };

    beforeEach(() => {
      cluster = new LosingAssembly(1, 1);
      partners = new Map();
      cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
      kept = cluster.chainOf('n1').names[1]!;
      cluster.continueWith({ 1: 's1' });
      cluster.decide('s1', 'membership', change('threshold', { value: 1 }));
      discarded = reportOf(cluster, 's1', ['n1', 's1'], MAX_AHEAD_US);
      tellPartner(discarded);
      cluster.bringBack(['n1']);
    });

    it('learns of the removal of a bridge on the other branch, once the operators have chosen it', () => {
      settle();
      cluster.decide('n1', 'membership', change('node', { subject: cluster.rig.peer('s1'), value: 0 }));
      const { removed } = tellPartner(reportOf(cluster, 'n1', ['n1', 's1']));
      expect(removed).to.deep.equal([cluster.rig.peer('s1')]);
    });

    it('does not return to the discarded branch', () => {
      settle();
      tellPartner(reportOf(cluster, 'n1', ['n1', 's1']));
      expect(() => tellPartner(discarded)).to.throw('a branch that the operators have discarded');
    });

    it('keeps its branch if the choice of the other has no valid signature', () => {
      settle();
      const report = reportOf(cluster, 'n1', ['n1', 's1']);
      const log = JSON.parse(report.decisions);
      log.resolutions[0].resolution.signature = cluster.sign(cluster.operator(1), 'something else');
      const terms = { ...report, decisions: JSON.stringify(log) };
      const hash = hashOf('report', reportTermsShape, terms, cluster.rig.cast);
      const forged = { ...terms, signature: cluster.sign(report.bridge, hash) };
      expect(tellPartner(forged).report).to.equal(discarded);
    });

    it('is sent the log even if the chosen branch changes no operator and removes no node', () => {
      settle();
      const node = cluster.rig.node('n1');
      const { record } = discarded;
      const board = Object.create(
        new Board(node.pure, { authority: () => node.config.genesis, wallUs: () => cluster.wallUs }),
        { record: { value: record } },
      );
      const signer = {
        ids: node.pure,
        peer: node.self,
        sign: (hash: string) => cluster.sign(node.self, hash),
      };
      const report = new ReportWriter().write(board, node, 'partner', signer);
      expect(tellPartner(report).report).to.equal(report);
    });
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
