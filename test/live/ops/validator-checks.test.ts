import { expect } from 'chai';
import { checkLog, type LogView } from '../../../live/ops/validator-checks.ts';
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
    cluster.settle(1, 1, cluster.healthOf('s1').fork!.entries[0]);
    cluster.advance(60);
    for (const at of ['n1', 's1']) expect(problemsAt(cluster, at)).to.equal('');
  });

  for (const kept of [0, 1])
    for (const dissenter of [1, 2, 3])
      it(`leads to entry ${kept} after operator ${dissenter} has chosen the other`, () => {
        const cluster = withFork();
        const { entries } = cluster.healthOf('s1').fork!;
        for (const one of [1, 2, 3]) cluster.settle(one, 1, entries[one === dissenter ? 1 - kept : kept]);
        const problems = problemsAt(cluster, 's1');
        cluster.settle(dissenter, 1, entries[kept]);
        cluster.advance(30);
        for (const at of cluster.running) expect(cluster.chainOf(at).names[1]).to.equal(entries[kept]);
        expect(problems).to.match(/disagree.*settle ID --change$/);
      });

  it('reports the conflict if all operators sign both entries, on different sides of a partition', () => {
    const cluster = withFork();
    const { entries } = cluster.healthOf('s1').fork!;
    cluster.lose(['n3'], () => {
      for (const one of [1, 2, 3]) cluster.settle(one, 1, entries[0], 'n3');
      for (const one of [1, 2, 3]) cluster.settle(one, 1, entries[1]);
      cluster.advance(5);
    });
    cluster.bringBack(['n3']);
    for (const at of cluster.running) expect(problemsAt(cluster, at)).to.include('contradicts');
  });

  it('names the other side of a conflict that is too old to be a fork', () => {
    const cluster = withReturningValidator(31);
    expect(problemsAt(cluster, 'n1')).to.include('log of s1 contradicts');
    expect(problemsAt(cluster, 's1')).to.include('log of n1 contradicts');
  });
});
