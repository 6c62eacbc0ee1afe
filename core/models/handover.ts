import type { Holding } from '../base/holding.ts';
import type { Now } from '../kernel/time.ts';
import { isPublisher } from '../trust/authority.ts';
import { because } from '../wording/reason.ts';
import { hasCompleteCopy } from './local-copies.ts';
import { entryOf, keysInOrder, stableVersionOf, type ModelHost } from './model-state.ts';
import type { Node } from './node.ts';
import { KEEPERS } from './registry.ts';
import { isBad, isWithdrawn } from './rollout.ts';

/** Lists the registry and the model files. Files never move by themselves, because a node's owner chooses its models. */
export function modelHoldings({ models: host, config }: Node, now: Now): Holding[] {
  if (host === null) return [];
  const { entries, channels, withdrawals } = host.registry;
  const claims = [...entries.values(), ...channels.values(), ...withdrawals.values()]
    .filter(({ publisher }) => isPublisher(config, publisher))
    .map(({ signature }) => [`registry ${signature}`] as const);
  const copies = keysInOrder(host.held)
    .filter((id) => hasCompleteCopy(host, id) && !isOnlyRelayed(host, id))
    .map((id): Holding => {
      const { name, version } = entryOf(host, id)!;
      const stored = [[`model ${id}`] as const];
      const what = because('unmoved-model', name, version);
      return {
        what,
        heirs: KEEPERS,
        claims: isNeeded(host, id, now) ? stored : [],
        stored,
        model: id,
        needsOperator: true,
      };
    });
  return [{ what: because('unmoved-registry'), heirs: KEEPERS, claims }, ...copies];
}

function isOnlyRelayed({ passing, currents }: ModelHost, id: string): boolean {
  return passing.has(id) && ![...currents.values()].some((current) => current.id === id);
}

/** Returns true for the stable version, for the version that runs in its place, and for an upload that awaits release. */
function isNeeded(host: ModelHost, id: string, now: Now): boolean {
  const isAbandoned = (one: string): boolean => isBad(host, one) || isWithdrawn(host, one, now);
  if (isAbandoned(id)) return false;
  const { name, version } = entryOf(host, id)!;
  const stable = stableVersionOf(host, name);
  const current = host.currents.get(name);
  if (stable === null || id === stable) return true;
  if (id === current?.id) return isAbandoned(stable);
  return id !== current?.previous && version > entryOf(host, stable)!.version;
}
