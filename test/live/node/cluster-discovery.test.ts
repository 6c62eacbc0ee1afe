import { expect } from 'chai';
import { join } from 'node:path';
import { READY } from '../../../core/node/node-state.ts';
import { LiveConsole } from '../../../live/node/console.ts';
import { discoveryOf } from '../../../live/pilot/cluster-discovery.ts';
import { layOut } from '../../../live/pilot/layout.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { LiveNode } from '../../../live/node/live-node.ts';
import { manifestFor } from '../../../live/node/cluster-discovery.ts';
import { testClusterDiscovery, type DiscoveryStage } from '../../conformance/cluster-discovery.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../support/pilot.ts';
import { approveTicket, configIn } from '../support/local-nodes.ts';

const NAMES = ['front', 'newcomer'] as const;

interface Town {
  readonly folder: string;
  readonly nodes: readonly LiveNode[];
  readonly consoles: readonly LiveConsole[];
  close(): Promise<void>;
}

/**
 * Starts two nodes in this process. Neither knows the other's key, and the newcomer has only a DNS seed
 * address.
 */
async function openTown(): Promise<Town> {
  const folder = makeFolder();
  const scenario = pilotOf([
    pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
    { ...pilotNode('france/newcomer', 'eu/fr', ['gateway']), isAdmitted: false },
  ]);
  const members = await layOut(scenario, { folder });
  const failed: Error[] = [];
  const events = { onNoted: () => undefined, onFailed: (error: Error) => void failed.push(error) };
  const nodes: LiveNode[] = [];
  for (const { folder: own } of members) {
    const port = nodes[0]?.port;
    const seeds = port === undefined ? [] : [{ peer: null, address: `localhost:${port}` }];
    nodes.push(await LiveNode.open(own, configIn(own, { seeds }), events));
  }
  const consoles = nodes.map((node) => new LiveConsole(node));
  for (const node of nodes) node.start();
  expect(await until(() => nodes.every(({ driver }) => driver.node.phase === READY), 5_000)).to.equal(true);
  return {
    folder,
    nodes,
    consoles,
    close: async () => {
      await Promise.all(nodes.map((node) => node.stop()));
      removeFolder(folder);
      expect(failed).to.deep.equal([]);
    },
  };
}

async function setUp(): Promise<DiscoveryStage> {
  const town = await openTown();
  const { nodes, consoles, folder } = town;
  const placeOf = (name: (typeof NAMES)[number]): number => NAMES.indexOf(name);
  return {
    discoveryOf: (name, options) => discoveryOf(consoles[placeOf(name)]!, options),
    manifestOf: (name) => {
      const { driver, identity } = nodes[placeOf(name)]!;
      return manifestFor(driver.node.config.manifest, identity.id);
    },
    approve: ({ ticket }) =>
      approveTicket(nodes[0]!, openIdentity(join(folder, 'operators', 'france', '1')), ticket),
    members: () => {
      const { driver, ids } = nodes[0]!;
      const { table } = driver.node.membership!;
      return Array.from({ length: table.count }, (_, row) => row)
        .filter((row) => table.isLiveAt(row))
        .map((row) => NAMES[nodes.findIndex(({ identity }) => identity.id === ids.idOf(table.peerAt(row)))]!)
        .sort((left, right) => (left < right ? -1 : 1));
    },
    settle: (promise) => promise,
    until: (isSo) => until(isSo, 10_000),
    close: async () => {
      await town.close();
    },
  };
}

testClusterDiscovery('live', setUp);
