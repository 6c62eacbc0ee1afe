import type { ByzantineNode, FrameHeader } from '../../sim/record/frame.ts';

/** What each adversary role does, as a verb phrase. */
const BEHAVIOURS: Readonly<Record<string, string>> = {
  'equivocating-index': 'gives different callers different lookup results',
  equivocator: 'announces conflicting manifests with the same version',
  'capability-liar': 'advertises models, memory and trust that it does not have',
  'replaying-bridge': 'replays old messages',
  'selective-gateway': 'refuses or ignores some of its requests',
  'plan-tamperer': 'changes agents’ plans without their owners’ consent',
  forger: 'sends messages in a neighbour’s name',
  'record-forger': 'spreads forged records of other clusters',
  'peering-forger': 'claims peerings that the other side has not signed',
  'captured-voucher': 'uses a captured key to vouch for its neighbours',
  'rumour-monger': 'falsely reports other members as dead',
  'lying-holder': 'serves model chunks that the publisher did not sign',
  'certificate-forger': 'forges admission certificates',
  'address-borrower': 'gives another node’s address as its own',
  'keeping-holder': 'confirms deletions but keeps the data',
  'consent-forger': 'replays and forges consents',
  'double-teller': 'sends conflicting votes as a validator',
  'document-forger': 'resends stale or altered signed documents',
  'key-thief': 'signs invalid documents with stolen operator keys',
};

/** Describes a Byzantine node's behaviour as a verb phrase, e.g. `replays old messages`. */
export function describeBehaviour(
  { nodes }: FrameHeader,
  { node, role, claimedRegion }: ByzantineNode,
): string {
  if (claimedRegion === '') return BEHAVIOURS[role] ?? `acts as ${role}`;
  const region = nodes.find(({ name }) => name === node)?.region;
  return `claims to be in ${claimedRegion} but is really in ${region}, and other nodes cannot verify a location`;
}

export function isMisbehaving({ fromUs, untilUs }: ByzantineNode, atUs: number): boolean {
  return fromUs <= atUs && atUs <= (untilUs ?? Infinity);
}
