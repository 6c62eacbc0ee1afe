import { NOBODY } from '../../core/kernel/peers.ts';
import type { Searcher } from '../../core/requests/search-state.ts';
import { STAGES } from '../../core/schema/outcomes.ts';
import type { Machine } from '../world/machine.ts';
import { nameRequest } from '../base/names.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { World } from '../world/world.ts';

/** Describes which node is waiting for which on behalf of an open request. */
export function describeWait(world: World, request: UserRequest): string {
  const gateway = world.users.gatewayOf(request).spec.name;
  const waits = world.machines.flatMap((machine) => waitsIn(world, machine, request));
  const held = waits.length === 0 ? 'no node holds it' : waits.join('; ');
  return (
    `request ${nameRequest(request)} for ${request.want.model}, sent at ${request.askedUs} µs, ` +
    `still waits for ${gateway}: ${held}`
  );
}

function waitsIn(world: World, machine: Machine, request: UserRequest): string[] {
  const { node, spec, isUp } = machine;
  if (!isUp) return [];
  const { gateway, bridge, compute } = node;
  const searchers: (Searcher | null)[] = [
    gateway?.searcher ?? null,
    bridge?.outward ?? null,
    bridge?.inward ?? null,
  ];
  // A node may use its own peer numbers.
  const worldPeer = (peer: number): number => world.identities.peerOf(node.pure.idOf(peer));
  const isOf = ({ origin, n }: { origin: number; n: number }): boolean =>
    n === request.n && worldPeer(origin) === request.user;
  const searching = searchers.flatMap((searcher) =>
    (searcher?.searches.entries() ?? []).filter(isOf).map(({ asked, stage, isFinding }) => {
      const whom = asked === NOBODY ? 'nobody' : world.identities.names[worldPeer(asked)];
      return `${spec.name} waits for ${whom}${isFinding ? ' to list who offers it' : ''}, stage ${STAGES[stage]}`;
    }),
  );
  const computing = (compute?.jobs ?? [])
    .filter(isOf)
    .map(({ isStarted }) => `${spec.name} ${isStarted ? 'computes it' : 'has it in its queue'}`);
  return [...searching, ...computing];
}
