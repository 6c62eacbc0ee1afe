import { DOCUMENTS, MAX_ADMITTED, type SuppliedDocuments } from '../../../core/documents/documents.ts';
import type { NodeConfig } from '../../../core/schema/config.ts';
import type { Registrar } from '../../base/agreements.ts';
import { documentsOf } from '../../base/peerings.ts';
import { renumberConfig } from '../../base/wire.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** Has a node's owner supply its configured documents, with the latest version of each of its cluster's peerings. */
export function supplyDocuments(world: World, machine: Machine, registrar: Registrar): void {
  const { machines, nowUs, operators, peerings } = world;
  const { cluster } = machine.spec;
  const latest = peerings.latestOf(cluster, nowUs);
  const { attestations, record, seeds, models } = givenTo(machine);
  const body: SuppliedDocuments = {
    admitted: machines
      .flatMap((one) =>
        one.cluster === machine.cluster && operators.hasAdmitted(one.index)
          ? [{ subject: one.peer, untilWallUs: Number.MAX_SAFE_INTEGER }]
          : [],
      )
      .slice(0, MAX_ADMITTED),
    overrides: {
      attestations: [...attestations],
      record,
      seeds: [...seeds],
      models: [...models],
      peerings: [...latest.values()].map((one) => documentsOf(one, registrar, nowUs)),
    },
    certificate: null,
    departed: null,
    keyHosts: null,
    podHosts: null,
    gateways: null,
    formerBridges: null,
    partnerStandings: null,
    partners: [...latest.keys()].flatMap(
      (name) => givenTo(machines.find(({ spec }) => spec.cluster === name)!).record ?? [],
    ),
  };
  operators.orderLocally(machine, DOCUMENTS, body);
}

/** Returns a node's boot configuration in the world's peer numbers. Renumbering is its own inverse. */
function givenTo({ node, peer }: Machine): NodeConfig {
  return renumberConfig(node.given, node.self ^ peer);
}
