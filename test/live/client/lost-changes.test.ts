import fc from 'fast-check';
import { expect } from 'chai';
import {
  allowsStorage,
  compilePolicy,
  expiryOf,
  findPolicyError,
} from '../../../core/schema/location-policy.ts';
import type { PodPolicy } from '../../../core/schema/pod-terms.ts';
import { mergeSafeTerms, type Terms } from '../../../live/client/lost-changes.ts';
import { itProperty } from '../../support/property.ts';

const DAY_US = 86_400_000_000;
const REGIONS = ['eu', 'eu/fr', 'eu/fr/lyon', 'eu/de', 'us'];
const region = fc.constantFrom(...REGIONS);
const terms = fc
  .record({
    homeRegion: region,
    policy: fc.record({
      allowedRegions: fc.subarray(REGIONS),
      requiredRegion: fc.option(region, { freq: 2 }),
      crossBorderAllowed: fc.boolean(),
      encryptionRequired: fc.boolean(),
      retention: fc.record({ maxDays: fc.option(fc.integer({ min: 1, max: 60 })), legalHold: fc.boolean() }),
    }),
  })
  .filter(({ homeRegion, policy }) => findPolicyError(homeRegion, policy) === null);
const cases = fc.record({
  restored: terms,
  lost: terms,
  writtenDay: fc.integer({ min: 0, max: 20 }),
  hasPlaintext: fc.boolean(),
});
const SIGNED_DAY = 10;
const TODAY = 30;

function signed(one: Terms): PodPolicy {
  return { terms: { ...one, owner: 0, number: 1, version: 1, sinceWallUs: 0 }, signature: '' } as PodPolicy;
}

function regionsOf({ homeRegion, policy }: Terms): string[] {
  return REGIONS.filter((one) => allowsStorage(compilePolicy(homeRegion, policy), one));
}

describe('R6.1-14: the policy that a member resubmits', () => {
  itProperty(
    'is valid, exposes nothing, and erases nothing that the restored policy keeps',
    cases,
    ({ restored, lost, writtenDay, hasPlaintext }) => {
      const pod = { policy: signed(restored), versions: [{ wallUs: writtenDay * DAY_US }] };
      const kept = { policy: signed(lost), wallUs: SIGNED_DAY * DAY_US };
      const merged = mergeSafeTerms(pod, kept, { hasPlaintext, nowWallUs: TODAY * DAY_US });
      expect(findPolicyError(merged.homeRegion, merged.policy)).to.equal(null);
      expect(regionsOf(restored)).to.include.members(regionsOf(merged));
      if (restored.policy.encryptionRequired) expect(merged.policy.encryptionRequired).to.equal(true);
      if (restored.policy.retention.legalHold) expect(merged.policy.retention.legalHold).to.equal(true);
      const before = expiryOf(restored.policy, 0) ?? Infinity;
      const after = expiryOf(merged.policy, 0) ?? Infinity;
      if (after < before)
        expect([after > TODAY * DAY_US, writtenDay <= SIGNED_DAY]).to.deep.equal([true, true]);
      return true;
    },
    { seed: 614, runs: 800 },
  );
});
