/** The names of the trust levels, by number. */
export const TRUST_LEVELS = ['none', 'experimental', 'peer', 'community', 'verified'];
