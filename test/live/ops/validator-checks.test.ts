import { expect } from 'chai';
import { openForkOf } from '../../../core/governance/log/decisions.ts';
import { checkLog, type LogView } from '../../../live/ops/validator-checks.ts';
import { change } from '../../core/governance/assembly.ts';
import { LosingAssembly } from '../../core/governance/log/lost-validators.ts';

const DAY_US = 86_400e6;

/** Returns a node's problems with the log. The stopped nodes are no members any more. */
function problemsAt(cluster: LosingAssembly, at: string): string {
  const { rig, running } = cluster;
  const view = {
    node: rig.node(at),
    archive: cluster.stateOf(at).archive,
    members: running.map((name) => ({ name, id: name, peer: rig.peer(name), state: 'alive' })),
    labelOf: (peer: number) => `operator ${[1, 2, 3].find((one) => cluster.operator(one) === peer)}`,
  } as unknown as LogView;
  return [...checkLog(view, 'DIR')].map(({ message, remedy }) => `${message} ${remedy}`).join('\n');
}

function withReturningValidator(afterDays: number): LosingAssembly {
  const cluster = new LosingAssembly(1, 1);
  cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
  cluster.continueWith({ 1: 's1' });
  cluster.rig.wallOffsetUs += afterDays * DAY_US;
  cluster.bringBack(['n1']);
  return cluster;
}

function withFork(): LosingAssembly {
  const cluster = new LosingAssembly(3);
  cluster.lose(['n1', 'n2', 'n3'], () => cluster.setRetries('n1', 4));
  cluster.continueWith({ 1: 's1', 2: 's2' });
  cluster.bringBack(['n3']);
  return cluster;
}

describe('the status of the decision log', () => {
  it('names each signer of a recovery in turn after all validators are lost', () => {
    const cluster = new LosingAssembly(3);
    cluster.lose(['n1', 'n2', 'n3']);
    expect(problemsAt(cluster, 's1')).to.match(
      /operator 1 to run: watershed appoint s1 --recover --with 2=s2$/,
    );
    const [first, second] = cluster.endorsementsOf(cluster.draft({ 1: 's1', 2: 's2' })!);
    cluster.bring({ endorsement: first }, 's1');
    expect(problemsAt(cluster, 's1')).to.match(/operator 2 to run: watershed appoint s2 --recover$/);
    cluster.bring({ endorsement: second }, 's1');
    expect(problemsAt(cluster, 's1')).to.equal('');
  });

  it('reports a fork on both sides until it is settled', () => {
    const cluster = withReturningValidator(0);
    for (const at of ['n1', 's1']) expect(problemsAt(cluster, at)).to.match(/has a fork.*watershed settle/);
    cluster.settle(1, cluster.healthOf('s1').fork!.entries[0]);
    cluster.advance(60);
    for (const at of ['n1', 's1']) expect(problemsAt(cluster, at)).to.equal('');
  });

  for (const branch of [0, 1])
    it(`leads to entry ${branch} after the operators have split their choices`, () => {
      const cluster = withFork();
      const { entries } = cluster.healthOf('s1').fork!;
      const kept = entries[branch];
      cluster.settle(1, entries[1 - branch]);
      cluster.settle(2, kept);
      expect(problemsAt(cluster, 's1')).to.match(/disagree.*settle ID --change$/);
      cluster.settle(1, kept);
      for (let step = 0; step < 4 && cluster.healthOf('s1').fork !== null; step++) {
        const [, number, id] = /To agree, operator (\d).* settle (\w+)$/.exec(problemsAt(cluster, 's1'))!;
        expect(kept).to.match(new RegExp(`^${id}`));
        cluster.settle(Number(number), kept);
      }
      cluster.advance(30);
      for (const at of cluster.running) expect(cluster.chainOf(at).names[1]).to.equal(kept);
    });

  it('keeps one entry if operators choose both, on different sides of a partition', () => {
    const cluster = withFork();
    const { branches } = openForkOf(cluster.rig.cast, cluster.stateOf('s1').archive)!;
    const entry = branches.find(({ isContinuation }) => !isContinuation)!.first;
    const continued = branches.find(({ isContinuation }) => isContinuation)!.first;
    cluster.lose(['n3'], () => {
      for (const one of [1, 2]) cluster.settle(one, entry, 'n3');
      cluster.settle(3, continued);
      for (const one of [1, 2]) if (cluster.healthOf('s1').fork !== null) cluster.settle(one, continued);
      cluster.advance(5);
    });
    cluster.bringBack(['n3']);
    for (const at of cluster.running) expect(cluster.chainOf(at).names[1]).to.equal(entry);
  });

  it('advises no second recovery on a returning node whose log contradicts the recovered one', () => {
    const cluster = new LosingAssembly(3);
    const removal = change('remove-operator', { subject: cluster.operator(1) });
    cluster.lose(['n1', 'n2', 'n3'], () => cluster.decide('n2', 'membership', removal));
    cluster.continueWith({ 1: 's1', 2: 's2' });
    cluster.bringBack(['n3']);
    expect(problemsAt(cluster, 'n3')).to.include('contradicts').and.not.include('--recover');
  });

  it('names the other side of a conflict that is too old to be a fork', () => {
    const cluster = withReturningValidator(31);
    expect(problemsAt(cluster, 'n1')).to.include('log of s1 contradicts');
    expect(problemsAt(cluster, 's1')).to.include('log of n1 contradicts');
  });
});
