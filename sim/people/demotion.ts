import { hashRuling, MAX_GRANT_US } from '../../core/rulings/ruling.ts';
import { RULE } from '../../core/rulings/rulings.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** The number of members that receive a demotion from the operator. The other members must learn of it from these. */
const CONTACTS = 2;

/** Has an operator sign a ruling that limits a node to a level, and submit it to other members of the cluster. */
export function demote(world: World, subject: Machine, ceiling: number): void {
  const { identities, operators } = world;
  const genesis = operators.genesisOf(subject);
  const wallUs = WALL_EPOCH_US + world.nowUs;
  const members = world.machines.filter(
    (one) => one.cluster === subject.cluster && one.isUp && operators.isMember(one),
  );
  const others = members.filter((one) => one !== subject);
  for (const machine of (others.length > 0 ? others : members).slice(0, CONTACTS)) {
    const { config, pure } = machine.node;
    const inOffice = config.genesis.operators.map((one) => identities.peerOf(pure.idOf(one)));
    // The time selects one of the first two operators, so that rulings of the same and of different issuers conflict.
    const issuer = inOffice.filter((one) => operators.holds(one)).at(world.nowUs % 2) ?? inOffice[0];
    const terms = {
      ...{ genesis: genesisHash(identities, genesis), subject: subject.peer, issuer, wallUs, ceiling },
      ...{ level: 1, untilWallUs: wallUs + MAX_GRANT_US, runBy: '' },
    };
    const ruling = { ...terms, signature: identities.mint(issuer, hashRuling(identities, terms)) };
    operators.say(issuer, machine, RULE, { ruling });
  }
}
