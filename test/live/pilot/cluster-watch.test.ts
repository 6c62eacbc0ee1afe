import { expect } from 'chai';
import { ClusterWatch } from '../../../live/pilot/cluster-watch.ts';
import type { RunningNode } from '../../../live/pilot/federation.ts';
import type { NodeView } from '../../../live/node/node-view.ts';

const QUIET: NodeView = {
  members: [2, 0, 0, 0],
  directory: null,
  agents: [0, 0, 0, 0, 0, 0],
  opinions: [],
  pods: null,
};

function nodeOf(name: string, view: Partial<NodeView> | null): RunningNode {
  return {
    name,
    cluster: name.split('/')[0]!,
    types: [],
    folder: '',
    url: '',
    pid: 1,
    isRunning: view !== null,
    isDiskFull: false,
    view: view === null ? null : { ...QUIET, ...view },
  };
}

describe('the cluster status of a live federation', () => {
  it('prints one aligned line per cluster, and repeats it only after a change', () => {
    const watch = new ClusterWatch();
    const nodes = [
      nodeOf('france/index', { directory: 2 }),
      nodeOf('france/compute', { agents: [3, 1, 0, 0, 0, 0] }),
      nodeOf('us-east/compute', { members: [1, 0, 1, 0] }),
    ];
    expect(watch.takeNews(nodes)).to.deep.equal([
      'france   members: 2 alive; directory of 2; running agents: 3',
      'us-east  members: 1 alive, 1 dead; no index node',
    ]);
    expect(watch.takeNews(nodes)).to.deep.equal([]);
    nodes[2] = nodeOf('us-east/compute', null);
    expect(watch.takeNews(nodes)).to.deep.equal(['us-east  no node is running']);
  });

  it('shows replica counts, and the hosts that deletions are waiting for', () => {
    const shelf = { held: 2, bytes: 10, short: 0, deleting: 0, missing: [] };
    const nodes = [
      nodeOf('france/a', { pods: { ...shelf, short: 1 } }),
      nodeOf('france/b', { pods: { ...shelf, deleting: 1, missing: ['france/c'] } }),
    ];
    expect(new ClusterWatch().takeNews(nodes)).to.deep.equal([
      'france  members: 2 alive; no index node; pod replicas: 4, 1 under-replicated; deletions waiting: 1, for france/c',
    ]);
  });

  it('reports a full disk once, and its recovery once', () => {
    const watch = new ClusterWatch();
    const nodes = ['france/a', 'france/b'].map((name) => nodeOf(name, {}));
    watch.takeNews(nodes);
    const news = [[0], [0, 1], [1], []].map((full) =>
      watch.takeNews(nodes.map((node, i) => ({ ...node, isDiskFull: full.includes(i) }))),
    );
    expect(news).to.deep.equal([
      ['the disk is full: stored data can be read, but writes are refused until you free some space'],
      [],
      [],
      ['the disk has space again: writes are accepted'],
    ]);
  });

  it("prints nothing while the nodes' views disagree", () => {
    const watch = new ClusterWatch();
    const front = nodeOf('france/front', { directory: 2 });
    expect(watch.takeNews([front, nodeOf('france/b', { members: [1, 1, 0, 0] })])).to.deep.equal([]);
    expect(watch.takeNews([front, nodeOf('france/b', { directory: 1 })])).to.deep.equal([]);
    // A node that has not joined yet has no membership view to disagree with.
    expect(watch.takeNews([front, nodeOf('france/b', { members: null })])).to.have.length(1);
  });
});
