import { expect } from 'chai';
import fc from 'fast-check';
import { sortShortList } from '../../../core/kernel/lists.ts';
import { flatMap, flatten } from '../../../sim/invariants/support/lists.ts';
import { itProperty } from '../../support/property.ts';

describe('optimised list functions', () => {
  itProperty(
    'sortShortList orders as the built-in sort does, equal items included',
    fc.array(fc.nat(4), { maxLength: 12, size: 'max' }),
    (keys) => {
      const places = [...keys.keys()];
      const byKey = (left: number, right: number): number => keys[left] - keys[right];
      expect(sortShortList([...places], byKey)).to.deep.equal(places.toSorted(byKey));
      return keys.length > 1;
    },
    { seed: 1, runs: 400 },
  );

  itProperty(
    'flatMap and flatten match the built-in methods',
    fc.array(fc.array(fc.string())),
    (lists) => {
      const map = (list: string[], i: number) => (i % 3 === 0 ? list.join() : list);
      expect(flatMap(lists, map)).to.deep.equal(lists.flatMap(map));
      expect(flatten(lists.values())).to.deep.equal(lists.flat());
      return lists.length > 1;
    },
    { seed: 2, runs: 100 },
  );
});
