import { expect } from 'chai';
import fc from 'fast-check';
import { Outbox } from '../../../core/kernel/envelope.ts';
import type { Node } from '../../../core/requests/node.ts';
import { SCOPE_ALL, type Search } from '../../../core/requests/search-state.ts';
import { takePiece } from '../../../core/requests/streams.ts';
import { PIECE, RESEND, type Piece } from '../../../core/schema/kinds.ts';
import { itProperty } from '../../support/property.ts';

const WINDOW = 512;

describe('the reordering of pieces at a gateway', () => {
  itProperty(
    'releases every piece as soon as all earlier ones have arrived, and requests the first missing one',
    fc.array(fc.oneof(fc.nat(5), fc.integer({ min: WINDOW - 1, max: WINDOW + 2 })), {
      maxLength: 30,
      size: 'max',
    }),
    (disordered) => {
      const search = { scope: SCOPE_ALL, stream: null } as Search;
      const arrived = new Set<number>();
      let missing = 0;
      [...disordered, ...Array(WINDOW + 3).keys()].forEach((index, second) => {
        const expected: number[][] = [];
        if (index < missing + WINDOW) arrived.add(index);
        while (arrived.has(missing)) expected.push([PIECE, missing++]);
        if (arrived.size > missing) expected.push([RESEND, missing]);
        const out = new Outbox();
        const now = { monoUs: second * 1e6, wallUs: 0 };
        takePiece({ node: { self: 0 } as Node, now, out }, search, { index } as Piece);
        const sent = Array.from({ length: out.count }, (_, i) => [
          out.at(i).kind,
          (out.at(i).body as Piece).index,
        ]);
        expect(sent).to.deep.equal(expected);
      });
      return new Set(disordered).size < disordered.length;
    },
    { seed: 59, runs: 100 },
  );
});
