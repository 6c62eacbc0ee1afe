/** The adversary roles, which are implemented in sim/adversaries. */
export const MALICIOUS_ROLES = [
  'equivocating-index',
  'equivocator',
  'capability-liar',
  'region-liar',
  'replaying-bridge',
  'selective-gateway',
  'plan-tamperer',
  'forger',
  'record-forger',
  'peering-forger',
  'captured-voucher',
  'rumour-monger',
  'lying-holder',
  'certificate-forger',
  'address-borrower',
  'keeping-holder',
  'region-lying-host',
  'consent-forger',
  'double-teller',
  'document-forger',
  'key-thief',
] as const;
export type MaliciousRole = (typeof MALICIOUS_ROLES)[number];

/** The node type that each role requires, or null if any node can play it. */
export const TYPE_OF_ROLE: Readonly<Record<MaliciousRole, string | null>> = {
  'equivocating-index': 'index',
  'capability-liar': 'compute',
  'region-liar': 'compute',
  'replaying-bridge': 'bridge',
  'selective-gateway': 'gateway',
  'plan-tamperer': 'gateway',
  equivocator: null,
  forger: null,
  'record-forger': 'bridge',
  'peering-forger': 'bridge',
  'captured-voucher': null,
  'rumour-monger': null,
  'lying-holder': 'compute',
  'certificate-forger': null,
  'address-borrower': null,
  'keeping-holder': 'pod-host',
  'region-lying-host': 'pod-host',
  'consent-forger': 'compute',
  'double-teller': null,
  'document-forger': null,
  'key-thief': null,
};

/** Roles that claim a false region. A pod host makes the claim in its manifest, from the start of the run. */
export const REGION_LIAR_ROLES: readonly MaliciousRole[] = ['region-liar', 'region-lying-host'];

/** Roles that break a guarantee, because the protocol has no defence against them. */
export const UNDEFENDED_ROLES: readonly MaliciousRole[] = [
  // Nothing proves a machine's location, so nodes trust the manifest.
  ...REGION_LIAR_ROLES,
  // A gateway relies on its index node for the trust levels of other nodes.
  'equivocating-index',
  // A deletion certificate relies on every pod host's confirmation, and no other node can inspect a host's disk.
  'keeping-holder',
];

/** One Byzantine node, either scripted or randomly generated. */
export interface ResolvedAdversary {
  readonly node: string;
  readonly as: MaliciousRole;
  readonly fromUs: number;
  /** Null means the end of the run. */
  readonly untilUs: number | null;
  /** Share of its opportunities on which the node misbehaves. */
  readonly sharePpm: number;
  /** The falsely claimed region, or '' for roles that claim none. */
  readonly region: string;
  /** Invariants excuse the effects of this node's attack that the protocol cannot prevent. */
  readonly isExempt?: boolean;
}
