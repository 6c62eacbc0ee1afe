import { expect } from 'chai';
import fc from 'fast-check';
import { mergeLogs, pruneLog } from '../../../core/consent/consent-log.ts';
import {
  EMPTY_CONSENT_LOG,
  type ConsentLog,
  DELEGATED,
  FIRST_LOCK,
  SECOND_LOCK,
  type Proposal,
  type ConsentReply,
  EXPLICIT,
  STANDING,
  EMERGENCY,
  MAX_CONSENT_US,
} from '../../../core/schema/consent-documents.ts';
import { patternHash, proposedHash } from '../../../core/consent/consent-hashes.ts';
import { podIdOf } from '../../../core/schema/pod-documents.ts';
import { decideUse } from '../../../core/consent/authorisation.ts';
import { mergeReceipts, nextReceiptDot, acknowledgeReceipts } from '../../../core/pods/base/receipts.ts';
import type { PodCopy, Receipt } from '../../../core/schema/pod-records.ts';
import {
  permit,
  signPattern,
  signWithdrawal,
  signConsentReply,
} from '../../../sim/people/consent/signed-consent.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { permissionWith, patternOf, propose } from '../../support/pods.ts';
import { WALL_START_US as NOW } from '../../support/genesis.ts';
import { itProperty } from '../../support/property.ts';

const cast = new TestPeers(['ann', 'ben', 'doctor']);
const ann = 0;
const ben = 1;
const doctor = 2;
const pod = podIdOf(cast, ann, 1);
const PROPOSALS: readonly Proposal[] = [
  propose(cast, ben, [pod]),
  propose(cast, ben, [pod], { round: 2, purpose: 'less' }),
  propose(cast, ben, [pod], { number: 2 }),
  propose(cast, ben, [pod], { number: 2, purpose: 'two faces' }),
];
const PATTERN = signPattern(cast, patternOf(ann, ben, [pod], { authorisation: DELEGATED, delegate: doctor }));
const TARGETS = [
  ...PROPOSALS.map(({ terms }) => proposedHash(cast, terms)),
  patternHash(cast, PATTERN.terms),
];

type Matters = ConsentLog['matters'];
const word = (lock: 1 | 2, of: number): fc.Arbitrary<ConsentReply | null> =>
  fc.option(
    fc
      .record({
        decision: fc.nat(lock === FIRST_LOCK ? 2 : 3),
        version: fc.integer({ min: 1, max: 3 }),
        isOwn: fc.boolean(),
      })
      .map(({ decision: sent, version, isOwn }) => {
        const authorisation = isOwn ? 0 : DELEGATED;
        const by = isOwn ? ann : doctor;
        return signConsentReply(cast, lock, pod, PROPOSALS[of]!, by, {
          decision: sent,
          version,
          authorisation,
          wallUs: NOW,
        });
      }),
    { freq: 4 },
  );
/** A log with one document, or one consent request and its answers. */
const saying: fc.Arbitrary<ConsentLog> = fc.oneof(
  fc.nat(PROPOSALS.length - 1).chain((of) =>
    fc.record({ understood: word(FIRST_LOCK, of), decided: word(SECOND_LOCK, of) }).map((words) => ({
      ...EMPTY_CONSENT_LOG,
      matters: [{ proposal: PROPOSALS[of]!, ...words }] as Matters,
    })),
  ),
  fc.constant({ ...EMPTY_CONSENT_LOG, patterns: [PATTERN] } as ConsentLog),
  fc.record({ target: fc.constantFrom(...TARGETS), at: fc.nat(3) }).map(({ target, at }) => ({
    ...EMPTY_CONSENT_LOG,
    withdrawals: [signWithdrawal(cast, ann, pod, target, NOW + at)],
  })),
  fc.nat(3).map((at) => ({ ...EMPTY_CONSENT_LOG, all: signWithdrawal(cast, ann, pod, '', NOW - 2 + at) })),
);
const sayings = fc.array(saying, { minLength: 1, maxLength: 8 });
const join = (left: ConsentLog, right: ConsentLog): ConsentLog => mergeLogs(cast, ann, left, right);
const all = (logs: readonly ConsentLog[]): ConsentLog => logs.reduce(join, EMPTY_CONSENT_LOG);

