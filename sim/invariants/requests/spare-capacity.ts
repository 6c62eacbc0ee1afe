import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import { FOUND, REFUSED, type Refused } from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users/users.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { OVERLOADED } from '../support/constants.ts';
import { Guarantee, labelOf } from '../support/invariant.ts';
import { wasDemoted } from '../trust/attested-trust.ts';
import { isEligible, isGone } from './rejection-cause.ts';

const FEDERATION = 2;
const MOST_TARGETS = 64;

/** Checks that a lookup or a full node does not end a request while its router knows of room elsewhere (R3-6). */
export class SpareCapacityCheck extends Guarantee {
  readonly name = 'capacity-used';
  readonly promise =
    'a request is not refused for overload while an eligible node that reports room, or a reachable peered cluster, has not been asked';
  readonly watches = { handled: [FOUND, REFUSED], sent: [REFUSED] } as const;
  /** The search that this event advances, and whether it chooses between clusters. */
  private last: { readonly event: number; readonly search: Search; readonly isOutward: boolean } | null =
    null;

  override onHandled(world: World, { kind, from, to, origin, originBoot, n, attempt, body }: Envelope): void {
    const machine = world.machines[to];
    if (machine === undefined || machine.adversary !== null || machine.wire !== null) return;
    if (kind === REFUSED && (body as Refused).code !== OVERLOADED) return;
    const { gateway, bridge } = machine.node;
    for (const searcher of [gateway?.searcher, bridge?.outward, bridge?.inward]) {
      const search = searcher?.searches.get(origin, originBoot, n);
      if (search?.asked !== from || search.attempt !== attempt) continue;
      const isOutward = searcher === bridge?.outward;
      // An offered request returns to its own cluster, and a bridge's refusal is final for its gateway.
      if (search.waitUs > 0 || (search.stage === FEDERATION && !isOutward)) return;
      // An attempt before the lookup may have failed, and retries are limited.
      if (search.isFinding && search.tried.length > 0) return;
      this.checked++;
      this.last = { event: world.events, search, isOutward };
      return;
    }
  }

  override onSent(world: World, envelope: Envelope): void {
    if (this.last?.event !== world.events || (envelope.body as Refused).code !== OVERLOADED) return;
    const { search, isOutward } = this.last;
    const request = world.users.requestOf(envelope);
    if (request === null || request !== world.users.requestOf(search) || search.tried.length >= MOST_TARGETS)
      return;
    const router = world.machines[envelope.from];
    const spare = isOutward ? findCluster(router, search) : findMember(world, router, request, search);
    if (spare !== undefined)
      this.violate(
        world,
        `${labelOf(request)}: ${router.spec.name} refuses it for overload without asking ${world.identities.names[spare]}`,
        request,
      );
  }
}

/** Returns an untried compute node with room, or an untried bridge. */
function findMember(world: World, router: Machine, request: UserRequest, search: Search): number | undefined {
  const { candidates, bridges, tried, crossed } = search;
  const nodes = (candidates ?? [])
    .filter((one) => isEligible(world, router, request, one))
    .map(({ peer }) => peer);
  return [
    // A router knows its own load better than the lookup does.
    ...nodes.filter((peer) => peer !== router.peer && !tried.includes(peer)),
    ...bridges.filter((peer) => !crossed.includes(peer)),
  ].find((peer) => !isGone(world, router, peer) && !wasDemoted(world, world.machines[peer]));
}

/** Returns a remote bridge that exports the model, and that was neither asked nor rejected for a reason. */
function findCluster({ node }: Machine, { want, tried, struck }: Search): number | undefined {
  if (struck.length >= MOST_TARGETS) return undefined;
  return node.bridge!.sessions.sessions.find(
    ({ peer, models }) =>
      models.includes(want.model) && !tried.includes(peer) && !struck.some((one) => one.peer === peer),
  )?.peer;
}
