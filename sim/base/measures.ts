import { measureText, measureVarint } from '../../core/kernel/bytes.ts';
import { sizeOfValue, sizeOfVersion } from '../../core/kernel/document-codec.ts';
import type { Shape } from '../../core/kernel/shape.ts';

export type Measure = (value: unknown) => number;

const NON_ASCII = /[\u0080-\uffff]/;

const measures = new WeakMap<Shape, Measure>();

/**
 * Compiles `sizeOfValue` for one shape. Every envelope is measured, and V8 reads a field several times faster when its
 * name is a literal. The generated code depends only on shapes, never on values.
 */
export function measureOf(shape: Shape): Measure {
  let measure = measures.get(shape);
  if (measure === undefined) measures.set(shape, (measure = compile(shape)));
  return measure;
}

function compile(shape: Shape): Measure {
  const called: Measure[] = [];
  const call = (measure: Measure, value: string): string => `f${called.push(measure) - 1}(${value})`;
  const body =
    shape.tag === 'list'
      ? `let sum = varint(v.length); for (let i = 0; i < v.length; i++) sum += ${termOf(shape.item, 'v[i]', call)}; return sum`
      : `return ${termOf(shape, 'v', call)}`;
  const names = called.map((_, i) => `f${i}`);
  // eslint-disable-next-line no-restricted-globals
  const make = new Function('varint', ...names, `return (v) => { ${body}; }`);
  return make(measureVarint, ...called) as Measure;
}

type Call = (measure: Measure, value: string) => string;

/** Returns a JavaScript expression for the encoded size of `value`. */
function termOf(shape: Shape, value: string, call: Call): string {
  const walk = (): string => call((one) => sizeOfValue(shape, one), value);
  switch (shape.tag) {
    case 'integer':
      return shape.least < 0 ? walk() : `varint(${value})`;
    case 'flag':
    case 'peer':
      return `${sizeOfValue(shape, null)}`;
    case 'text':
      return call(sizeOfText, value);
    case 'ref':
      return `${call(sizeOfText, `${value}.hash`)} + varint(${value}.sizeBytes) + varint(${value}.keyId)`;
    case 'optional':
      return `${Number(!shape.isAdded)} + (${value} == null ? 0 : ${call(measureOf(shape.item), value)})`;
    case 'list':
      return call(measureOf(shape), value);
    case 'record':
      return shape.later > 0 ? walk() : `${sizeOfVersion(shape)} + ${termOfRecord(shape, value, call)}`;
    case 'shared':
      return call(memoizedMeasure(shape.shape), value);
    default:
      return walk();
  }
}

function termOfRecord(
  { names, shapes, added }: Extract<Shape, { tag: 'record' }>,
  value: string,
  call: Call,
) {
  const fields = names.map((name) => `${value}[${JSON.stringify(name)}]`);
  const isAnyThere = (from: number): string =>
    fields
      .slice(from)
      .map((field) => `${field} != null`)
      .join(' || ');
  // The optional fields after `last` take no bytes if they and all later fields are absent.
  const last = shapes.findLastIndex((one) => one.tag !== 'optional' || !(one.isLate || one.isAdded));
  const terms = shapes.map((one, i) => {
    const term = termOf(one, fields[i], call);
    return i <= last ? term : `(${isAnyThere(i)} ? ${term} : 0)`;
  });
  return [added > 0 ? `(${isAnyThere(names.length - added)} ? 1 : 0)` : '0', ...terms].join(' + ');
}

function sizeOfText(text: unknown): number {
  // Nearly all texts are ASCII, which a regular expression recognises faster than a loop.
  const sizeBytes = NON_ASCII.test(text as string) ? measureText(text as string) : (text as string).length;
  return measureVarint(sizeBytes) + sizeBytes;
}

/** Caches sizes by object identity. Shared values are immutable and are sent repeatedly. */
function memoizedMeasure(shape: Shape): Measure {
  const measure = measureOf(shape);
  const sizes = new WeakMap<object, number>();
  return (value) => {
    let sizeBytes = sizes.get(value as object);
    if (sizeBytes === undefined) sizes.set(value as object, (sizeBytes = measure(value)));
    return sizeBytes;
  };
}
