import { expect } from 'chai';
import {
  allowsStorage,
  compilePolicy,
  expiryOf,
  findPolicyError,
  isDurablePlace,
  type DataLocationPolicy,
} from '../../../core/schema/location-policy.ts';
import { inEnglish } from '../../support/reasons.ts';

const policy = (changes: Partial<DataLocationPolicy> = {}): DataLocationPolicy => ({
  allowedRegions: [],
  requiredRegion: null,
  crossBorderAllowed: false,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
  ...changes,
});

/** One case of R6.1-1: policy, region, whether storage is allowed there, and whether it counts as durable. */
type Cell = [Partial<DataLocationPolicy>, string, boolean, boolean];
const HOME = 'eu/fr';
const CELLS: Cell[] = [
  // No required region and no border crossing: only the home region is allowed.
  [{}, 'eu/fr', true, true],
  [{}, 'eu/fr/paris', true, true],
  [{}, 'eu/de', false, false],
  [{}, 'eu', false, false],
  [{ allowedRegions: ['eu'] }, 'eu/de', false, false],
  [{ allowedRegions: ['eu'] }, 'eu/fr', true, true],
  // Border crossing: exactly the allowed regions, which need not include the home region.
  [{ crossBorderAllowed: true, allowedRegions: ['eu/de'] }, 'eu/de', true, true],
  [{ crossBorderAllowed: true, allowedRegions: ['eu/de'] }, 'eu/fr', false, false],
  [{ crossBorderAllowed: true, allowedRegions: ['eu', 'asia/jp'] }, 'asia/jp', true, true],
  [{ crossBorderAllowed: true, allowedRegions: ['eu', 'asia/jp'] }, 'asia', false, false],
  [{ crossBorderAllowed: true, allowedRegions: ['eu'] }, 'europe', false, false],
  // A required region without border crossing: only that region is allowed.
  [{ requiredRegion: 'eu/fr/paris' }, 'eu/fr/paris', true, true],
  [{ requiredRegion: 'eu/fr/paris' }, 'eu/fr', false, false],
  [{ requiredRegion: 'eu', allowedRegions: ['eu'] }, 'eu/de', true, true],
  [{ requiredRegion: 'eu', allowedRegions: ['eu'] }, 'asia/jp', false, false],
  // Both: storage is permitted in the allowed regions, but is durable only in the required one.
  [{ crossBorderAllowed: true, allowedRegions: ['eu'], requiredRegion: 'eu/fr' }, 'eu/fr', true, true],
  [{ crossBorderAllowed: true, allowedRegions: ['eu'], requiredRegion: 'eu/fr' }, 'eu/de', true, false],
  [{ crossBorderAllowed: true, allowedRegions: ['eu'], requiredRegion: 'eu/fr' }, 'asia/jp', false, false],
  [{ crossBorderAllowed: true, allowedRegions: ['eu/fr'], requiredRegion: 'eu' }, 'eu/de', false, false],
];

describe('a location policy', () => {
  for (const [sent, region, isAllowed, isDurable] of CELLS) {
    it(`${JSON.stringify(sent)} at home in ${HOME}: ${region} ${isAllowed ? 'is' : 'is not'} allowed`, () => {
      expect(findPolicyError(HOME, policy(sent))).to.equal(null);
      const rule = compilePolicy(HOME, policy(sent));
      expect(allowsStorage(rule, region)).to.equal(isAllowed);
      expect(isDurablePlace(rule, region)).to.equal(isDurable);
    });
  }

  const refused: [Partial<DataLocationPolicy>, RegExp][] = [
    [{ crossBorderAllowed: true }, /at least one allowed region/],
    [{ crossBorderAllowed: true, allowedRegions: ['asia'], requiredRegion: 'eu/fr' }, /must be in eu\/fr/],
    [{ requiredRegion: 'eu/de' }, /may not leave eu\/fr/],
    [{ requiredRegion: 'eu/fr', allowedRegions: ['asia'] }, /no allowed region overlaps it/],
    [{ allowedRegions: ['asia'] }, /may not leave eu\/fr, but no allowed region/],
    [{ requiredRegion: '' }, /has no name/],
    [{ allowedRegions: ['eu/fr', ''] }, /has no name/],
    [{ retention: { maxDays: 0, legalHold: false } }, /at least 1 day/],
    [{ retention: { maxDays: 400_000, legalHold: false } }, /at most 365000 days/],
  ];
  for (const [sent, why] of refused) {
    it(`${JSON.stringify(sent)} is refused`, () => {
      expect(inEnglish(findPolicyError(HOME, policy(sent)))).to.match(why);
    });
  }

  it('is refused without a home region', () => {
    expect(inEnglish(findPolicyError('', policy()))).to.match(/home region/);
  });

  it('sets an expiry date from its retention period, unless there is a legal hold', () => {
    const of = (maxDays: number | null, legalHold: boolean) =>
      expiryOf(policy({ retention: { maxDays, legalHold } }), 1_000);
    expect(of(null, false)).to.equal(null);
    expect(of(2, false)).to.equal(2 * 86_400_000_000 + 1_000);
    expect(of(2, true)).to.equal(null);
  });
});
