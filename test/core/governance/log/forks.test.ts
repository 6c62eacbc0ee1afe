import { expect } from 'chai';
import { forkOf } from '../../../../core/governance/log/branches.ts';
import { laterEntriesOf } from '../../../../core/governance/log/decisions.ts';
import { verifiableDocumentsIn, verifyLog } from '../../../../core/governance/log/exported-log.ts';
import { change } from '../assembly.ts';
import { LosingAssembly } from './lost-validators.ts';

/** Returns the first entry of each running node's log, and checks that its export shows the same. */
function firstEntriesOf(cluster: LosingAssembly): (string | undefined)[] {
  const entries = cluster.running.map((node) => {
    const { pure, given } = cluster.rig.node(node);
    const { archive } = cluster.stateOf(node);
    const documents = verifiableDocumentsIn(archive);
    const log = verifyLog(pure, given.genesis, documents, cluster.wallUs, false, laterEntriesOf(archive));
    expect([log.archive!.chain.head, log.faults], node).to.deep.equal([archive.chain.head, []]);
    return archive.chain.names.at(1);
  });
  return [...new Set(entries)];
}

describe('operators settle a fork by a quorum in each branch', () => {
  /** The lost validators decide a setting and then remove operator 1, who continues the log with operator 2. */
  function loseRemoval(): { cluster: LosingAssembly; decided: string; continued: string } {
    const cluster = new LosingAssembly(3);
    cluster.lose(['n1', 'n2', 'n3'], () => {
      cluster.setRetries('n1', 4);
      cluster.decide('n2', 'membership', change('remove-operator', { subject: cluster.operator(1) }));
    });
    cluster.continueWith({ 1: 's1', 2: 's2' });
    cluster.setRetries('s1', 5);
    return { cluster, decided: cluster.chainOf('n3').names[1]!, continued: cluster.chainOf('s1').names[1]! };
  }

  for (const branch of ['decided', 'continued'] as const)
    it(`R8.2-5: the ${branch} branch wins without the removed operator, who chose the other`, () => {
      const { cluster, ...entries } = loseRemoval();
      cluster.bringBack(['n3']);
      cluster.settle(1, entries[branch === 'decided' ? 'continued' : 'decided']);
      cluster.settle(2, entries[branch]);
      expect(cluster.healthOf('s1').fork).to.not.equal(null);
      cluster.settle(3, entries[branch]);
      cluster.advance(60);
      expect(firstEntriesOf(cluster)).to.deep.equal([entries[branch]]);
      // The other nodes of the discarded branch follow later, and a restart changes nothing.
      cluster.bringBack(['n1', 'n2', 's1']);
      expect(firstEntriesOf(cluster)).to.deep.equal([entries[branch]]);
      expect(cluster.retries).to.deep.equal([branch === 'decided' ? 4 : 5]);
      for (const node of cluster.running)
        expect(cluster.healthOf(node), node).to.deep.include({ fork: null, conflicts: [] });
    });

  it('R8.2-5: a settlement survives later entries of the discarded branch, whose holder follows its own operators', () => {
    const { cluster, continued } = loseRemoval();
    const [first, removal] = cluster.stateOf('n3').archive.decisions;
    cluster.bring({ decision: first! }, 's1');
    const before = cluster.chainOf('s1');
    for (const number of [1, 2, 1]) cluster.settle(number, continued);
    cluster.advance(20);
    cluster.bringBack(['n3']);
    for (const decision of [first!, removal!]) expect(cluster.bring({ decision }, 's1')).to.not.equal('');
    expect(firstEntriesOf(cluster)).to.have.length(2);
    expect(cluster.chainOf('s1').names[1]).to.equal(continued);
    expect(cluster.healthOf('s1').conflicts).to.deep.equal([cluster.rig.peer('n3')]);
    expect(cluster.rig.node('n3').config.genesis.operators).to.have.length(2);

    const [continuation, ...later] = cluster.stateOf('s1').archive.decisions;
    const fork = forkOf(cluster.rig.cast, before, [first!, continuation!], [removal!, ...later]);
    for (const number of [2, 3]) cluster.settle(number, continued, 'n3', fork);
    cluster.advance(60);
    expect(firstEntriesOf(cluster)).to.deep.equal([continued]);
  });

  it('R8.2-5: an operator whom only the discarded branch has admitted takes part', () => {
    const cluster = new LosingAssembly(1, 2);
    const newcomer = { subject: cluster.operator(2), validator: cluster.rig.peer('s2'), value: 1 };
    cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
    const decided = cluster.chainOf('n1').head;
    cluster.continueWith({ 1: 's1' });
    cluster.decide('s1', 'membership', change('admit-operator', newcomer));
    cluster.bringBack(['n1']);
    cluster.settle(1, decided, 'n1');
    cluster.advance(20);
    expect(firstEntriesOf(cluster)).to.deep.equal([undefined]);
    cluster.settle(2, decided, 'n1');
    cluster.advance(20);
    expect(firstEntriesOf(cluster)).to.deep.equal([decided]);
  });

  it('R8.2-5: nodes refuse a later entry of a suspended branch that lacks its signatures', () => {
    const { cluster } = loseRemoval();
    const [first, removal] = cluster.stateOf('n3').archive.decisions;
    cluster.bring({ decision: first! }, 's1');
    expect(cluster.bring({ decision: { ...removal!, votes: [] } }, 's1')).to.contain('signature is invalid');
    expect(cluster.bring({ decision: removal! }, 's1')).to.equal('');
  });
});
