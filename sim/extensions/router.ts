import type { Pure } from '../../core/kernel/peers.ts';
import type { Router, RoutingPure } from '../../core/requests/router.ts';
import type { Identities } from '../base/identities.ts';
import type { ResolvedNode } from '../scenario/resolved.ts';
import type { ResolvedUse } from './definition.ts';
import { guard, type RunPosition } from './guard.ts';
import { NodeRandom } from './random.ts';
import { findDefinition } from './registry.ts';
import type { CandidateView } from './routing-policy.ts';

/** Returns a node's pure functions with a routing policy added. The policy samples from the node's own generator. */
export function withRouting(
  pure: Pure,
  { name: node, region }: ResolvedNode,
  use: ResolvedUse,
  identities: Identities,
  run: RunPosition,
): RoutingPure {
  const found = findDefinition(run.scenario, 'routingPolicies', use.name);
  const parameters = Object.freeze({ ...use.parameters });
  const route: Router = ({ model, contextTokens, maxTokens }, eligible, { inFlight, targets }, state) => {
    const views = eligible.map(({ candidate, waitUs, completionUs }): CandidateView => {
      const { peer, load } = candidate;
      const own = inFlight.get(peer) ?? 0;
      const rttUs = targets.get(peer)?.rttUs ?? 0;
      return {
        // In a checking run, each node has its own peer numbers.
        node: identities.names[pure === identities ? peer : identities.peerOf(pure.idOf(peer))],
        region: candidate.region,
        trust: candidate.trust,
        isLoaded: candidate.isLoaded,
        running: load.running,
        queued: load.queued,
        slots: load.slots,
        reportAge: candidate.ageUs / 1e6,
        inFlight: own,
        roundTrip: rttUs / 1e6,
        expectedWait: (waitUs + rttUs) / 1e6,
        expectedCompletion: completionUs / 1e6,
      };
    });
    // The policy gets its own list, which it may sort.
    const view = { node, region, model, contextTokens, maxTokens, candidates: [...views] };
    const chosen = guard(
      found,
      run,
      () => found.definition.choose(view, { parameters, random: new NodeRandom(state) }),
      (result) => (views.includes(result as CandidateView) ? null : 'one of the objects in "candidates"'),
    );
    return views.indexOf(chosen);
  };
  return {
    idOf: (peer) => pure.idOf(peer),
    peerOf: (id) => pure.peerOf(id),
    rank: (peer) => pure.rank(peer),
    hash: (bytes) => pure.hash(bytes),
    verify: (signer, hash, signature) => pure.verify(signer, hash, signature),
    choose: (label, count) => pure.choose(label, count),
    once: (shape, value) => pure.once(shape, value),
    route,
  };
}
