import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Replica } from '../../people/boards/replica.ts';
import type { World } from '../../world/world.ts';
import { writtenLogOf } from '../support/written-records.ts';

/** The part of an exported decision log that names its entries. */
interface ExportedLog {
  readonly documents: readonly {
    readonly decision?: { readonly votes: readonly { entry: string }[] } | null;
  }[];
}

/**
 * Returns true if a node has learned of a change of a partner's operators from a branch of the partner's log that none of
 * `senders`, the partner's members, follows any more. The node cannot tell their reports from those of former
 * operators, so it refuses them until the partner's next change of operators.
 */
export function holdsDiscardedTerm(world: World, { board }: Replica, senders: readonly Replica[]): boolean {
  const cluster = senders.at(0)?.machine.spec.cluster;
  const scope = world.scopes.find((one) => one.cluster === cluster);
  const held = [...board.partners.values()].find(({ report }) => report.record.genesis.cluster === cluster);
  if (scope === undefined || held === undefined || held.report.decisions === '') return false;
  const { documents } = JSON.parse(held.report.decisions) as ExportedLog;
  const entries = documents.flatMap(({ decision }) => decision?.votes[0].entry ?? []);
  return senders.every(({ machine }) => {
    const names = writtenLogOf(machine, scope)?.chain.names ?? [];
    const term = world.writtenDecisions.termAt(machine, WALL_EPOCH_US + world.nowUs);
    return entries.some((entry) => !names.includes(entry)) && (term?.sinceWallUs ?? 0) < held.sinceWallUs;
  });
}
