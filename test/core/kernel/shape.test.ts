import { expect } from 'chai';
import {
  addedField,
  flag,
  integer,
  list,
  mayHoldRefs,
  optional,
  own,
  peer,
  record,
  ref,
  shared,
  table,
  text,
  visitRefs,
  type Shape,
} from '../../../core/kernel/shape.ts';
import { decodeDocument, DocumentEncoder, sizeOfValue } from '../../../core/kernel/document-codec.ts';
import { Deadlines } from '../../../core/kernel/deadlines.ts';
import { TestPeers } from '../../support/test-peers.ts';

const refOf = (hash: string) => ({ hash, sizeBytes: 1, keyId: 0 });

describe('shapes', () => {
  it('visit every nested reference exactly once', () => {
    const shape = record({
      one: ref,
      maybe: optional(ref),
      none: optional(ref),
      many: list(record({ of: ref, count: integer }), 4),
      byKey: table(integer, ref),
      kept: shared(ref),
      plain: list(integer, 4),
      name: text(8),
    }) as Shape;
    const value = {
      one: refOf('1'),
      maybe: refOf('2'),
      none: null,
      many: [
        { of: refOf('3'), count: 0 },
        { of: refOf('4'), count: 0 },
      ],
      byKey: new Map([[1, refOf('5')]]),
      kept: refOf('6'),
      plain: [1, 2],
      name: 'x',
    };
    const found: string[] = [];
    visitRefs(shape, value, ({ hash }) => found.push(hash));
    expect(found).to.deep.equal(['1', '2', '3', '4', '5', '6']);
  });

  it('know whether they can hold references', () => {
    const withRefs = [
      ref,
      optional(ref),
      list(ref, 1),
      record({ a: integer, b: ref }),
      table(integer, ref),
      shared(ref),
    ];
    for (const shape of withRefs) expect(mayHoldRefs(shape as Shape), shape.tag).to.equal(true);
    const without = [
      integer,
      flag,
      peer,
      text(1),
      list(integer, 1),
      record({ a: integer }),
      record({}),
      own(() => new Deadlines()),
    ];
    for (const shape of without) expect(mayHoldRefs(shape as Shape), shape.tag).to.equal(false);
  });

  it('keep a record’s old encoding while added fields are null, and round-trip each added field', () => {
    const ids = new TestPeers([]);
    const old = { one: optional(integer), two: integer };
    const shape = record({ ...old, three: addedField(integer), four: addedField(text(8)) });
    const bytesOf = <T>(of: Shape<T>, value: T): number[] => [
      ...new DocumentEncoder(ids).document(of, value),
    ];
    const plain = { one: 1, two: 2, three: null, four: null };
    expect(bytesOf(shape, plain)).to.deep.equal(bytesOf(record(old), plain));
    // The encoding is unchanged from when a record could have only one added field.
    expect(bytesOf(shape, { ...plain, three: 3 })).to.deep.equal([2, 1, 1, 2, 3]);
    for (const value of [
      plain,
      { ...plain, three: 3 },
      { ...plain, four: 'x' },
      { ...plain, three: 3, four: 'x' },
    ]) {
      const bytes = bytesOf(shape, value);
      expect(decodeDocument(Uint8Array.from(bytes), shape, ids)).to.deep.equal(value);
      expect(sizeOfValue(shape as Shape, value)).to.equal(bytes.length);
    }
  });
});
