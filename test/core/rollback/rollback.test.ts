import { expect } from 'chai';
import fc from 'fast-check';
import { DOCUMENTS } from '../../../core/documents/documents.ts';
import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { reversalOf } from '../../../core/economy/ledger/records.ts';
import { ROLLBACK_REPORT } from '../../../core/rollback/messages.ts';
import { POD_READ, POD_WRITE, POD_WRITTEN, RESET_MAJORITY } from '../../../core/schema/kinds.ts';
import { UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { PodOwner, signConsent, signPolicy } from '../../support/pods.ts';
import { itProperty } from '../../support/property.ts';
import { envelopeOf, SECOND_US } from '../../support/rig.ts';
import { tariffOf } from '../economy/fixtures.ts';
import { DAY_US, HOSTS, MeasuredCluster, OPERATORS, outcomeOf } from '../economy/measured-cluster.ts';
import { backUp, reopen, resubmit, sendEntries, state, stateOf } from './restores.ts';

const ALL = ['front', ...HOSTS];
const [ANN, BO] = OPERATORS;

class RestoredCluster extends MeasuredCluster {
  readonly ben = new PodOwner(this, 'ben');
  readonly grant = signConsent(this.cast, this.ann.peer, 1, this.ben.peer);
  readonly restore = this.admitAndBackUp();

  wait(seconds: number): void {
    this.pump();
    this.advance(seconds * SECOND_US);
  }

  /** Stores the admissions, as a board does, and takes a backup. */
  private admitAndBackUp(): (restored?: readonly string[]) => void {
    const admitted = ALL.map((name) => ({ subject: this.peer(name), untilWallUs: this.wallUs + DAY_US }));
    for (const name of ALL) {
      const { attestations, record, seeds, models } = this.node(name).given;
      const overrides = { attestations, record, seeds, models, peerings: [] };
      this.tell(name, DOCUMENTS, { admitted, overrides, certificate: null, partners: [] });
    }
    return backUp(this, ALL);
  }

  /** Restores every node, and waits until they have all noticed that. */
  rollBack(): void {
    this.restore();
    this.wait(12);
  }

  read(reader = this.ann): unknown {
    const permission = reader === this.ann ? null : this.grant;
    return outcomeOf(reader.say(POD_READ, reader.reading(this.ann.peer, permission), 4 * SECOND_US));
  }

  has(document: LedgerDocument, at = 'front'): boolean {
    return this.node(at).features.ledger!.documents.has(this.nameOf(document));
  }

  pay(reference: string, signers = [ANN]): LedgerDocument {
    const terms = { subscriber: this.ann.peer, micros: 5, wallUs: this.wallUs, reference };
    return this.enter(this.sign({ kind: 'payment', ...terms }, signers));
  }

  undo(document: LedgerDocument, signers = OPERATORS): LedgerDocument {
    return this.sign(reversalOf(this.cast, document, this.wallUs, ''), signers);
  }
}

describe('a restored node', () => {
  it('R6.1-14: catches up from an intact peer, and then nothing is closed or void', () => {
    const cluster = new RestoredCluster();
    const payment = cluster.pay('may');
    cluster.restore(['front']);
    cluster.wait(5);
    expect(ALL.map((name) => stateOf(cluster, name))).to.deep.equal(ALL.map(() => 'none'));
    expect(cluster.has(payment)).to.equal(true);
    expect(cluster.read(cluster.ben)).to.equal('ok');
  });

  it('R6.1-14: refuses a locked key while its peers are down, also after a restart, and voids nothing', () => {
    const cluster = new RestoredCluster();
    cluster.take({ kind: 'lock' });
    for (const host of HOSTS) cluster.crash(host);
    cluster.restore(['front']);
    cluster.wait(60);
    cluster.boot('front');
    cluster.wait(20);
    expect(cluster.read()).to.equal('restore-incomplete');
    expect(reopen(cluster, 'front', ANN)).to.equal('restore-incomplete');
    expect(cluster.node('front').config.voidedWallUs).to.equal(undefined);
    for (const host of HOSTS) cluster.boot(host);
    cluster.wait(20);
    expect(stateOf(cluster, 'front')).to.equal('none');
    expect(cluster.read()).to.equal('account-locked');
  });

  it('R6.1-14: serves no owner while it waits, even after an operator without the lock has resubmitted', () => {
    const cluster = new RestoredCluster();
    cluster.take({ kind: 'lock' });
    for (const host of HOSTS) cluster.crash(host);
    cluster.restore(['front']);
    cluster.wait(20);
    resubmit(cluster, 'front', BO);
    expect(cluster.read()).to.equal('restore-incomplete');
  });

  it('waits for one silent peer although all others were restored too, until a reset is ordered', () => {
    const cluster = new RestoredCluster();
    cluster.crash(HOSTS[2]);
    cluster.restore(ALL.slice(0, 3));
    cluster.wait(20);
    expect(stateOf(cluster, HOSTS[0])).to.equal('waiting');
    cluster.tell(HOSTS[0], RESET_MAJORITY, { isPreview: false });
    cluster.wait(5);
    expect(stateOf(cluster, 'front')).to.equal('closed');
  });

  it('is not affected by a restart of all nodes', () => {
    const cluster = new RestoredCluster();
    for (const name of ALL) cluster.boot(name);
    cluster.wait(20);
    expect(stateOf(cluster, 'front')).to.equal('none');
    expect(cluster.read(cluster.ben)).to.equal('ok');
  });
});

describe('a gateway that closes during a write', () => {
  it('R5.3-1: does not tell the retry that nothing was written', () => {
    const cluster = new RestoredCluster();
    const { ann } = cluster;
    cluster.drops = ({ kind }) => kind === POD_WRITTEN;
    const start = cluster.sent.length;
    expect(ann.write(signPolicy(cluster.cast, ann.peer, 2, 1), 'diary')).to.equal(null);
    const forwarded = cluster.sent.slice(start).find(({ kind }) => kind === POD_WRITE)!;
    const voided = { grantsWallUs: 0, keysWallUs: 0 };
    const rollback = {
      wallUs: cluster.wallUs,
      voided,
      firstTerm: 0,
      resubmitted: [],
      waived: [],
      isOpen: false,
    };
    const report = {
      markWallUs: null,
      firstTerm: 0,
      rollback,
      ledgerSum: 0,
      logLength: 0,
      wantsReply: false,
    };
    cluster.deliver(envelopeOf(ROLLBACK_REPORT, cluster.peer(HOSTS[0]), cluster.peer('front'), report));
    expect(stateOf(cluster, 'front')).to.equal('closed');

    const { origin, n, body } = forwarded;
    cluster.deliver(envelopeOf(POD_WRITE, ann.peer, cluster.peer('front'), body, { origin, n }));
    cluster.wait(12);
    expect(ann.answerTo(n)!.body).to.include({ code: UNKNOWN_OUTCOME });
  });
});

describe('a key host’s report of a rollback', () => {
  for (const field of ['grantsWallUs', 'keysWallUs'])
    it(`is ignored if its ${field} would void all future access`, () => {
      const cluster = new RestoredCluster();
      const voided = { grantsWallUs: 0, keysWallUs: 0, [field]: Number.MAX_SAFE_INTEGER };
      const progress = { firstTerm: 0, resubmitted: [], waived: [], isOpen: false };
      const rollback = { wallUs: cluster.wallUs, voided, ...progress };
      const report = {
        markWallUs: null,
        firstTerm: 0,
        rollback,
        ledgerSum: 0,
        logLength: 0,
        wantsReply: false,
      };
      cluster.deliver(envelopeOf(ROLLBACK_REPORT, cluster.peer(HOSTS[0]), cluster.peer('front'), report));
      cluster.wait(3);
      expect(ALL.map((name) => stateOf(cluster, name))).to.deep.equal(ALL.map(() => 'none'));
      expect(cluster.read(cluster.ben)).to.equal('ok');
    });
});

describe('a cluster whose nodes were all restored', () => {
  it('R6.1-14: serves nobody, then only owners after one resubmission, and opens after the last', () => {
    const cluster = new RestoredCluster();
    const { ann } = cluster;
    const write = (): unknown => outcomeOf(ann.write(signPolicy(cluster.cast, ann.peer, 1, 1), 'sequel'));
    cluster.rollBack();
    expect(cluster.read()).to.equal('cluster-closed');
    resubmit(cluster, HOSTS[0], ANN);
    expect([cluster.read(), cluster.read(cluster.ben), write()]).to.deep.equal([
      'ok',
      'cluster-closed',
      'cluster-closed',
    ]);
    resubmit(cluster, HOSTS[1], BO);
    expect(ALL.map((name) => stateOf(cluster, name))).to.deep.equal(ALL.map(() => 'open'));
  });

  it('R6.1-14: lets nobody delete a pod or change its policy while a lock may still arrive', () => {
    const cluster = new RestoredCluster();
    const { ann } = cluster;
    cluster.rollBack();
    resubmit(cluster, HOSTS[0], ANN);
    const outcomes = [ann.delete(1), ann.rule(signPolicy(cluster.cast, ann.peer, 1, 2))];
    expect(outcomes.map(outcomeOf)).to.deep.equal(['cluster-closed', 'cluster-closed']);
  });

  it('R6.1-14: refuses earlier grants once it is open and has a majority again', () => {
    const cluster = new RestoredCluster();
    expect(cluster.read(cluster.ben)).to.equal('ok');
    cluster.rollBack();
    cluster.tell(HOSTS[0], RESET_MAJORITY, { isPreview: false });
    cluster.wait(5);
    for (const operator of OPERATORS) resubmit(cluster, 'front', operator);
    cluster.wait(10);
    expect(cluster.read()).to.equal('ok');
    expect(cluster.read(cluster.ben)).to.equal('second-consent-check');
  });

  it('accepts no new entry except a lock, and no resubmission from a stranger', () => {
    const cluster = new RestoredCluster();
    const payment = cluster.pay('may');
    cluster.rollBack();
    expect(cluster.submit(payment)).to.equal('cluster-closed');
    expect(cluster.submit(cluster.draft({ kind: 'block', pod: 1 }))).to.equal('cluster-closed');
    expect(cluster.submit(cluster.draft({ kind: 'lock' }))).to.equal('ok');
    expect(sendEntries(cluster, 'front', 'mallory', [payment])).to.deep.equal(['resubmit-operator-only']);
    expect(state(cluster, 'front', 'mallory')).to.equal('resubmit-operator-only');
    expect(reopen(cluster, 'front', 'mallory')).to.equal('no reply');
    expect(stateOf(cluster, 'front')).to.equal('closed');
  });

  it('applies a lost lock at once, and holds its unlock across a restart until every operator has resubmitted', () => {
    const cluster = new RestoredCluster();
    const lock = cluster.take({ kind: 'lock' });
    const unlock = cluster.enter(cluster.undo(lock));
    cluster.rollBack();
    resubmit(cluster, 'front', ANN, [unlock, lock]);
    cluster.boot('front');
    cluster.wait(10);
    expect(cluster.read()).to.equal('account-locked');
    resubmit(cluster, HOSTS[0], BO);
    expect(cluster.read()).to.equal('ok');
  });

  it('applies a lost tariff whose last day of notice passes while the cluster is closed', () => {
    const cluster = new RestoredCluster();
    const announce = (fromWallUs: number, noticeUs: number): LedgerDocument => {
      const { genesis, signatures, ...terms } = tariffOf({ fromWallUs, noticeUs });
      return cluster.enter(cluster.sign({ kind: 'tariff', ...terms }, OPERATORS));
    };
    const noticeUs = cluster.node('front').config.parameters.tariffNoticeUs;
    const first = announce(cluster.wallUs, 0);
    const second = announce(cluster.wallUs + noticeUs + 30 * SECOND_US, noticeUs);
    expect(cluster.has(second), 'before the restore').to.equal(true);
    cluster.rollBack();
    cluster.wait(30);
    for (const operator of OPERATORS) resubmit(cluster, 'front', operator, [first, second]);
    expect(cluster.has(second)).to.equal(true);
  });

  it('counts no statement about another rollback, or from before a restart', () => {
    const cluster = new RestoredCluster();
    cluster.rollBack();
    const { wallUs } = cluster.node('front').features.rollback!.rollback!;
    const { bootCount: boot } = cluster.node('front');
    for (const operator of OPERATORS) resubmit(cluster, 'front', operator);
    cluster.rollBack();
    expect(state(cluster, 'front', ANN, { wallUs })).to.equal('resubmission-outdated');
    expect(state(cluster, 'front', ANN, { boot })).to.equal('resubmission-outdated');
    expect(stateOf(cluster, 'front')).to.equal('closed');
  });

  it('R6.1-14: needs fresh signatures for unlocks, unblocks, notices and orders while an operator is missing', () => {
    const cluster = new RestoredCluster();
    const lock = cluster.take({ kind: 'lock' });
    const block = cluster.take({ kind: 'block', pod: 1 });
    const notice = cluster.take({ kind: 'notice', ground: cluster.nameOf(block), pod: 1 });
    const order = cluster.draft({
      kind: 'order',
      notice: cluster.nameOf(notice),
      pod: 1,
      overridesHold: false,
      overridesLock: true,
    });
    const risky = [cluster.undo(lock), cluster.undo(block), notice, order];
    const early = cluster.pay('may');
    const late = cluster.pay('june', [BO]);
    cluster.rollBack();
    resubmit(cluster, 'front', ANN, [lock, block, early, ...risky]);
    expect(reopen(cluster, 'front', ANN)).to.equal('ok');
    expect([early, ...risky].map((one) => cluster.has(one))).to.deep.equal([
      true,
      false,
      false,
      false,
      false,
    ]);
    const refusals = risky.map(() => 'needs-fresh-signature');
    expect(sendEntries(cluster, HOSTS[0], ANN, risky)).to.deep.equal(refusals);
    expect(risky.map((one) => cluster.submit(one))).to.deep.equal(refusals);
    expect(cluster.submit(cluster.undo(lock))).to.equal('ok');

    resubmit(cluster, 'front', BO, [late]);
    expect(cluster.has(late, HOSTS[2])).to.equal(true);
    expect(sendEntries(cluster, 'front', ANN, [risky[1]])).to.deep.equal(['ok']);
  });

  const steps = fc.array(
    fc.record({ act: fc.constantFrom('ann', 'bo', 'restart', 'wait'), at: fc.constantFrom(...ALL) }),
    { maxLength: 6 },
  );
  itProperty(
    'never serves a locked key, and ends with every entry once, whatever the order of resubmissions and restarts',
    steps,
    (history) => {
      const cluster = new RestoredCluster();
      const lock = cluster.take({ kind: 'lock' });
      const mistake = cluster.pay('may');
      const reversal = cluster.enter(cluster.undo(mistake, [BO]));
      const folders = { ann: [lock, mistake], bo: [lock, reversal, cluster.pay('june', [BO])] };
      const before = [...cluster.node('front').features.ledger!.documents.keys()];
      cluster.rollBack();
      const ending = [
        { act: 'ann', at: 'front' },
        { act: 'bo', at: 'front' },
      ] as const;
      for (const { act, at } of [...history, ...ending]) {
        if (act === 'restart') cluster.boot(at);
        if (act === 'ann' || act === 'bo') resubmit(cluster, at, act === 'ann' ? ANN : BO, folders[act]);
        else cluster.wait(1);
        expect(cluster.read()).not.to.equal('ok');
        expect(cluster.has(mistake) && stateOf(cluster, 'front') === 'closed').to.equal(false);
      }
      cluster.wait(25);
      for (const name of ALL) {
        expect(stateOf(cluster, name)).to.equal('open');
        expect([...cluster.node(name).features.ledger!.documents.keys()]).to.have.members(before);
      }
      return history.some(({ act }) => act === 'ann' || act === 'bo');
    },
    { seed: 6114, runs: 15 },
  );
});
