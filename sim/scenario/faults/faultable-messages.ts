import { TYPES } from '../../../core/schema/kinds.ts';
import { KINDS } from '../../../core/node/protocol.ts';

/** Types that `only` cannot name: dropping only heartbeats would fake a crash, and devices are not peers. */
const EXEMPT_TYPES: readonly string[] = ['HEARTBEAT', 'DEVICE'];

export const FAULTABLE_MESSAGES = [
  ...TYPES.filter((type) => !EXEMPT_TYPES.includes(type)),
  ...KINDS.flatMap((entry) => (entry === undefined || EXEMPT_TYPES.includes(entry.type) ? [] : [entry.name])),
] as [string, ...string[]];
