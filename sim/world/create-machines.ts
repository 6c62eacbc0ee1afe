import type { Peer } from '../../core/kernel/peers.ts';
import { createNode } from '../../core/node/node-state.ts';
import type { Identities } from '../base/identities.ts';
import { PUBLISHER } from '../base/model-catalogue.ts';
import { Machine, type MachineRows } from './machine.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { keyOfName } from '../engine/seeds.ts';
import { renumberConfig, Wire } from '../base/wire.ts';
import { auditorNames, configureNodes, operatorNames } from '../base/configure.ts';
import type { World } from './world.ts';
import { Policy } from '../extensions/policy.ts';
import { CORE_ROUTING } from '../extensions/routing-policy.ts';
import { PolicyRouter } from '../extensions/router.ts';

/** Creates the scenario's machines in order, without booting their nodes. */
export function createMachines(
  scenario: ResolvedScenario,
  identities: Identities,
  addPeer: (name: string) => Peer,
  rows: MachineRows,
  isChecking: boolean,
  world: World,
): Machine[] {
  const nodes = scenario.nodes.map(({ name }) => addPeer(name));
  const attestors = new Map(scenario.clusters.map(({ name }) => [name, addPeer(`attestor of ${name}`)]));
  const operators = new Map(
    scenario.clusters.map((cluster) => [cluster.name, operatorNames(cluster).map((name) => addPeer(name))]),
  );
  const own = scenario.models.some(({ moves }) => moves !== undefined) ? [PUBLISHER] : [];
  const publishers = [...own, ...(scenario.publishers ?? [])].map((name) => addPeer(name));
  const auditors = new Map(auditorNames(scenario).map((name) => [name, addPeer(`auditor ${name}`)]));
  const cast = { nodes, attestors, operators, publishers, auditors };
  // Operators submit the other vouches during the run (people/operators/vouchers.ts).
  const vouches = scenario.vouches?.filter(({ isSubmitted }) => !isSubmitted);
  const configured = vouches === undefined ? scenario : { ...scenario, vouches };
  const configs = configureNodes(configured, cast, identities, (signer, hash) =>
    identities.mint(signer, hash),
  );
  const clusters = new Map(scenario.clusters.map(({ name }, i) => [name, i]));
  const regions = new Map(scenario.regions.map(({ path }, i) => [path, i]));
  const policies = scenario.clusters.map(({ routing }) => {
    const policy = routing === undefined ? null : new Policy(world, 'routingPolicies', routing);
    return policy?.definition === CORE_ROUTING ? null : policy;
  });
  // Once optimized, `map` returns a different V8 array kind, which would deoptimize all code that reads the machines.
  return Array.from(scenario.nodes, (spec, i) => {
    const cluster = clusters.get(spec.cluster)!;
    const region = regions.get(spec.region)!;
    const key = keyOfName(spec.name);
    // Any mask works, provided that it usually differs between nodes.
    const mask = isChecking ? (key & 0xfffff) | 1 : 0;
    const wire = isChecking ? new Wire(identities, mask) : null;
    const policy = policies[cluster];
    const usual = wire?.view ?? identities;
    const pure = policy === null ? usual : new PolicyRouter(world, spec, policy).addTo(usual);
    const node = createNode(nodes[i] ^ mask, renumberConfig(configs[i], mask), pure);
    return new Machine(i, rows, wire, spec, cluster, region, key, node);
  });
}
