import type { Envelope } from '../../../../core/kernel/envelope.ts';

/** Returns true for a message between a compute node and its own gateway role, which involves no pod host. */
export function isWithinNode({ from, to, attempt }: Pick<Envelope, 'from' | 'to' | 'attempt'>): boolean {
  return from === to && attempt === 0;
}

export function keyOf({ origin, originBoot, n }: Pick<Envelope, 'origin' | 'originBoot' | 'n'>): string {
  return `${origin}/${originBoot}/${n}`;
}
