import type { Peer } from '../../core/kernel/peers.ts';
import { type Shape, caseOf } from '../../core/kernel/shape.ts';

export interface RandomChoices {
  /** Returns a whole number from 0 to `most`. */
  readonly draw: (most: number) => number;
  /** The peers that an altered field may name. */
  readonly peers: readonly Peer[];
}

export function pick<T>({ draw }: RandomChoices, items: readonly T[]): T {
  return items[draw(items.length - 1)];
}

/** Returns an altered copy of the whole value. */
type Alteration = () => unknown;

/**
 * Returns a copy of a message body with one field of one signed document changed, or null if the body has no
 * such document. The copy still fits the shape, so the codec accepts it and only the receiver's checks stop it.
 *
 * Any record with a `signature` or `signatures` field counts as a signed document. New kinds of document are
 * therefore forged without a change here.
 */
export function alterSigned<T>(shape: Shape, body: T, choices: RandomChoices): T | null {
  const all = listAlterations(shape, body, false, choices);
  return all.length === 0 ? null : (pick(choices, all)() as T);
}

function listAlterations(
  shape: Shape,
  value: unknown,
  isSigned: boolean,
  choices: RandomChoices,
): Alteration[] {
  switch (shape.tag) {
    case 'shared':
      return listAlterations(shape.shape, value, isSigned, choices);
    case 'variant':
      return listAlterations(caseOf(shape, value), value, isSigned, choices);
    case 'optional':
      if (value === null || value === undefined) return [];
      return [...listAlterations(shape.item, value, isSigned, choices), ...(isSigned ? [() => null] : [])];
    case 'record': {
      const fields = value as Record<string, unknown>;
      const isInside = isSigned || shape.names.includes('signature') || shape.names.includes('signatures');
      return shape.names.flatMap((name, i) =>
        listAlterations(shape.shapes[i], fields[name], isInside, choices).map((alter) => () => ({
          ...fields,
          [name]: alter(),
        })),
      );
    }
    case 'list': {
      const items = value as unknown[];
      if (items.length === 0) return [];
      // Alter only one item of a list, so that a long list does not crowd out the other fields.
      const at = choices.draw(items.length - 1);
      const inner = listAlterations(shape.item, items[at], isSigned, choices);
      const changed = inner.map((alter) => () => items.with(at, alter()));
      if (!isSigned) return changed;
      const repeated = items.length < shape.maxItems ? [() => [...items, items[at]]] : [];
      return [...changed, () => items.toSpliced(at, 1), ...repeated];
    }
    default: {
      const others = isSigned ? listOtherValues(shape, value, choices).filter((one) => one !== value) : [];
      return others.length === 0 ? [] : [() => pick(choices, others)];
    }
  }
}

/** Returns values close to `value`, and the extreme values of its shape. Blob references are not altered. */
function listOtherValues(shape: Shape, value: unknown, { peers }: RandomChoices): readonly unknown[] {
  switch (shape.tag) {
    case 'integer': {
      const { least, most } = shape;
      const near = [(value as number) - 1, (value as number) + 1];
      return [least, most, ...near.filter((one) => one >= least && one <= most)];
    }
    case 'flag':
      return [true, false];
    case 'peer':
      return peers;
    case 'text':
      return ['', `${(value as string).slice(0, -1)}0`, `${(value as string).slice(0, -1)}1`];
    default:
      return [];
  }
}

/** Returns a random value that fits a message shape. Texts are empty, meaningless or one of `words`. */
export function inventValue(shape: Shape, words: readonly string[], choices: RandomChoices): unknown {
  const invent = (inner: Shape): unknown => inventValue(inner, words, choices);
  switch (shape.tag) {
    case 'shared':
      return invent(shape.shape);
    case 'optional':
      return choices.draw(1) === 0 ? null : invent(shape.item);
    case 'record':
      return Object.fromEntries(shape.names.map((name, i) => [name, invent(shape.shapes[i])]));
    case 'variant': {
      const kind = pick(choices, shape.names);
      return { kind, ...(invent(caseOf(shape, { kind })) as object) };
    }
    case 'list':
      return Array.from({ length: choices.draw(Math.min(2, shape.maxItems)) }, () => invent(shape.item));
    case 'integer':
      return Math.max(shape.least, Math.min(shape.most, pick(choices, [0, 1, 1, 2, 3, shape.most])));
    case 'flag':
      return choices.draw(1) === 0;
    case 'peer':
      return pick(choices, choices.peers);
    case 'coded':
    case 'text':
      return pick(choices, ['', 'noise', ...words]).slice(0, shape.maxBytes);
    case 'ref':
      return { hash: 'noise', sizeBytes: choices.draw(9), keyId: choices.draw(1) };
    default:
      throw new TypeError(`a message cannot contain a ${shape.tag}`);
  }
}
