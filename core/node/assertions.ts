import { assertDirectory } from '../directory/assertions.ts';
import { check } from '../kernel/check.ts';
import type { Now } from '../kernel/time.ts';
import { assertMembership } from '../membership/assertions.ts';
import { assertSearcher } from '../requests/assertions.ts';
import type { Node } from './node-state.ts';

/** The number of heartbeats between checks of the directory, the models and the ledger. */
const ROUND = 4;
/** The modulus of ledger checksums. */
const MODULUS = 2 ** 52;

/** Checks counters and indexes against their data, after a step with a heartbeat. Large tables are checked less often. */
export function assertCounters(node: Node, { monoUs }: Now): void {
  const { gateway, bridge, membership, index, models, presence, features, config } = node;
  if (gateway !== null) assertSearcher(gateway.searcher, monoUs);
  if (bridge !== null)
    for (const searcher of [bridge.outward, bridge.inward]) assertSearcher(searcher, monoUs);
  const turn = presence.beats + node.self;
  if (membership !== null && turn % membership.table.count === 0) assertMembership(membership);
  if (turn % ROUND !== 0) return;
  const { silentAfterUs, sweepUs } = config.parameters;
  if (index !== null) assertDirectory(index.directory, monoUs - silentAfterUs - 2 * sweepUs);
  for (const { pages } of models?.held.values() ?? [])
    for (const page of pages)
      check?.(
        'counts-true',
        page?.count === page?.have.filter(Boolean).length,
        'model chunks are miscounted',
      );
  const ledger = features.ledger;
  if (ledger === null || ledger.names === null) return;
  const { sum, sums, parts } = ledger.names;
  const count = parts.reduce((all, part) => all + part.length, 0);
  const total = sums.reduce((all, one) => (all + one) % MODULUS, 0);
  check?.('counts-true', total === sum && count === ledger.documents.size, 'ledger checksums omit documents');
}
