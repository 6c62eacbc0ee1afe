import { assert } from '../kernel/assert.ts';

/** The six network message types, and DEVICE for local messages. */
export const TYPES = [
  'DISCOVER',
  'ANNOUNCE',
  'REQUEST',
  'RESPONSE',
  'REPLICATE',
  'HEARTBEAT',
  'DEVICE',
] as const;

/**
 * Kinds come in blocks of 256, each with 32 operations of every type and 32 unused numbers.
 */
const BLOCK_KINDS = 256;
const BLOCK_OPERATIONS = 32;
export const OPERATION_COUNT = 256;
const KIND_COUNT = (OPERATION_COUNT / BLOCK_OPERATIONS) * BLOCK_KINDS;

type MessageType = (typeof TYPES)[number];

/** The result of `kindOf` as a literal type. Types cannot add numbers, so these join tuples and take the length. */
type KindNumber<Type, Operation extends number> = number extends Operation
  ? number
  : [...TypeOffset<Type>, ...OperationOffset<Tuple<Operation>>]['length'];

type Tuple<Length, Items extends 0[] = []> = Items['length'] extends Length
  ? Items
  : Tuple<Length, [...Items, 0]>;

type TypeOffset<Type, Types = typeof TYPES> = Types extends readonly [
  Exclude<MessageType, Type>,
  ...infer Later,
]
  ? [...Tuple<typeof BLOCK_OPERATIONS>, ...TypeOffset<Type, Later>]
  : [];

type OperationOffset<Items extends unknown[]> = Items extends [
  ...Tuple<typeof BLOCK_OPERATIONS>,
  ...infer Rest,
]
  ? [...Tuple<typeof BLOCK_KINDS>, ...OperationOffset<Rest>]
  : Items;

/** Returns the number of a message. `npm run kinds` gives the next free operation of each type. */
export function kindOf<Type extends MessageType, Operation extends number>(
  type: Type,
  operation: Operation,
): KindNumber<Type, Operation>;
export function kindOf(type: MessageType, operation: number): number {
  assert(
    Number.isInteger(operation) && operation >= 0 && operation < OPERATION_COUNT,
    `${type} ${operation}: an operation is an integer from 0 to ${OPERATION_COUNT - 1}`,
  );
  const block = Math.floor(operation / BLOCK_OPERATIONS);
  return block * BLOCK_KINDS + TYPES.indexOf(type) * BLOCK_OPERATIONS + (operation % BLOCK_OPERATIONS);
}

/** Returns the index of a kind's type in TYPES, or `TYPES.length` if it has none. */
export function typeOfKind(kind: number): number {
  return kind < KIND_COUNT ? Math.floor((kind % BLOCK_KINDS) / BLOCK_OPERATIONS) : TYPES.length;
}

/** A message of an unknown type is rejected. An unknown operation of a known type is ignored and counted. */
export function isKnownType(type: number): boolean {
  return type >= 0 && type < TYPES.length;
}
