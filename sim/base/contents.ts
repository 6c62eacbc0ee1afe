import { KINDS } from '../../core/node/protocol.ts';
import type { BodyOf } from '../../core/kernel/payload.ts';
import { type Ref, type Shape, mayHoldRefs, visitRefs } from '../../core/kernel/shape.ts';
import { PIECE } from '../../core/schema/kinds.ts';

/** Appends the blob references in a value to `found`. */
export type RefReader = (value: unknown, found: Ref[]) => void;

/** Returns a `RefReader` for a shape, or null if the shape cannot contain references. */
export function refReaderOf(shape: Shape): RefReader | null {
  switch (shape.tag) {
    case 'ref':
      return (value, found) => void found.push(value as Ref);
    case 'optional': {
      const read = refReaderOf(shape.item);
      if (read === null) return null;
      return (value, found) => {
        if (value !== null && value !== undefined) read(value, found);
      };
    }
    case 'variant':
      return mayHoldRefs(shape) ? (value, found) => visitRefs(shape, value, (one) => found.push(one)) : null;
    case 'shared':
      return refReaderOf(shape.shape);
    case 'list': {
      const read = refReaderOf(shape.item);
      if (read === null) return null;
      return (value, found) => {
        for (const item of value as readonly unknown[]) read(item, found);
      };
    }
    case 'record': {
      const fields = shape.names.flatMap((name, i) => {
        const read = refReaderOf(shape.shapes[i]);
        return read === null ? [] : [{ name, read }];
      });
      if (fields.length === 0) return null;
      return (value, found) => {
        for (const { name, read } of fields) read((value as Readonly<Record<string, unknown>>)[name], found);
      };
    }
    default:
      return null;
  }
}

/** Indexed by message kind. */
const READERS = KINDS.map((entry) => (entry === undefined ? null : refReaderOf(entry.body)));

const NONE: readonly Ref[] = [];

/** Caches the last result, because the world and several invariants query the same immutable body in turn. */
let last: { readonly kind: number; readonly body: unknown; readonly found: readonly Ref[] } = {
  kind: -1,
  body: null,
  found: NONE,
};

/** Returns the blob references in an envelope's body, in order and including duplicates. */
export function refsIn(kind: number, body: unknown): readonly Ref[] {
  // Pieces outnumber all other messages with references.
  if (kind === PIECE) return [(body as BodyOf<typeof PIECE>).content];
  const read = READERS[kind];
  if (read === null || read === undefined) return NONE;
  if (last.body !== body || last.kind !== kind) {
    const found: Ref[] = [];
    read(body, found);
    last = { kind, body, found };
  }
  return last.found;
}
