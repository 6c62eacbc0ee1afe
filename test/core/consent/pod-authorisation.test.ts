import { expect } from 'chai';
import {
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
  type ConsentLog,
  AGENT_USE,
  DELEGATED,
  EMERGENCY,
  FIRST_LOCK,
  MAX_CONSENT_US,
  SECOND_LOCK,
  type ConsentRequest,
  type Pattern,
  type Permission,
} from '../../../core/schema/consent-documents.ts';
import { mergeLogs, pruneLog } from '../../../core/consent/consent-log.ts';
import { patternHash, proposedHash } from '../../../core/consent/consent-hashes.ts';
import { podIdOf } from '../../../core/schema/pod-documents.ts';
import { decideUse, type PodUse, type UseCount } from '../../../core/consent/authorisation.ts';
import {
  permit,
  signPattern,
  signWithdrawal,
  signConsentReply,
} from '../../../sim/people/consent/signed-consent.ts';
import { TestPeers } from '../../support/test-peers.ts';
import { permissionWith, patternOf, propose } from '../../support/pods.ts';
import { WALL_START_US as NOW } from '../../support/genesis.ts';
import { inEnglish } from '../../support/reasons.ts';

const HOUR_US = 3_600_000_000;
const cast = new TestPeers(['ann', 'ben', 'doctor', 'mallory']);
const ann = 0;
const ben = 1;
const doctor = 2;
const mallory = 3;
const pod = podIdOf(cast, ann, 1);
const other = podIdOf(cast, ann, 2);
const proposal = propose(cast, ben, [pod]);
const hash = proposedHash(cast, proposal.terms);
const plain = permit(cast, ann, pod, proposal, NOW);

/** Returns 'granted', or the closed lock and the reason. By default, decides one second after signing. */
function decide(
  permission: Permission | null,
  use: Partial<PodUse> = {},
  log: Partial<ConsentLog> = {},
  { afterUs = 1_000_000, spent = [] as UseCount[] } = {},
): string {
  const asked = { pod, owner: ann, reader: ben, use: 0, plan: '', region: 'eu/fr', ...use };
  const today = { wallUs: NOW + afterUs, emergencyUs: HOUR_US };
  const verdict = decideUse(cast, today, asked, permission, { ...EMPTY_CONSENT_LOG, ...log }, spent);
  return verdict.failedLock === 0 ? 'granted' : `${verdict.failedLock}: ${inEnglish(verdict.reason)}`;
}

const first = (sent: number, version = 1, by = ann) =>
  signConsentReply(cast, FIRST_LOCK, pod, proposal, by, { decision: sent, version, wallUs: NOW });
const second = (sent: number, version = 1, by = ann, changes = {}) =>
  signConsentReply(cast, SECOND_LOCK, pod, proposal, by, {
    decision: sent,
    version,
    wallUs: NOW,
    ...changes,
  });
const known = (changes: Partial<ConsentRequest>): Partial<ConsentLog> => ({
  matters: [{ proposal, understood: null, decided: null, ...changes } as ConsentLog['matters'][number]],
});

