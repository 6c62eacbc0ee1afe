import { expect } from 'chai';
import fc from 'fast-check';
import { Digest } from '../../../core/kernel/digest.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { foldValue } from '../../../core/kernel/snapshot.ts';
import {
  vouchesBySubject,
  createStandingLog,
  mergeTestimony,
  observe,
  standingLogShape,
  standingIn,
  type StandingLog,
} from '../../../core/trust/standing-log.ts';
import type { Testimony } from '../../../core/schema/standing-documents.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { attest } from '../../support/rig.ts';
import { vouchFor } from '../../support/vouches.ts';
import { itProperty } from '../../support/property.ts';

const VOUCHERS = ['steward-1', 'steward-2', 'steward-3', 'steward-4'];
const SUBJECTS = ['newcomer-1', 'newcomer-2', 'newcomer-3', 'newcomer-4', 'newcomer-5', 'newcomer-6'];
const cast = new TestPeers(['attestor', ...VOUCHERS, ...SUBJECTS]);
const WALL_US = 1_000;

/** Random vouches by stewards. `testimonyOf` adds the steward's own attestation. */
const sayings = fc.record({
  voucher: fc.constantFrom(...VOUCHERS),
  subject: fc.constantFrom(...SUBJECTS),
  version: fc.integer({ min: 1, max: 3 }),
  level: fc.integer({ min: 0, max: 3 }),
  untilWallUs: fc.constantFrom(500, 2_000, 3_000),
});
type Saying = typeof sayings extends fc.Arbitrary<infer T> ? T : never;

function testimonyOf({ voucher, ...terms }: Saying): Testimony {
  const speaker = cast.peer(voucher);
  const attestation = attest(cast, speaker, cast.peer('attestor'), {
    level: 3,
    untilWallUs: 1e6,
    runBy: voucher < 'steward-3' ? 'north' : 'south',
  });
  const vouch = vouchFor(cast, speaker, { fromWallUs: 0, ...terms });
  return { speaker, attestations: [attestation], vouches: [vouch], audits: [] };
}

function listen(log: StandingLog, updates: readonly Saying[]): StandingLog {
  for (const update of updates)
    mergeTestimony(cast, log, testimonyOf(update), DEFAULT_PARAMETERS.maxSpeakers);
  return log;
}

function hashOf(log: StandingLog): string {
  const digest = new Digest();
  foldValue(standingLogShape, log, digest, (peer) => cast.rank(peer));
  return digest.hex();
}

/** Returns each newcomer's earned trust level, assuming full uptime. */
function levelsOf(log: StandingLog): number[] {
  const innocent = (): boolean => false;
  const backing = vouchesBySubject(log, innocent, WALL_US);
  const { riseCommunityUs } = DEFAULT_PARAMETERS;
  return SUBJECTS.map((name) => {
    const peer: Peer = cast.peer(name);
    log.conduct.delete(peer);
    for (const tookUs of [0, riseCommunityUs]) observe(log, peer, tookUs, true, 4 * riseCommunityUs);
    return standingIn(log, peer, [], backing.get(peer) ?? [], innocent, WALL_US, DEFAULT_PARAMETERS).level;
  });
}

const many = fc.array(sayings, { minLength: 4, maxLength: 30 });
const shuffled = many.chain((sent) =>
  fc.tuple(fc.constant(sent), fc.shuffledSubarray([...sent, ...sent], { minLength: sent.length })),
);

describe('properties of earned trust', () => {
  itProperty(
    'the log and trust levels do not depend on testimony order or duplicates (R8.1-3)',
    shuffled,
    ([sent, again]) => {
      const log = listen(createStandingLog(0), sent);
      const other = listen(createStandingLog(0), [...again, ...sent].reverse());
      expect(hashOf(other)).to.equal(hashOf(log));
      expect(levelsOf(other)).to.deep.equal(levelsOf(log));
      return log.speakers.size > 1;
    },
    { seed: 81, runs: 200 },
  );

  itProperty(
    'replayed testimony changes no trust level (R8.1-3)',
    shuffled,
    ([sent, again]) => {
      const log = listen(createStandingLog(0), sent);
      const before = levelsOf(log);
      for (const update of again) {
        expect(mergeTestimony(cast, log, testimonyOf(update), 256)).to.equal(false);
        expect(levelsOf(log)).to.deep.equal(before);
      }
      return before.some((level) => level > 1);
    },
    { seed: 82, runs: 120 },
  );

  itProperty(
    'k captured vouchers raise at most 5k nodes to peer, and none to community without two organisations (R8.1-3)',
    fc.tuple(many, fc.subarray(VOUCHERS, { minLength: 1 })),
    ([sent, captured]) => {
      const log = listen(
        createStandingLog(0),
        sent.filter(({ voucher }) => captured.includes(voucher)),
      );
      const levels = levelsOf(log);
      expect(levels.filter((level) => level >= 2).length).to.be.at.most(5 * captured.length);
      const organisations = new Set(captured.map((name) => (name < 'steward-3' ? 'north' : 'south')));
      if (captured.length < 3 || organisations.size < 2) expect(Math.max(...levels)).to.be.at.most(2);
      return levels.some((level) => level > 1);
    },
    { seed: 83, runs: 200 },
  );
});
