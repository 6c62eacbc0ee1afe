import { assert } from '../kernel/assert.ts';

/** The six network message types, and DEVICE for local messages. kind = type × 32 + operation. */
export const TYPES = [
  'DISCOVER',
  'ANNOUNCE',
  'REQUEST',
  'RESPONSE',
  'REPLICATE',
  'HEARTBEAT',
  'DEVICE',
] as const;

/** Returns the kind for a type and an operation from 0 to 31. `npm run kinds` lists the unused operations. */
export function kindOf(type: (typeof TYPES)[number], operation: number): number {
  assert(operation >= 0 && operation < 32, `${type} ${operation}: operations are 0 … 31`);
  return TYPES.indexOf(type) * 32 + operation;
}

export function typeOfKind(kind: number): number {
  // Divide instead of shifting, because a kind read from the wire may exceed 32 bits.
  return Math.floor(kind / 32);
}

/** A message of an unknown type is rejected. An unknown operation of a known type is ignored and counted. */
export function isKnownType(type: number): boolean {
  return type >= 0 && type < TYPES.length;
}
