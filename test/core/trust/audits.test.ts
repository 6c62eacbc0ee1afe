import { expect } from 'chai';
import fc from 'fast-check';
import type { Change } from '../../../core/governance/documents/changes.ts';
import { HOUR_US, NEVER_US } from '../../../core/kernel/time.ts';
import type { RulingTerms } from '../../../core/rulings/ruling.ts';
import { ownTrust } from '../../../core/trust/attestation.ts';
import { applyAudits } from '../../../core/trust/ruled-levels.ts';
import { attestedLevelOf } from '../../../core/trust/standing-log.ts';
import { itProperty } from '../../support/property.ts';
import { Assembly, change } from '../governance/assembly.ts';
import { listedLevel, restart, signRuling, submit } from '../rulings/attestors.ts';

const FINDINGS = { report: 'report', disclosure: 'accounts', promisedPpm: 995_000 };

/** Founds a cluster of nodes that claim to be verified. Ann audits gpu. */
function open(attestedTrust: number) {
  const assembly = new Assembly(3, [
    { name: 'gpu', cluster: 'home', region: 'eu/fr', operators: 3, types: ['compute'], attestedTrust },
  ]).found();
  const { rig } = assembly;
  const decide = (...changes: Change[]): void => {
    const proposal = assembly.propose(2, 'membership', changes);
    for (const by of [2, 3]) assembly.vote(by, proposal, true);
    assembly.advance(75);
  };
  const rule = (level: number, changes: Partial<RulingTerms> = {}): string | null => {
    assembly.advance(1);
    return submit(rig, 'n3', signRuling(rig, 'gpu', level, changes));
  };
  return {
    assembly,
    rig,
    decide,
    rule,
    accredit: (value = 1) => decide(change('auditor', { subject: rig.peer('ann'), value })),
    audit: (changes: Partial<RulingTerms> = {}) =>
      rule(1, { issuer: rig.peer('ann'), audit: FINDINGS, ...changes }),
    /** The level of gpu, on which gpu and the index node must agree. */
    level(): number {
      const own = ownTrust(rig.node('gpu'), rig.nowOf(rig.station('gpu')));
      expect(listedLevel(rig, 'n1', 'gpu')).to.equal(own);
      return own;
    },
  };
}

describe('an audit', () => {
  it('R8.1-4: raises a community node while its auditor is accredited, also after a restart', () => {
    const { rig, accredit, audit, level } = open(3);
    expect(audit()).to.match(/not an accredited auditor/);
    accredit();
    expect([level(), audit(), level()]).to.deep.equal([3, '', 4]);
    restart(rig, 'n1', 'gpu', 'n3');
    expect(level()).to.equal(4);
    accredit(0);
    expect(level()).to.equal(3);
  });

  it('counts only if it is complete, unexpired, signed by a third party and pledges enough uptime', () => {
    const { assembly, rig, accredit, audit, rule, level } = open(3);
    accredit();
    expect(audit({ issuer: assembly.operator(1) })).to.match(/not an accredited auditor/);
    expect(audit({ audit: { ...FINDINGS, report: '' } })).to.match(/needs a report/);
    expect(rule(4, { issuer: rig.peer('ann') })).to.match(/nor an attestor/);
    audit({ audit: { ...FINDINGS, promisedPpm: 994_999 } });
    expect(level()).to.equal(3);
    audit({ untilWallUs: rig.nowUs + rig.wallOffsetUs + 5e6 });
    expect(level()).to.equal(4);
    assembly.advance(5);
    expect(level()).to.equal(3);
  });

  it('raises no node below community, and does not replace a revocation by the same key', () => {
    const { rig, decide, accredit, audit, rule, level } = open(2);
    accredit();
    decide(change('attestor', { subject: rig.peer('ann'), value: 1 }));
    audit();
    expect(level()).to.equal(2);
    rule(1, { issuer: rig.peer('ann') });
    audit();
    restart(rig, 'n1', 'gpu', 'n3');
    expect(level()).to.equal(1);
  });

  it('R8.1-4: is needed only for attestations that are signed after the vote that requires it', () => {
    const { decide, accredit, audit, rule, level } = open(3);
    rule(4);
    decide(change('audits', { value: 1 }));
    expect([level(), rule(4), level()]).to.deep.equal([4, '', 3]);
    accredit();
    expect([audit(), level(), audit({ untilWallUs: 0 }), level()]).to.deep.equal(['', 4, '', 3]);
    decide(change('audits', { value: 0 }));
    expect(level()).to.equal(4);
  });

  it('is needed a year after the vote, even for a backdated attestation without an end', () => {
    const endless = {
      subject: 0,
      issuer: 1,
      level: 4,
      fromWallUs: 0,
      untilWallUs: NEVER_US,
      runBy: '',
      signature: '',
    };
    const levelAfter = (days: number) =>
      attestedLevelOf(applyAudits([endless], undefined, 1), days * 24 * HOUR_US).level;
    expect([365, 367].map(levelAfter)).to.deep.equal([4, 3]);
  });

  itProperty(
    'has the same effect on every member, whatever the order of audits, rulings and restarts',
    fc.array(fc.constantFrom('audit', 'withdraw', 'attest', 'revoke', 'restart'), {
      minLength: 2,
      maxLength: 8,
    }),
    (steps) => {
      const { rig, decide, audit, rule, level } = open(3);
      decide(change('auditor', { subject: rig.peer('ann'), value: 1 }), change('audits', { value: 1 }));
      let isAudited = false;
      let isRevoked = false;
      for (const step of steps) {
        if (step === 'restart') restart(rig, 'n1', 'gpu');
        else if (step === 'attest' || step === 'revoke') rule((isRevoked = step === 'revoke') ? 1 : 4);
        else audit((isAudited = step === 'audit') ? {} : { untilWallUs: 0 });
        expect(level()).to.equal(isRevoked ? 1 : isAudited ? 4 : 3);
      }
      return true;
    },
    { seed: 8_104, runs: 24 },
  );
});