describe('the consent check for pod access', () => {
  it('R6.2-4: grants access if both locks are open, and otherwise names the closed lock', () => {
    expect(decide(plain)).to.equal('granted');
    expect(decide(null)).to.equal('1: the owner was not asked for consent');
    expect(decide({ ...plain, understood: null })).to.match(/^1: the owner has not confirmed understanding/);
    expect(decide({ ...plain, understood: first(1) })).to.equal('1: the owner has asked a question');
    expect(decide({ ...plain, understood: first(2) })).to.equal('1: the owner has rejected it');
    expect(decide({ ...plain, decided: null })).to.equal('2: the owner has not authorised this use');
    expect(decide({ ...plain, decided: second(1) })).to.equal('2: the owner has deferred it');
    expect(decide({ ...plain, decided: second(2) })).to.equal('2: the owner wants it changed');
    expect(decide({ ...plain, decided: second(3) })).to.equal('2: the owner has rejected it');
  });

  it('R6.2-4: limits consent to the proposed reader, operation, pod, region and period', () => {
    expect(decide(plain, { reader: mallory })).to.equal('1: the consent is for another user');
    expect(decide(plain, { pod: other })).to.equal('1: the consent covers a different pod');
    expect(decide(plain, { use: AGENT_USE })).to.equal('1: the consent covers a different operation');
    expect(decide(plain, { plan: 'x' })).to.equal('1: the consent covers a different operation');
    expect(decide(plain, { region: 'asia/jp' })).to.equal('1: the consent does not cover this region');
    expect(decide(plain, {}, {}, { afterUs: 1e12 })).to.equal('1: the consent proposal has expired');
    const long = propose(cast, ben, [pod], { untilWallUs: NOW + 2 * MAX_CONSENT_US });
    const forLong = permit(cast, ann, pod, long, NOW);
    expect(decide(forLong, {}, {}, { afterUs: MAX_CONSENT_US - 1 })).to.equal('granted');
    expect(decide(forLong, {}, {}, { afterUs: MAX_CONSENT_US })).to.equal('2: the consent has expired');
  });

  it('R6.2-4: rejects forged signatures, and answers signed for another proposal or pod', () => {
    const forged = { ...plain, understood: { ...first(0, 1, mallory), by: ann } };
    expect(decide(forged)).to.match(/^1: the owner has not/);
    expect(decide({ ...plain, decided: second(0, 1, mallory) })).to.match(/^2: the owner has not/);
    const own = { ...proposal, signature: cast.sign(mallory, hash) };
    expect(decide({ ...plain, proposal: own })).to.equal('1: the proposer has not signed the proposal');
    const wider = propose(cast, ben, [pod, other]);
    expect(decide({ ...plain, proposal: wider }), 'signed for another proposal').to.match(
      /^1: the owner has not/,
    );
    const elsewhere = permit(cast, ann, other, wider, NOW);
    expect(decide(elsewhere), 'signed for another pod').to.match(/^1: the owner has not/);
  });

  it('R6.2-4: applies the owner’s latest answer when an earlier one is replayed', () => {
    expect(decide(plain, {}, known({ decided: second(2, 2) }))).to.equal('2: the owner wants it changed');
    expect(
      decide(plain, {}, known({ decided: second(2, 1) })),
      'the stricter answer wins at equal versions',
    ).to.match(/^2/);
    expect(decide(plain, {}, known({ understood: first(2, 2) }))).to.equal('1: the owner has rejected it');
    const again = { ...plain, decided: second(0, 3) };
    expect(decide(again, {}, known({ decided: second(1, 2) })), 'deferred, and then authorised').to.equal(
      'granted',
    );
    const changed = propose(cast, ben, [pod], { round: 2, purpose: 'less' });
    const since = known({});
    expect(decide(plain, {}, { matters: [{ ...since.matters![0]!, proposal: changed }] })).to.equal(
      '1: a newer consent proposal replaces this one',
    );
    expect(decide(permit(cast, ann, pod, changed, NOW), {}, since)).to.equal('granted');
  });

  it('R6.2-4: applies a full withdrawal to consent signed on a device whose clock is ahead', () => {
    const aheadUs = NOW + HOUR_US;
    const withdrawals = [signWithdrawal(cast, ann, pod, WITHDRAW_ALL, NOW)];
    const grant = (number: number): Permission =>
      permissionWith(proposal, {
        pattern: signPattern(cast, patternOf(ann, ben, [pod], { number, wallUs: aheadUs })),
      });
    const explicit = (revoked: number): Permission => permit(cast, ann, pod, proposal, aheadUs, revoked);
    for (const before of [grant(1), explicit(0)]) {
      expect(decide(before)).to.equal('granted');
      expect(decide(before, {}, { withdrawals })).to.equal('2: the owner has withdrawn all consent');
    }
    // A grant that acknowledges the withdrawal is valid, whatever the signer's clock shows.
    for (const after of [grant(NOW), explicit(NOW)])
      expect(decide(after, {}, { withdrawals })).to.equal('granted');
    const later = mergeLogs(
      cast,
      ann,
      { ...EMPTY_CONSENT_LOG, withdrawals },
      { ...EMPTY_CONSENT_LOG, withdrawals: [signWithdrawal(cast, ann, pod, WITHDRAW_ALL, NOW + 1)] },
    );
    expect(decide(grant(NOW), {}, later)).to.match(/withdrawn all/);
    expect(
      pruneLog(later, NOW + 3 * MAX_CONSENT_US).withdrawals,
      'never pruned, because a grant can carry any date',
    ).to.have.length(1);
  });

  it('R6.2-4: refuses access after a single or full withdrawal', () => {
    const one = signWithdrawal(cast, ann, pod, hash, NOW + 5);
    expect(decide(plain, {}, { withdrawals: [one] })).to.equal('2: the owner has withdrawn consent');
    const all = signWithdrawal(cast, ann, pod, '', NOW + 5);
    expect(decide(plain, {}, { all })).to.equal('2: the owner has withdrawn all consent');
    const anew = permit(cast, ann, pod, propose(cast, ben, [pod], { number: 2 }), NOW + 6);
    expect(decide(anew, {}, { all, withdrawals: [one] }), 'a later authorisation is valid').to.equal(
      'granted',
    );
  });

  it('R6.2-4: limits a standing authorisation by proposer, purpose, pods, expiry and use count', () => {
    const terms = patternOf(ann, ben, [pod], { untilWallUs: NOW + HOUR_US, uses: 2 });
    const pattern = signPattern(cast, terms);
    const standing = permissionWith(proposal, { pattern });
    expect(decide(standing)).to.equal('granted');
    const other_ = (changes: object, by = ann): string =>
      decide(permissionWith(proposal, { pattern: signPattern(cast, { ...terms, ...changes }, by) }));
    for (const changes of [
      { proposer: mallory },
      { proposer: null },
      { purpose: 'x' },
      { pods: [other] },
      { use: 1 },
    ])
      expect(other_(changes), JSON.stringify(changes)).to.match(
        /^2: the owner’s advance consent does not cover/,
      );
    expect(other_({}, mallory)).to.equal('2: the owner has not signed the advance consent');
    expect(decide(standing, {}, {}, { afterUs: HOUR_US })).to.equal('2: the advance consent has expired');
    const under = patternHash(cast, terms);
    expect(decide(standing, {}, {}, { spent: [{ under, uses: 1 }] })).to.equal('granted');
    expect(
      decide(
        standing,
        {},
        {},
        {
          spent: [
            { under, uses: 1 },
            { under, uses: 1 },
          ],
        },
      ),
    ).to.match(/use limit/);
    expect(
      decide(standing, {}, known({ understood: first(1) })),
      'the owner’s question overrides the authorisation',
    ).to.match(/^1/);
    expect(decide(standing, {}, known({ decided: second(3) }))).to.equal('2: the owner has rejected it');
    const withdrawn = signWithdrawal(cast, ann, pod, under, NOW + 5);
    expect(decide(standing, {}, { withdrawals: [withdrawn] })).to.equal('2: the owner has withdrawn consent');
  });

  it('R6.2-4: lets a delegate authorise only uses that match its pattern, and not delegate further', () => {
    const terms = patternOf(ann, null, [pod], { authorisation: DELEGATED, delegate: doctor });
    const pattern = signPattern(cast, terms);
    const decided = second(0, 1, doctor, { authorisation: DELEGATED });
    expect(decide(permissionWith(proposal, { pattern, decided }))).to.equal('granted');
    expect(decide(permissionWith(proposal, { pattern }))).to.equal(
      '2: the delegate has not authorised this use',
    );
    expect(decide(permissionWith(proposal, { decided })), 'without the pattern').to.match(/^1/);
    expect(
      decide(permissionWith(proposal, { pattern, decided: second(0, 1, mallory, { authorisation: 2 }) })),
    ).to.match(/^2/);
    const beyond = propose(cast, ben, [pod], { purpose: 'sale' });
    const eager = signConsentReply(cast, SECOND_LOCK, pod, beyond, doctor, { authorisation: DELEGATED });
    expect(decide(permissionWith(beyond, { pattern, decided: eager }))).to.match(
      /^2: the owner’s advance consent does not cover/,
    );
    const further: Pattern = signPattern(cast, { ...terms, owner: doctor, delegate: mallory });
    const passed = second(0, 1, mallory, { authorisation: DELEGATED });
    expect(decide(permissionWith(proposal, { pattern: further, decided: passed })), 'depth 1').to.match(
      /^2: the owner’s advance consent does not cover/,
    );
    const signed = signPattern(cast, { ...terms, delegate: mallory }, doctor);
    expect(decide(permissionWith(proposal, { pattern: signed, decided: passed }))).to.match(
      /^2: the owner has not signed/,
    );
    expect(
      decide(permissionWith(proposal, { pattern, decided }), {}, known({ decided: second(1, 1) })),
    ).to.match(/deferred/);
  });

  it('R6.2-4: lets an emergency delegate open both locks for a limited time', () => {
    const terms = patternOf(ann, null, [pod], { authorisation: EMERGENCY, delegate: doctor });
    const pattern = signPattern(cast, terms);
    const brief = { authorisation: EMERGENCY, untilWallUs: NOW + HOUR_US };
    const understood = first(0, 1, doctor);
    const decided = second(0, 1, doctor, brief);
    expect(decide(permissionWith(proposal, { pattern, understood, decided }))).to.equal('granted');
    expect(decide(permissionWith(proposal, { pattern, decided }))).to.match(/^1: the emergency delegate/);
    expect(decide(permissionWith(proposal, { pattern, understood }))).to.match(/^2/);
    const long = second(0, 1, doctor, { ...brief, untilWallUs: NOW + HOUR_US + 1 });
    expect(decide(permissionWith(proposal, { pattern, understood, decided: long }))).to.equal(
      '2: the emergency authorisation lasts too long',
    );
    const late = { wallUs: NOW + HOUR_US, untilWallUs: NOW + 2 * HOUR_US };
    const ahead = second(0, 1, doctor, { ...brief, ...late });
    expect(decide(permissionWith(proposal, { pattern, understood, decided: ahead }))).to.equal(
      '2: the emergency authorisation starts in the future',
    );
    expect(
      decide(permissionWith(proposal, { pattern, understood, decided }), {}, {}, { afterUs: HOUR_US }),
    ).to.match(/expired/);
  });
});
