import { expect } from 'chai';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { askUntil, pilotNode, pilotOf, type Json } from '../support/pilot.ts';

/** Two peered clusters without models. Tests publish in France and pull in Germany. */
export function startTwoClusters(folder: string): Promise<Federation> {
  const nodes = [
    pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
    pilotNode('france/compute', 'eu/fr', ['compute']),
    pilotNode('germany/front', 'eu/de', ['gateway', 'index', 'bridge']),
    pilotNode('germany/compute', 'eu/de', ['compute']),
  ];
  return startFederation(pilotOf(nodes, [['france', 'germany']]), { folder });
}

/** Asks Germany's gateway, and returns the answer of Germany's compute node. */
export async function askInGermany({ gatewayUrls }: Federation, model: string, text: string): Promise<Json> {
  const { status, body } = await askUntil(
    gatewayUrls[1]!,
    { model, text },
    (reply) => reply.status === 200,
    60_000,
  );
  expect(status, JSON.stringify(body)).to.equal(200);
  return body['answer'];
}
