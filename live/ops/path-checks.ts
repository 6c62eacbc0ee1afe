/** Reports the missing paths that the nodes' roles need (R3-8). It performs no I/O. */
import { NO_ADDRESS } from '../../core/schema/admission-documents.ts';
import type { NodeType } from '../../core/schema/manifest.ts';
import type { ClusterView, MemberView } from './cluster-view.ts';
import { warning, type Problem } from './problem.ts';

/** The pairs of roles that talk directly, and their purpose. The most important come first. */
const NEEDS: readonly (readonly [NodeType, NodeType, string])[] = [
  ['gateway', 'compute', "serve members' requests"],
  ['gateway', 'pod-host', "read and store members' files"],
  ['pod-host', 'pod-host', 'replicate pods'],
  ['gateway', 'index', 'look up models'],
  ['gateway', 'gateway', 'share API keys and usage records'],
  ['gateway', 'bridge', 'send requests to peered clusters'],
  ['index', 'compute', 'list models in the directory'],
  ['pod-host', 'compute', 'serve requests that read pods'],
  ['bridge', 'compute', 'serve peered clusters'],
  ['bridge', 'index', 'look up models'],
  ['bridge', 'bridge', 'share peerings'],
  ['index', 'index', 'share the directory'],
  ['index', 'pod-host', 'share API keys and trust levels'],
];

type Paths = Pick<ClusterView, 'missingPaths'>;

export function* checkPaths({ missingPaths }: Paths): Generator<Problem> {
  for (const [left, right] of missingPaths) {
    const haveRoles = (one: NodeType, other: NodeType): boolean =>
      left.types.includes(one) && right.types.includes(other);
    const purpose = NEEDS.find(([one, other]) => haveRoles(one, other) || haveRoles(other, one))?.[2];
    if (purpose !== undefined)
      yield warning(
        'reachability',
        `${describePath(left, right)}, although both are running. They need a direct path to ${purpose}.`,
        advisePath(left, right),
      );
  }
}

export function lacksPath({ missingPaths }: Paths, left: MemberView, right: MemberView): boolean {
  return left !== right && missingPaths.some((pair) => pair.includes(left) && pair.includes(right));
}

export function describePath(left: MemberView, right: MemberView): string {
  return `${[left.name, right.name].sort().join(' and ')} cannot reach each other`;
}

export function advisePath(left: MemberView, right: MemberView): string {
  const connect = (from: MemberView, { address }: MemberView): string[] =>
    address === NO_ADDRESS ? [] : [`from ${from.name} to ${address}`];
  const connections = [...connect(left, right), ...connect(right, left)].join(', and ');
  return `Allow connections ${connections}. If both are behind one router, turn on its hairpin NAT (NAT loopback), or give the nodes addresses in a VPN such as WireGuard.`;
}
