import { hashRuling, MAX_GRANT_US, type RulingTerms } from '../../../core/rulings/ruling.ts';
import { RULE } from '../../../core/rulings/rulings.ts';
import { COMMUNITY, EXPERIMENTAL, VERIFIED } from '../../../core/trust/attestation.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ResolvedOrder } from '../../scenario/orders/resolved-orders.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Peer } from '../../../core/kernel/peers.ts';

/** The number of members that receive a ruling from the operator. The other members must learn of it from these. */
const CONTACTS = 2;
const FINDINGS = { report: 'report', disclosure: 'accounts' };

/** Has an operator sign a ruling that limits a node to a level. */
export function demote(world: World, subject: Machine, ceiling: number): void {
  const { attestedTrust, runBy = '' } = subject.spec;
  // A renewal on a board lowers the attestation too, so lifting the ceiling alone would not restore the level.
  const level = Math.max(EXPERIMENTAL, Math.min(ceiling, attestedTrust));
  submitRuling(world, subject, world.boards === null ? { ceiling } : { ceiling, level, runBy });
}

/** Has an accredited auditor audit a node for as long as the cluster allows. */
export function commissionAudit(world: World, subject: Machine, issuer: Peer): void {
  const { auditUs, auditPledgePpm } = subject.node.config.parameters;
  const untilWallUs = WALL_EPOCH_US + world.nowUs + Math.min(auditUs, MAX_GRANT_US);
  submitRuling(world, subject, { untilWallUs, issuer, audit: { ...FINDINGS, promisedPpm: auditPledgePpm } });
}

/** Has an auditor audit a node, or an operator attest it as verified. */
export function verify(
  world: World,
  subject: Machine,
  order: Extract<ResolvedOrder, { kind: 'verify' }>,
): void {
  const untilWallUs = WALL_EPOCH_US + world.nowUs + order.forUs;
  const issuer = world.machines.find(({ spec }) => spec.name === order.auditor)?.peer;
  const audit = { ...FINDINGS, promisedPpm: order.uptimePpm };
  if (issuer !== undefined) submitRuling(world, subject, { untilWallUs, issuer, audit });
  else if (subject.spec.attestedTrust >= COMMUNITY)
    submitRuling(world, subject, { untilWallUs, level: VERIFIED, runBy: subject.spec.runBy ?? '' });
}

/** Signs a ruling, and has an operator submit it to other members of the cluster. */
function submitRuling(world: World, subject: Machine, wanted: Partial<RulingTerms>): void {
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
      genesis: genesisHash(identities, genesis),
      subject: subject.peer,
      issuer,
      wallUs,
      level: 1,
      ceiling: VERIFIED,
      untilWallUs: wallUs + MAX_GRANT_US,
      runBy: '',
      audit: null,
      ...wanted,
    };
    const ruling = { ...terms, signature: identities.mint(terms.issuer, hashRuling(identities, terms)) };
    operators.say(issuer, machine, RULE, { ruling });
  }
}
