import { expect } from 'chai';
import { NOBODY, type Peer } from '../../../core/kernel/peers.ts';
import { Digest } from '../../../core/kernel/digest.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { RequestTable, type RequestEntry } from '../../../core/kernel/request-table.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import { searchShape, type Search, type Searcher } from '../../../core/requests/search-state.ts';
import type { Rig } from '../../support/rig.ts';
import { itProperty } from '../../support/property.ts';
import { applyAction, actionSequences, startMixed, type Action } from '../../support/random-steps.ts';

/** The searches of a node's roles. */
function searchersOf({ gateway, bridge }: Node): Searcher[] {
  return [gateway?.searcher, bridge?.outward, bridge?.inward].filter((searcher) => searcher !== undefined);
}

function foldOf<E extends RequestEntry>(table: RequestTable<E>, rank: (peer: Peer) => number): string {
  const digest = new Digest();
  table.deadlines.fold(digest);
  table.fold(digest, rank);
  return digest.hex();
}

/** Rebuilds a table by inserting its entries in reverse order. */
function rebuild<E extends RequestEntry>(
  table: RequestTable<E>,
  shape: Shape<E>,
  dueOf: (entry: E) => number,
): RequestTable<E> {
  const rebuilt = new RequestTable<E>(shape);
  for (const entry of table.entries().reverse()) rebuilt.add(entry, dueOf(entry));
  const keys = table.clone().takeKey();
  for (let key = 1; key < keys; key++) rebuilt.takeKey();
  return rebuilt;
}

/** Asserts that a searcher's running counters match a recount of its searches. */
function expectCounted({ searches, inFlight, retriesInFlight }: Searcher): void {
  const counted = new Map<Peer, number>();
  let retries = 0;
  for (const search of searches.entries()) {
    expect(searches.get(search.origin, search.originBoot, search.n)).to.equal(search);
    if (search.isRetrying) retries++;
    if (search.asked === NOBODY || search.isFinding) continue;
    counted.set(search.asked, (counted.get(search.asked) ?? 0) + 1);
  }
  const byPeer = (left: [Peer, number], right: [Peer, number]): number => left[0] - right[0];
  expect([...inFlight].sort(byPeer)).to.deep.equal([...counted].sort(byPeer));
  expect(retriesInFlight).to.equal(retries);
}

/** Checks every running node after each action. Returns the total number of items checked. */
function judgeAfterEach(script: readonly Action[], judge: (rig: Rig, node: Node) => number): number {
  const rig = startMixed();
  let judged = 0;
  for (const action of script) {
    applyAction(rig, action);
    for (const { node, isUp } of rig.stations.values()) if (isUp) judged += judge(rig, node);
  }
  return judged;
}

describe('incrementally maintained indexes', () => {
  itProperty(
    'the search table and its deadlines equal a rebuilt table',
    actionSequences(),
    (script) =>
      judgeAfterEach(script, (rig, node) => {
        let entries = 0;
        for (const { searches } of searchersOf(node)) {
          const dueOf = ({ asked, silentAtUs, deadlineUs }: Search): number =>
            asked === NOBODY ? deadlineUs : Math.min(silentAtUs, deadlineUs);
          const rank = (peer: Peer): number => rig.cast.rank(peer);
          expect(foldOf(rebuild(searches, searchShape, dueOf), rank)).to.equal(foldOf(searches, rank));
          expect(node.wakeAtUs, 'the node wakes by the earliest deadline').to.be.at.most(
            searches.deadlines.nextUs,
          );
          entries += searches.size;
        }
        return entries;
      }) >
      script.length / 2,
    { seed: 41, runs: 60 },
  );

  itProperty(
    'the per-peer in-flight counts and the retry count equal a recount',
    actionSequences(),
    (script) =>
      judgeAfterEach(script, (_rig, node) => {
        const searchers = searchersOf(node);
        for (const searcher of searchers) expectCounted(searcher);
        return searchers.reduce((sum, { searches }) => sum + searches.size, 0);
      }) >
      script.length / 2,
    { seed: 42, runs: 100 },
  );

  itProperty(
    'the running job count equals a recount and never exceeds the slots',
    actionSequences(),
    (script) =>
      judgeAfterEach(script, (_rig, { compute, config }) => {
        if (compute === null) return 0;
        expect(compute.running).to.equal(compute.jobs.filter(({ isStarted }) => isStarted).length);
        expect(compute.running).to.be.at.most(config.slots);
        const numbers = compute.jobs.map(({ number }) => number);
        expect(new Set(numbers).size).to.equal(numbers.length);
        return compute.jobs.length;
      }) > 0,
    { seed: 43, runs: 100 },
  );
});