const permissions = PROPOSALS.flatMap((proposal) => [
  permit(cast, ann, pod, proposal, NOW),
  permissionWith(proposal, {
    pattern: PATTERN,
    decided: signConsentReply(cast, SECOND_LOCK, pod, proposal, doctor, {
      authorisation: DELEGATED,
      wallUs: NOW,
    }),
  }),
]);
const use = { pod, owner: ann, reader: ben, use: 0, plan: '', region: 'eu/fr' };
const isGranted = (i: number, consentLog: ConsentLog): boolean =>
  decideUse(cast, { wallUs: NOW + 10, emergencyUs: 1 }, use, permissions[i]!, consentLog).failedLock === 0;

/** The distance from a limit. At 1 the limit just allows the use, and at 0 it just forbids it. */
const margin = fc.constantFrom(0, 1, 1, 1, 1, 1, 2, 2);

describe('properties of consent', () => {
  itProperty(
    'a use is granted exactly if it is within every time and count limit of its kind of consent',
    fc.record({
      mode: fc.constantFrom(EXPLICIT, STANDING, DELEGATED, EMERGENCY),
      proposalUs: margin,
      decisionUs: margin,
      patternUs: margin,
      maximumUs: margin,
      emergencyUs: margin,
      proposalUses: margin,
      patternUses: margin,
    }),
    ({ mode, ...left }) => {
      const wallUs = NOW + MAX_CONSENT_US - left.maximumUs;
      const signed = { authorisation: mode, wallUs: NOW };
      const proposal = propose(cast, ben, [pod], {
        untilWallUs: wallUs + left.proposalUs,
        uses: 3 + left.proposalUses,
      });
      const terms = patternOf(ann, ben, [pod], {
        ...signed,
        delegate: doctor,
        untilWallUs: wallUs + left.patternUs,
        uses: 3 + left.patternUses,
      });
      const untilWallUs = wallUs + left.decisionUs;
      const reply = (lock: 1 | 2) =>
        mode === STANDING
          ? null
          : signConsentReply(cast, lock, pod, proposal, mode === EXPLICIT ? ann : doctor, {
              ...signed,
              untilWallUs,
            });
      const permission = permissionWith(proposal, {
        pattern: mode === EXPLICIT ? null : signPattern(cast, terms),
        understood: reply(FIRST_LOCK),
        decided: reply(SECOND_LOCK),
      });
      const spent = [proposedHash(cast, proposal.terms), patternHash(cast, terms)].flatMap((under) =>
        [1, 2].map((uses) => ({ under, uses })),
      );
      const clock = { wallUs, emergencyUs: untilWallUs - NOW - 1 + left.emergencyUs };
      const margins = [
        left.proposalUs,
        left.proposalUses,
        left.maximumUs,
        ...(mode === STANDING ? [] : [left.decisionUs]),
        ...(mode === EXPLICIT ? [] : [left.patternUs, left.patternUses]),
        ...(mode === EMERGENCY ? [left.emergencyUs] : []),
      ];
      const { failedLock } = decideUse(cast, clock, use, permission, EMPTY_CONSENT_LOG, spent);
      expect(failedLock === 0).to.equal(!margins.includes(0));
      return margins.filter((one) => one === 0).length <= 1;
    },
    { seed: 77, runs: 1_200 },
  );

  itProperty(
    'R6.2-4: merging consent logs is commutative, associative and idempotent',
    fc.tuple(sayings, sayings, sayings),
    ([one, two, three]) => {
      const a = all(one);
      const b = all(two);
      const c = all(three);
      expect(join(a, b)).to.deep.equal(join(b, a));
      expect(join(join(a, b), c)).to.deep.equal(join(a, join(b, c)));
      expect(join(a, a)).to.equal(a);
      expect(join(join(a, b), b)).to.deep.equal(join(a, b));
      return one.length + two.length > 3;
    },
    { seed: 71, runs: 300 },
  );

  itProperty(
    'R6.2-4: replaying, reordering or duplicating documents changes no decision',
    fc.tuple(sayings, fc.infiniteStream(fc.nat(1_000)), fc.nat(permissions.length - 1)),
    ([sent, order, i]) => {
      const shuffled = sent
        .flatMap((consentLog) => [consentLog, consentLog])
        .map((consentLog) => ({ consentLog, at: order.next().value as number }))
        .sort((left, right) => left.at - right.at)
        .map(({ consentLog }) => consentLog);
      expect(isGranted(i, all(shuffled))).to.equal(isGranted(i, all(sent)));
      return true;
    },
    { seed: 72, runs: 300 },
  );

  itProperty(
    'R6.2-4: only a later approval by the owner or delegate turns a refusal into a grant',
    fc.tuple(sayings, saying, fc.nat(permissions.length - 1)),
    ([sent, more, i]) => {
      const before = isGranted(i, all(sent));
      const after = isGranted(i, all([...sent, more]));
      const words = more.matters.flatMap(({ understood, decided }) => [understood, decided]);
      if (!before && after) expect(words.some((word) => word?.decision === 0)).to.equal(true);
      return !before || !after;
    },
    { seed: 73, runs: 400 },
  );

  itProperty(
    'R6.2-4: a request for changes overrides all earlier authorisations of the proposal',
    fc.tuple(sayings, fc.integer({ min: 1, max: 3 }), fc.nat(PROPOSALS.length - 1)),
    ([sent, version, of]) => {
      const proposal = PROPOSALS[of]!;
      const decided = signConsentReply(cast, SECOND_LOCK, pod, proposal, ann, {
        decision: 2,
        version,
        wallUs: NOW,
      });
      const earlier = sent.map((consentLog) => ({
        ...consentLog,
        matters: consentLog.matters.filter(({ decided: word }) => (word?.version ?? 0) <= version) as Matters,
      }));
      const modified = {
        ...EMPTY_CONSENT_LOG,
        matters: [{ proposal, understood: null, decided }] as Matters,
      };
      const consentLog = all([...earlier, modified]);
      for (const i of [2 * of, 2 * of + 1]) expect(isGranted(i, consentLog)).to.equal(false);
      return true;
    },
    { seed: 74, runs: 200 },
  );

  itProperty(
    'R6.2-4: withdrawn consent stays withdrawn after the log is pruned',
    fc.tuple(sayings, fc.nat(PROPOSALS.length - 1), fc.nat(400)),
    ([sent, of, days]) => {
      const withdrawal = signWithdrawal(cast, ann, pod, TARGETS[of]!, NOW + 5);
      const consentLog = all([...sent, { ...EMPTY_CONSENT_LOG, withdrawals: [withdrawal] }]);
      const wallUs = NOW + days * 86_400_000_000;
      const pruned = pruneLog(consentLog, wallUs);
      const today = { wallUs, emergencyUs: 1 };
      for (const i of [2 * of, 2 * of + 1])
        expect(decideUse(cast, today, use, permissions[i]!, pruned).failedLock).to.be.above(0);
      expect(pruneLog(pruned, wallUs)).to.equal(pruned);
      return true;
    },
    { seed: 75, runs: 200 },
  );

  const NOTHING: PodCopy = { versions: [], recent: [], receipts: [], taken: [], spent: [] };
  const moves = fc.array(fc.record({ host: fc.nat(2), other: fc.nat(2), isTaken: fc.boolean() }), {
    minLength: 3,
    maxLength: 24,
  });

  itProperty(
    'R6.2-1: a receipt survives merges in any order until the owner acknowledges it',
    moves,
    (script) => {
      const held = [NOTHING, NOTHING, NOTHING];
      const written: string[] = [];
      const seen = new Set<string>();
      const nameOf = ({ dot }: Receipt): string => `${dot.host}.${dot.n}`;
      for (const { host, other, isTaken } of script) {
        if (isTaken) {
          const { receipts, taken } = held[host]!;
          for (const receipt of receipts) seen.add(nameOf(receipt));
          const more = { ...NOTHING, taken: acknowledgeReceipts(cast, taken, receipts) };
          held[host] = { ...held[host]!, ...mergeReceipts(cast, held[host]!, more as PodCopy) };
        } else if (host !== other)
          held[host] = { ...held[host]!, ...mergeReceipts(cast, held[host]!, held[other]!) };
        else {
          const dot = nextReceiptDot(held[host]!, host, 1);
          const receipt = { dot, asker: host, askerBoot: 1, n: written.length } as Receipt;
          written.push(nameOf(receipt));
          const one = { ...NOTHING, receipts: [receipt] } as PodCopy;
          held[host] = { ...held[host]!, ...mergeReceipts(cast, held[host]!, one) };
        }
      }
      expect(new Set(written).size, 'receipt ids are unique').to.equal(written.length);
      const left = new Set(held.flatMap(({ receipts }) => receipts.map(nameOf)));
      for (const name of written) expect(seen.has(name) || left.has(name), name).to.equal(true);
      const joined = mergeReceipts(cast, mergeReceipts(cast, held[0]!, held[1]!), held[2]!);
      expect(mergeReceipts(cast, held[2]!, mergeReceipts(cast, held[1]!, held[0]!))).to.deep.equal(joined);
      return written.length > 0;
    },
    { seed: 76, runs: 300 },
  );
});
