import { expect } from 'chai';
import { findMemoryShortage } from '../../../cli/terminal/memory-check.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';

type Places = Pick<ResolvedScenario, 'clusters' | 'nodes'>;

describe('the memory estimate of a scenario', () => {
  function placesOf(clusters: number, members: number, detector: 'swim' | 'heartbeat' = 'swim'): Places {
    const names = Array.from({ length: clusters }, (_, i) => `cluster-${i}`);
    return {
      clusters: names.map((name) => ({ name, label: name, region: 'eu/fr', exports: [], detector })),
      nodes: names.flatMap((cluster) => Array.from({ length: members }, () => ({ cluster }))),
    } as unknown as Places;
  }

  it('allows 10,000 nodes in 2 GB as eight SWIM clusters, or in 1 GB with heartbeats', () => {
    expect(findMemoryShortage(placesOf(8, 1_250), 2e9)).to.equal(null);
    expect(findMemoryShortage(placesOf(1, 10_000, 'heartbeat'), 1e9)).to.equal(null);
  });

  it("reports a shortage if the clusters exceed the machine's memory or Node's heap limit", () => {
    expect(findMemoryShortage(placesOf(8, 1_250), 1e9)).to.match(
      /with 1,250 nodes in cluster-0 the run needs about 2 GB of memory, but this machine has 1 GB; use smaller clusters$/,
    );
    expect(findMemoryShortage(placesOf(1, 40_000), 1e15)).to.match(
      /NODE_OPTIONS=--max-old-space-size=80000$/,
    );
  });
});
