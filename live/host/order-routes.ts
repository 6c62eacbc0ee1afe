/** The admin routes through which a node's owner gives orders to its core. live/client/own-node.ts is their client. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Express } from 'express';
import { payloadOf, type Kind } from '../../core/kernel/payload.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { JOIN, LEAVE, LEFT, MODEL, POD_OVERRIDE, REFUSED, RESET_MAJORITY } from '../../core/schema/kinds.ts';
import { NOT_READY } from '../../core/schema/outcomes.ts';
import { NodeDiscovery, OrderRefused } from '../node/cluster-discovery.ts';
import type { NodeConsole } from '../../core/node/console.ts';
import { fieldsOf, fromJson, toJson } from '../base/json-shape.ts';
import { describeManifest } from '../client/node-manifest.ts';
import { clusterOf, type BoardReplica } from '../cluster/board-replica.ts';
import { listingFor } from '../http/models/models-http.ts';
import { runtimeOf, type AdminHost } from './admin-host.ts';
import { AdminError } from '../folder/admin-socket.ts';
import { REOPEN } from '../../core/rollback/messages.ts';
import { reportRollback } from '../ops/rollback-checks.ts';

const ORDERS: readonly unknown[] = [MODEL, POD_OVERRIDE, RESET_MAJORITY, REOPEN];
const REJOIN_MS = 60_000;
const POLL_MS = 100;
const DISCOVERY_METHODS = [
  'discoverClusters',
  'joinCluster',
  'leaveCluster',
  'announceCapabilities',
] as const;

export function routeOrders(app: Express, host: AdminHost): void {
  app.get('/manifest', (_request, response) => {
    const { driver, config } = runtimeOf(host).live;
    response.json({ name: config.name, manifest: describeManifest(driver.node, driver.readClocks()) });
  });
  app.get('/models', async (request, response) => {
    const { live } = runtimeOf(host);
    const { models } = live.driver.node;
    if (models === null) throw new AdminError('this node has no model registry; name a compute node');
    response.json(await listingFor(request, live, models));
  });
  app.get('/rollback', async (_request, response) => {
    const { live, booted } = runtimeOf(host);
    await booted;
    response.json({ rollback: reportRollback(live) });
  });
  app.post('/orders', async (request, response) => {
    const { live, console, booted } = runtimeOf(host);
    const { kind, body } = fieldsOf(request.body, 'the order');
    if (!ORDERS.includes(kind)) throw new AdminError('the running node does not know this order; restart it');
    const message = KINDS[kind as Kind]!;
    const order = fromJson(message.body, body, live.ids, 'body');
    await booted;
    console.ask(message.kind, order, ({ kind: replyKind, body: reply }) => {
      const json = toJson(KINDS[replyKind]!.body, reply, (peer) => live.ids.idOf(peer));
      if (!response.headersSent) response.json({ kind: replyKind, body: json });
      return true;
    });
  });
  for (const method of DISCOVERY_METHODS)
    app.post(`/discovery/${method}`, async (request, response) => {
      const { live, console, booted } = runtimeOf(host);
      await booted;
      try {
        const replica = clusterOf(live);
        const discovery = new NodeDiscovery(replica ? throughBoard(console, replica) : console);
        response.json({
          result: await Reflect.apply(discovery[method], discovery, request.body as unknown[]),
        });
      } catch (error) {
        if (!(error instanceof OrderRefused)) throw error;
        const { code, message, canBeTriedAgain, reason } = error;
        response.json({ refusal: [code, message.slice(code.length + 2), canBeTriedAgain], reason });
      }
    });
}

/**
 * A node made by `node init` joins and leaves as its board says, and would undo a direct order. This console changes the
 * board first. The order then only reports the result.
 */
function throughBoard(console: NodeConsole, replica: BoardReplica): NodeConsole {
  const prepare = async (kind: number): Promise<void> => {
    if (kind !== JOIN) return;
    replica.hasLeft = false;
    await replica.store();
    for (let ms = 0; !replica.isMember && ms < REJOIN_MS; ms += POLL_MS) await sleep(POLL_MS);
  };
  return {
    node: console.node,
    ask: (kind, body, hear) => {
      if (kind === LEAVE) {
        const refuse = (error: Error): boolean =>
          hear(payloadOf(REFUSED, { code: NOT_READY, detail: error.message, retryAfterUs: 0, rejected: [] }));
        return void replica
          .leave(false, 'unmoved-model')
          .then((departure) => hear(payloadOf(LEFT, departure)), refuse);
      }
      const order = (): void => console.ask(kind, body, hear);
      prepare(kind).then(order, order);
    },
  };
}
