import { expect } from 'chai';
import type fc from 'fast-check';
import {
  hashDocument,
  readDocument,
  sizeOfValue,
  writeDocument,
} from '../../../core/kernel/document-codec.ts';
import { fromJson, toJson } from '../../../core/kernel/json-shape.ts';
import {
  addedField,
  inJsonAs,
  integer,
  record,
  sinceVersion,
  text,
  type Shape,
  type Of,
} from '../../../core/kernel/shape.ts';
import { versioned } from '../../../core/kernel/versions.ts';
import { valuesOf } from '../../support/arbitraries.ts';
import { itProperty } from '../../support/property.ts';
import { TestPeers } from '../../support/test-peers.ts';

const cast = new TestPeers(['ann']);
const pool = { peers: [0], texts: ['a'], integers: [1] };
const jsonOf = (shape: Shape, value: unknown): unknown => toJson(shape, value, (peer) => cast.idOf(peer));

describe('a record that gains fields', () => {
  const fields = { id: text(128), tokens: integer, hours: addedField(integer) };
  const first = record(fields);
  const second = record({ ...fields, cached: sinceVersion(2, integer) });
  const third = record({ model: sinceVersion(3, text(8)), ...fields, cached: sinceVersion(2, integer) });

  for (const [version, older] of [first, second].entries())
    itProperty(
      `keeps the bytes, hash and JSON of a value of version ${version + 1}`,
      valuesOf(older as Shape, pool),
      (value) => {
        const stored = writeDocument(cast, older as Shape, value);
        const read = readDocument(cast, third, stored)!;
        expect(read).to.deep.equal({ model: null, cached: null, ...(value as object) });
        expect(writeDocument(cast, third, read)).to.equal(stored);
        expect(hashDocument(cast, third, read)).to.equal(hashDocument(cast, older as Shape, value));
        expect(fromJson(third, jsonOf(older as Shape, value), cast, 'old')).to.deep.equal(read);
        return true;
      },
      { seed: 1, runs: 200 },
    );

  it('has its new fields last in JSON', () => {
    const value = { id: 'a', tokens: 1, hours: null, cached: null, model: null };
    expect(Object.keys(jsonOf(third as Shape, value) as object)).to.deep.equal(Object.keys(value));
  });

  itProperty(
    'has values that survive encoding, and that an earlier reader refuses instead of misreading',
    valuesOf(third as Shape, pool) as fc.Arbitrary<Of<typeof third>>,
    (value) => {
      const stored = writeDocument(cast, third, value);
      expect(readDocument(cast, third, stored)).to.deep.equal(value);
      expect(readDocument(cast, second, stored) === null).to.equal(value.model !== null);
      expect(sizeOfValue(third as Shape, value)).to.equal(stored.length);
      return value.model !== null;
    },
    { seed: 2, runs: 300 },
  );
});

describe('a type with earlier versions', () => {
  const old = record({ cents: integer });
  const upgrade = ({ cents }: { cents: number }) => ({ micros: cents * 10_000 });
  const stored = writeDocument(cast, old, { cents: 3 });

  it('converts an old value, and stores it again in the current version', () => {
    const shape = versioned(record({ micros: integer }), { shape: old, upgrade });
    const value = readDocument(cast, shape, stored)!;
    expect(value).to.deep.equal({ micros: 30_000 });
    expect(jsonOf(shape as Shape, value)).to.deep.equal({ storedVersion: 2, micros: 30_000 });
    expect(readDocument(cast, shape, writeDocument(cast, shape, value))).to.deep.equal(value);
  });

  it('keeps the bytes of a signed old value', () => {
    const restore = ({ micros }: { micros: number }) => ({ cents: micros / 10_000 });
    const shape = versioned(record({ micros: integer }), { shape: old, upgrade, restore });
    const value = readDocument(cast, shape, stored)!;
    expect(value.micros).to.equal(30_000);
    expect(writeDocument(cast, shape, value)).to.equal(stored);
    expect(jsonOf(shape as Shape, value)).to.deep.equal({ cents: 3 });
  });
});

describe('a field with a published name', () => {
  it('has that name in JSON only', () => {
    const shape = record({ validator: inJsonAs('teller', integer) });
    expect(jsonOf(shape as Shape, { validator: 1 })).to.deep.equal({ teller: 1 });
    expect(fromJson(shape, { teller: 1 }, cast, 'seat')).to.deep.equal({ validator: 1 });
  });
});
