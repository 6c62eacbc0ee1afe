import { hashDocument } from './document-codec.ts';
import type { Pure } from './peers.ts';
import { record, text, type Of, type Shape } from './shape.ts';

type NameOf<T extends Record<string, Shape>> = <S extends keyof T & string>(
  pure: Pure,
  sort: S,
  terms: Readonly<Of<T[S]>>,
) => string;

/**
 * Returns a function that names a document by the hash of its type (`sort`) and terms. This hash is signed, so a
 * signature is never valid for another document type. Documents are immutable, so the names are cached.
 */
export function createDocumentNamer<T extends Record<string, Shape>>(termsOf: T): NameOf<T> {
  const shapes = new Map(
    Object.entries(termsOf).map(([sort, terms]) => [sort, record({ sort: text(32), terms })]),
  );
  const known = new WeakMap<Pure, WeakMap<object, string>>();
  return (pure, sort, terms) => {
    let names = known.get(pure);
    if (names === undefined) known.set(pure, (names = new WeakMap()));
    let name = names.get(terms as object);
    if (name === undefined)
      names.set(terms as object, (name = hashDocument(pure, shapes.get(sort)!, { sort, terms })));
    return name;
  };
}
