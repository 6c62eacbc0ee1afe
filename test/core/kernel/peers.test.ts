import { expect } from 'chai';
import { ACCELERATOR, DISK, KEYS, NETWORK, NOBODY, OBSERVER, rankOfId } from '../../../core/kernel/peers.ts';
import { assert, AssertionFailure } from '../../../core/kernel/assert.ts';

describe('peers', () => {
  it('rank by the first 52 bits of their id', () => {
    expect(rankOfId('f'.repeat(64))).to.equal(2 ** 52 - 1);
    expect(rankOfId(`${'0'.repeat(12)}1${'f'.repeat(51)}`)).to.equal(1);
    expect(rankOfId(`8${'0'.repeat(63)}`)).to.equal(2 ** 51);
  });

  it('reserve fixed negative numbers for devices', () => {
    expect([DISK, ACCELERATOR, OBSERVER, KEYS, NETWORK, NOBODY]).to.deep.equal([-1, -2, -3, -4, -5, -9]);
  });
});

describe('assert', () => {
  it('throws an AssertionFailure with the given message', () => {
    expect(() => assert(false, 'water flows down')).to.throw(AssertionFailure, 'water flows down');
    expect(() => assert(1, 'anything true')).not.to.throw();
  });
});
