/** Runs the folders that `layOut` prepares in the test's own process, so that a test can look inside the nodes. */
import pino from 'pino';
import { APPROVE } from '../../../core/schema/kinds.ts';
import { LiveIds, readIdentity, signHash, type Identity } from '../../../live/base/identity.ts';
import { readDocuments } from '../../../live/folder/documents.ts';
import { liveConfigOf } from '../../../live/folder/node-config.ts';
import { readSettings } from '../../../live/folder/settings.ts';
import { NodeHost, type Launcher } from '../../../live/host/node-host.ts';
import type { LiveConfig } from '../../../live/node/config.ts';
import type { LiveNode } from '../../../live/node/live-node.ts';
import type { PreparedNode } from '../../../live/pilot/layout.ts';
import { testEnvelope } from '../../support/test-envelope.ts';

/** Starts a node. Its failures and the errors in its log are added to `failed`. */
export async function startInProcess(
  { folder, launch }: PreparedNode,
  failed: Error[],
  hooks: Partial<Launcher> = {},
): Promise<NodeHost> {
  const log = pino(
    {},
    { write: (line) => void (line.startsWith('{"level":50') && failed.push(new Error(line))) },
  );
  const launcher = { launch, onListening: () => Promise.resolve(), ...hooks };
  const host = new NodeHost(folder, log, (error) => void failed.push(error), launcher);
  await host.start();
  return host;
}

/** Returns a folder's configuration without its models. `fields` replace those of the core's configuration. */
export function configIn(folder: string, fields: object = {}): LiveConfig {
  const ids = new LiveIds([]);
  const stored = {
    identity: readIdentity(folder),
    settings: readSettings(folder),
    documents: readDocuments(folder, ids)!,
  };
  const config = liveConfigOf({ folder, ids, models: [], ...stored });
  return { ...config, node: { ...(config.node as object), ...fields } };
}

/** Gives a sponsor without a board an operator's signature on a ticket. */
export function approveTicket({ ids, driver }: LiveNode, operator: Identity, ticket: string): void {
  const from = ids.peerOf(operator.id);
  const body = { ticket, signature: signHash(operator, ticket) };
  driver.deliverOwn(testEnvelope({ kind: APPROVE, from, origin: from, to: driver.node.self, n: 1, body }));
}
