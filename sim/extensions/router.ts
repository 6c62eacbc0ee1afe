import { compareTexts } from '../../core/kernel/texts.ts';
import type { Pure } from '../../core/kernel/peers.ts';
import { chooseCluster, type ClusterOption } from '../../core/requests/bridge-choice.ts';
import type { CallerState } from '../../core/requests/decide.ts';
import type { Estimate } from '../../core/requests/estimates.ts';
import type { RandomState } from '../../core/kernel/rng.ts';
import type { Router, RoutingPure } from '../../core/requests/router.ts';
import type { Search } from '../../core/requests/search-state.ts';
import type { ResolvedNode } from '../scenario/resolved.ts';
import type { Warning } from '../base/warnings.ts';
import type { World } from '../world/world.ts';
import type { ResultCheck } from './guard.ts';
import type { Policy } from './policy.ts';
import { NodeRandom } from './random.ts';
import type { CandidateView, ClusterView, RoutedRequestView } from './routing-policy.ts';

/** Presents one node's choices to its cluster's policy. The policy samples from the node's own generator. */
export class PolicyRouter implements Router {
  /** True once the policy has read `maxTokens` of a request that has no limit. */
  hasReadNoLimit = false;
  private readonly world: World;
  private readonly spec: ResolvedNode;
  private readonly policy: Policy<'routingPolicies'>;

  constructor(world: World, spec: ResolvedNode, policy: Policy<'routingPolicies'>) {
    this.world = world;
    this.spec = spec;
    this.policy = policy;
  }

  /** Returns a node's pure functions with this router added. */
  addTo(pure: Pure): RoutingPure {
    const { definition } = this.policy;
    return {
      idOf: (peer) => pure.idOf(peer),
      peerOf: (id) => pure.peerOf(id),
      rank: (peer) => pure.rank(peer),
      hash: (bytes) => pure.hash(bytes),
      verify: (signer, hash, signature) => pure.verify(signer, hash, signature),
      choose: (label, count) => pure.choose(label, count),
      once: (shape, value) => pure.once(shape, value),
      nodeRouter: definition.choose === undefined ? undefined : this,
      clusterRouter: definition.chooseCluster === undefined ? undefined : this,
    };
  }

  chooseNode(
    search: Search,
    eligible: readonly Estimate[],
    asker: CallerState,
    random: RandomState,
  ): Estimate {
    const views = eligible.map(({ candidate, waitUs, completionUs }): CandidateView => {
      const { peer, load } = candidate;
      const rttUs = asker.targets.get(peer)?.rttUs ?? 0;
      return {
        node: this.world.identities.names[this.inWorld(peer)],
        region: candidate.region,
        trust: candidate.trust,
        isLoaded: candidate.isLoaded,
        running: load.running,
        queued: load.queued,
        slots: load.slots,
        reportAge: candidate.ageUs / 1e6,
        inFlight: asker.inFlight.get(peer) ?? 0,
        roundTrip: rttUs / 1e6,
        expectedWait: (waitUs + rttUs) / 1e6,
        expectedCompletion: completionUs / 1e6,
      };
    });
    // The policy gets its own list, which it may sort.
    const view = Object.assign(this.viewRequest(search), { candidates: [...views] });
    const check = expectMember(views, 'candidates');
    const chosen = this.policy.call(
      new NodeRandom(random),
      (own, context) => own.choose!(view, context),
      check,
    );
    return eligible[views.indexOf(chosen)];
  }

  chooseCluster(
    search: Search,
    options: readonly ClusterOption[],
    random: RandomState,
  ): ClusterOption | null {
    const bridges = new Map<ClusterView, ClusterOption | null>();
    if (search.waitUs > 0) {
      const { cluster, region } = this.spec;
      const idle = { isBusy: false, inFlight: 0, roundTrip: 0 };
      bridges.set(
        { cluster, region, isHome: true, ...idle, expectedCompletion: search.withinUs / 1e6 },
        null,
      );
    }
    for (const cluster of [...new Set(options.map(({ session }) => session.cluster))].sort(compareTexts)) {
      const own = options.filter(({ session }) => session.cluster === cluster);
      const best = chooseCluster(own);
      const view = {
        cluster,
        region: best.session.region,
        isHome: false,
        isBusy: best.isBusy,
        inFlight: own.reduce((sum, { inFlight }) => sum + inFlight, 0),
        roundTrip: best.session.rttUs / 1e6,
        expectedCompletion: best.completionUs / 1e6,
      };
      bridges.set(view, best);
    }
    const view = Object.assign(this.viewRequest(search), { clusters: [...bridges.keys()] });
    const check = expectMember([...bridges.keys()], 'clusters');
    const chosen = this.policy.call(
      new NodeRandom(random),
      (own, context) => own.chooseCluster!(view, context),
      check,
    );
    return bridges.get(chosen) ?? null;
  }

  private viewRequest({ want, origin, originBoot, n }: Search): RoutedRequestView {
    const { name: node, cluster, region } = this.spec;
    const { model, contextTokens, maxTokens, conversation: session = null } = want;
    const request = this.world.users.requestOf({ origin: this.inWorld(origin), originBoot, n });
    const prefix = [...(request?.cacheable?.blocks ?? [])];
    const view = { node, cluster, region, model, contextTokens, maxTokens, session, prefix };
    if (maxTokens > 0 || this.hasReadNoLimit) return view;
    // Setting the field must work as it does on a plain object.
    return Object.defineProperty(view, 'maxTokens', {
      get: () => {
        this.hasReadNoLimit = true;
        return 0;
      },
      set: (value) => Object.defineProperty(view, 'maxTokens', { value, writable: true }),
    });
  }

  /** In a checking run, each node has its own peer numbers. */
  private inWorld(peer: number): number {
    const { identities, machines } = this.world;
    const { wire } = machines[identities.find(this.spec.name)!];
    return wire === null ? peer : identities.peerOf(wire.view.idOf(peer));
  }
}

/** Warns of policies that may take `maxTokens` for the answer's length. */
export function listRoutingWarnings({ scenario, machines }: World): Warning[] {
  if (scenario.workloads.every(({ maxTokens }) => maxTokens !== undefined)) return [];
  const names = machines.flatMap(({ node, cluster }) => {
    const { nodeRouter, clusterRouter }: RoutingPure = node.pure;
    const router = nodeRouter ?? clusterRouter;
    return router instanceof PolicyRouter && router.hasReadNoLimit
      ? scenario.clusters[cluster].routing!.name
      : [];
  });
  return [...new Set(names)].map((name) => ({
    type: 'note',
    kind: 'routing-input',
    text:
      `routing policy "${name}": it read maxTokens, which is 0 because the requests set no limit; ` +
      'set users.maxTokens, or use expectedCompletion',
  }));
}

function expectMember(views: readonly unknown[], list: string): ResultCheck {
  return (result) => (views.includes(result) ? null : `one of the objects in "${list}"`);
}
