import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect } from 'chai';
import { JOIN, JOINED, PENDING } from '../../../core/schema/kinds.ts';
import { layOut, type PreparedNode } from '../../../live/pilot/layout.ts';
import { openIdentity } from '../../../live/base/identity.ts';
import { LiveNode } from '../../../live/node/live-node.ts';
import type { ResolvedNode } from '../../../sim/scenario/resolved.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../support/pilot.ts';
import { freePort } from '../../support/free-port.ts';
import { READY } from '../../../core/node/node-state.ts';
import { LiveConsole } from '../../../live/node/console.ts';
import { approveTicket, configIn } from '../support/local-nodes.ts';

/** Frequent membership sync, so that nodes soon look for missing members. */
const QUICK = { syncUs: 400_000, joinUs: 200_000, joinWaitUs: 1_000_000 };
const WITHIN_MS = 15_000;

/** Nodes in this process that can restart at another address. */
class Town {
  readonly folder = makeFolder();
  members: readonly PreparedNode[] = [];
  readonly failed: Error[] = [];
  private readonly running = new Map<string, LiveNode>();

  async layOut(nodes: ResolvedNode[], peerings: [string, string][] = []): Promise<this> {
    const pilot = pilotOf(nodes, peerings);
    const scenario = { ...pilot, parameters: { ...pilot.parameters, ...QUICK } };
    this.members = await layOut(scenario, { folder: this.folder });
    return this;
  }

  /** Starts a node. `told` maps peer names to addresses, and `fields` overrides its configuration. */
  async start(
    name: string,
    reported: Readonly<Record<string, string>> = {},
    port = 0,
    fields: object = {},
  ): Promise<string> {
    const { folder } = this.find(name);
    port ||= await freePort();
    const live = await LiveNode.open(
      folder,
      { ...configIn(folder, { address: `https://127.0.0.1:${port}`, ...fields }), port },
      { onNoted: () => undefined, onFailed: (error) => void this.failed.push(error) },
    );
    this.running.set(name, live);
    for (const [who, url] of Object.entries(reported)) live.transport.route(this.find(who).id, url);
    live.start();
    return `https://127.0.0.1:${live.port}`;
  }

  async stop(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => this.node(name).stop()));
    names.forEach((name) => this.running.delete(name));
  }

  async close(): Promise<void> {
    await this.stop(...this.running.keys());
    removeFolder(this.folder);
    expect(this.failed).to.deep.equal([]);
  }

  find(name: string): PreparedNode {
    return this.members.find(({ spec }) => spec.name === `france/${name}` || spec.name === name)!;
  }

  node(name: string): LiveNode {
    return this.running.get(name)!;
  }

  /** Waits until each node sees all the others as alive, and has stored their current addresses. */
  knowOneAnother(names: readonly string[]): Promise<boolean> {
    return until(
      () =>
        names.every((name) => {
          const { membership, known, self } = this.node(name).driver.node;
          if (membership === null || membership.table.liveCount !== names.length) return false;
          return names.every((other) => {
            const peer = this.node(name).ids.peerOf(this.find(other).id);
            const url = `https://127.0.0.1:${this.node(other).port}`;
            return peer === self || known.some((one) => one.peer === peer && one.address === url);
          });
        }),
      WITHIN_MS,
    );
  }
}

describe('live nodes that restart at another address', function () {
  this.timeout(60_000);
  let town: Town;

  afterEach(() => town.close());

  it('R5.1-1: rejoin through one known address after all have swapped ports', async () => {
    const names = ['front', 'left', 'right'];
    town = await new Town().layOut(names.map((name) => pilotNode(`france/${name}`, 'eu/fr', ['index'])));
    const first = await town.start('front');
    for (const name of ['left', 'right']) await town.start(name, { front: first });
    expect(await town.knowOneAnother(names)).to.equal(true);
    const [front, left, right] = names.map((name) => town.node(name).port);
    await town.stop(...names);
    const moved = await town.start('front', {}, left);
    await town.start('left', { front: moved }, right);
    await town.start('right', { front: moved }, front);
    expect(await town.knowOneAnother(names)).to.equal(true);
  });

  it('R5.1-1: rejoin through stored addresses if the configured address is stale', async () => {
    const names = ['front', 'left'];
    town = await new Town().layOut(names.map((name) => pilotNode(`france/${name}`, 'eu/fr', ['index'])));
    const former = await town.start('front');
    await town.start('left', { front: former });
    expect(await town.knowOneAnother(names)).to.equal(true);
    await town.stop('front');
    await town.start('front');
    expect(await town.knowOneAnother(names), 'rejoins without a configured address').to.equal(true);
    await town.stop('left');
    // An unrelated server now listens at the old address.
    const stranger = createServer((_request, response) => response.writeHead(404).end());
    await new Promise<void>((resolve) => stranger.listen(Number(new URL(former).port), '127.0.0.1', resolve));
    try {
      await town.start('left', { front: former });
      expect(await town.knowOneAnother(names)).to.equal(true);
    } finally {
      stranger.closeAllConnections();
      await new Promise((resolve) => stranger.close(resolve));
    }
  });

  it('R5.1-1: reach the sponsor at the address in the join order, despite a stale seed', async () => {
    town = await new Town().layOut([
      pilotNode('france/front', 'eu/fr', ['index']),
      { ...pilotNode('france/newcomer', 'eu/fr', ['index']), isAdmitted: false },
    ]);
    const sponsor = town.find('front').id;
    const seed = (address: string): object => ({ peer: sponsor, address });
    const now = await town.start('front');
    const former = `https://127.0.0.1:${await freePort()}`;
    await town.start('newcomer', { front: former }, 0, { seeds: [seed(former)] });
    const newcomer = town.node('newcomer');
    const operator = openIdentity(join(town.folder, 'operators', 'france', '1'));
    const replies: number[] = [];
    const seeds = [{ peer: newcomer.ids.peerOf(sponsor), address: now }];
    expect(await until(() => newcomer.driver.node.phase === READY, WITHIN_MS)).to.equal(true);
    new LiveConsole(newcomer).ask(JOIN, { application: null, certificate: null, seeds }, ({ kind, body }) => {
      if (kind === PENDING) approveTicket(town.node('front'), operator, body.ticket);
      return replies.push(kind) > 0;
    });
    expect(await town.knowOneAnother(['front', 'newcomer'])).to.equal(true);
    expect(await until(() => replies.includes(JOINED), WITHIN_MS)).to.equal(true);
  });

  it('R5.2-4: reply to a moved bridge of another cluster over its inbound connection', async () => {
    const names = ['france/door', 'japan/gate'] as const;
    const [door, gate] = names;
    town = await new Town().layOut(
      [pilotNode(door, 'eu/fr', ['bridge', 'index']), pilotNode(gate, 'asia/jp', ['bridge', 'index'])],
      [['france', 'japan']],
    );
    const there = await freePort();
    const url = await town.start(door, { [gate]: `https://127.0.0.1:${there}` });
    await town.start(gate, { [door]: url }, there);
    const areUp = (): Promise<boolean> =>
      until(
        () =>
          names.every((name) => {
            const sessions = town.node(name).driver.node.bridge?.sessions.sessions ?? [];
            return sessions.length === 1 && sessions[0]!.isUp;
          }),
        WITHIN_MS,
      );
    expect(await areUp()).to.equal(true);
    await town.stop(gate);
    await town.start(gate, { [door]: url });
    expect(town.node(gate).port).to.not.equal(there);
    expect(await areUp()).to.equal(true);
  });
});
