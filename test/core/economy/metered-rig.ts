import { FEDERATION, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';
import { subscriptionOf, tariffOf } from './fixtures.ts';
import { Treasury } from './treasury.ts';

export const GATEWAYS = ['front', 'gate-2', 'gate-3', 'gate-4'];

/** Starts France with four gateways and three lifeline requests a day. Ann has an account; Ben has none. */
export function startMetered(changes: Partial<NodeSpec> = {}): Rig {
  const more = GATEWAYS.slice(1).map((name) => ({ ...FEDERATION[0], name, types: ['gateway'] }));
  const parameters = { lifelineRequests: 3, ...changes.parameters };
  const specs = [...FEDERATION, ...more].map((spec) => ({ ...spec, ...changes, parameters }));
  const rig = new Rig(specs).start();
  const treasury = new Treasury(rig, 'front');
  const fromWallUs = rig.wallOffsetUs;
  treasury.bring([
    treasury.sign({ tariff: tariffOf({ fromWallUs, lifelineRequests: 3 }) }, 1),
    treasury.sign({ subscription: subscriptionOf(rig.peer('ann'), { fromWallUs }) }, 1),
  ]);
  rig.advance(SECOND_US);
  return rig;
}
