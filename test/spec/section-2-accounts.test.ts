import { expect } from 'chai';
import fc from 'fast-check';
import { balanceAfter } from '../../core/economy/billing/bill.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { LEDGER_GOSSIP } from '../../core/economy/ledger/gossip.ts';
import { isRevokedByOperators } from '../../core/economy/ledger/standing.ts';
import { ASK } from '../../core/schema/kinds.ts';
import { HOSTS, MeasuredCluster, OPERATORS, outcomeOf } from '../core/economy/measured-cluster.ts';
import { PodOwner, signConsent, signPolicy } from '../support/pods.ts';
import { itProperty } from '../support/property.ts';

describe('locked and closed accounts', () => {
  const SUSPENDED = 'second-consent-check';
  function setUp() {
    const rig = new MeasuredCluster();
    const { ann, cast } = rig;
    const ben = new PodOwner(rig, 'ben');
    return { rig, ann, visit: () => outcomeOf(ben.read(ann.peer, signConsent(cast, ann.peer, 1, ben.peer))) };
  }

  it('R2-14: a lock stops a key and its grants, survives closing, and erases nothing', () => {
    const { rig, ann, visit } = setUp();
    const lock = rig.enter(rig.draft({ kind: 'lock' }, [OPERATORS[1]]));
    expect([rig.tell('front', ASK, rig.want(), 'ann'), visit()]).to.deep.equal(['account-locked', SUSPENDED]);
    rig.close();
    rig.subscribe();
    expect([ann.read(), ann.delete()].map(outcomeOf)).to.deep.equal(['account-locked', 'account-locked']);
    rig.lift(lock);
    expect([outcomeOf(ann.read()), visit()]).to.deep.equal(['ok', 'ok']);
  });

  it('R2-14: a locked operator can still make entries', () => {
    const { rig } = setUp();
    rig.enter(rig.draft({ kind: 'lock' }, [OPERATORS[1]], rig.wallUs, rig.peer(OPERATORS[0])));
    expect(rig.submit(rig.draft({ kind: 'lock' }, [OPERATORS[0]]))).to.equal('ok');
  });

  it('R2-14: a closed account can read, lift a hold and delete, but not share, create or hold', () => {
    const { rig, ann, visit } = setUp();
    const rule = (number: number, version: number, legalHold: boolean) =>
      outcomeOf(
        ann.rule(
          signPolicy(rig.cast, ann.peer, number, version, { retention: { maxDays: null, legalHold } }),
        ),
      );
    expect(rule(1, 2, true)).to.equal('ok');
    rig.close();
    expect([visit(), rule(2, 1, false), rule(1, 3, true)]).to.deep.equal([
      SUSPENDED,
      'closed-account',
      'closed-account',
    ]);
    expect([outcomeOf(ann.read()), rule(1, 3, false), outcomeOf(ann.delete())]).to.deep.equal([
      'ok',
      'ok',
      'certified',
    ]);
  });

  it('R6.2-5: the gateway and the pod hosts each enforce a block on their own', () => {
    for (const informed of [['front'], HOSTS]) {
      const { rig, ann, visit } = setUp();
      rig.drops = ({ kind }) => kind === LEDGER_GOSSIP;
      const block = rig.draft({ kind: 'block', pod: 1 }, [OPERATORS[0]]);
      for (const name of informed) rig.submit(block, name);
      expect([visit(), outcomeOf(ann.read())]).to.deep.equal([SUSPENDED, 'ok']);
    }
  });

  it('R2-14: a refund needs the threshold, and two drafts cannot spend the same credit', () => {
    const { rig, ann } = setUp();
    const refund = { kind: 'refund', serial: 0, micros: 5, to: null, limit: null } as const;
    expect(rig.submit(rig.draft(refund, [OPERATORS[0]]))).to.equal('too-few-signers');
    expect([1, 2].map(() => rig.submit(rig.draft(refund)))).to.deep.equal(['ok', 'refund-outdated']);
    expect(balanceAfter([], recordsOf(rig.node('front')), ann.peer, rig.wallUs)).to.equal(-5);
  });

  itProperty(
    'R2-14: exactly the API keys from before the end of the last lock or closure are revoked',
    fc.array(fc.constantFrom('lock', 'reopen', 'reverse', 'lapse', 'renew'), { minLength: 1, maxLength: 4 }),
    (events) => {
      const { rig, ann } = setUp();
      const issued: number[] = [];
      let revoked = 0;
      for (const event of events) {
        issued.push(rig.wallUs - 1);
        let measure: LedgerDocument;
        if (event === 'lock') measure = rig.take({ kind: 'lock' });
        else if (event === 'reopen' || event === 'reverse') measure = rig.close();
        else measure = rig.subscribe(rig.wallUs + (event === 'lapse' ? 1e3 : 1e9));
        issued.push(rig.wallUs - 1);
        if (event === 'lock' || event === 'reverse') rig.lift(measure);
        else rig.subscribe();
        if (event !== 'renew') revoked = issued.length;
      }
      for (const [i, issuedWallUs] of [...issued, rig.wallUs].entries())
        expect(
          isRevokedByOperators(
            recordsOf(rig.node('front')),
            'id',
            { owner: ann.peer, issuedWallUs },
            rig.wallUs,
          ),
        ).to.equal(i < revoked);
      return true;
    },
    { seed: 214, runs: 40 },
  );
});
