import { expect } from 'chai';
import fc from 'fast-check';
import { ERASURE_VOTE, POD_ERASE } from '../../core/economy/erasure/erasure.ts';
import { ledgerDocumentShape } from '../../core/economy/ledger/documents.ts';
import { LEDGER_GOSSIP } from '../../core/economy/ledger/gossip.ts';
import { writeDocument } from '../../core/kernel/document-codec.ts';
import { NO_CONSENT_LOG } from '../../core/pods/metadata/metadata.ts';
import { POD_DELETE, POD_METADATA, POD_OVERRIDE } from '../../core/schema/kinds.ts';
import { ORDERED } from '../../core/schema/pod-terms.ts';
import { DAY_US, HOSTS, MeasuredCluster, OPERATORS, outcomeOf } from '../core/economy/measured-cluster.ts';
import { signPolicy } from '../support/pods.ts';
import { itProperty } from '../support/property.ts';
import { SECOND_US } from '../support/rig.ts';

describe('erasure by operators', () => {
  function setUp(isClosed = false) {
    const rig = new MeasuredCluster();
    const ground = isClosed ? rig.close() : rig.take({ kind: 'block', pod: 1 });
    const terms = rig.giveNotice(ground);
    return { rig, ground, terms, order: rig.take(terms) };
  }

  it('R6.2-5: an order erases only its pod, on request, 30 days after a backdated notice was stored', () => {
    const { rig, order } = setUp();
    rig.ann.write(signPolicy(rig.cast, rig.ann.peer, 2, 1), 'other');
    rig.pass(29);
    expect(rig.erase(order)).to.equal('notice-running');
    for (const host of HOSTS) rig.boot(host);
    rig.pass(1);
    rig.advance(30 * SECOND_US);
    expect(rig.erase(order, 'host-1', 'mallory')).to.equal('erase-operator-only');
    expect(rig.erase(order, 'host-1', OPERATORS[0], 2)).to.equal('pod-not-ordered');
    expect(rig.holders).to.deep.equal(HOSTS);
    expect(rig.erase(order)).to.equal('certified');
    expect(rig.holders).to.deep.equal([]);
  });

  it('R6.2-5: one operator below the threshold erases nothing, even with a pod host', () => {
    const { rig, terms } = setUp();
    rig.pass(30);
    for (const signers of [[OPERATORS[0]], [OPERATORS[0], 'host-1']]) {
      const order = rig.enter(rig.draft(terms, signers));
      expect(rig.erase(order)).to.equal('order-unknown');
      const signature = ORDERED + writeDocument(rig.cast, ledgerDocumentShape, order);
      const deletion = { owner: rig.ann.peer, number: 1, signature };
      expect(outcomeOf(rig.ann.say(POD_DELETE, { deletion, knownHosts: [] }))).to.equal('deletion-unsigned');
      rig.tell(
        'host-2',
        POD_METADATA,
        { metadata: { pod: rig.ann.podId(), policy: null, deletion, consentLog: NO_CONSENT_LOG }, seq: 1 },
        'host-1',
      );
    }
    expect(rig.holders).to.deep.equal(HOSTS);
  });

  it('R6.2-5: neither unconfirmed clock jumps nor one confirmed clock end the notice period', () => {
    const { rig, order } = setUp();
    for (const [i, host] of HOSTS.entries()) rig.errorsUs.set(host, (40 + i) * DAY_US);
    rig.pass(0);
    expect(rig.erase(order)).to.equal('notice-running');
    rig.tell('host-1', POD_OVERRIDE, { release: true, confirmClock: true });
    expect(rig.erase(order)).to.equal('notice-running');
  });

  it('R6.2-5: a jump that the monotonic clock follows counts only once it is confirmed', () => {
    const { rig, order } = setUp();
    for (const [i, host] of HOSTS.entries()) rig.jumpsUs.set(host, (40 + i) * DAY_US);
    rig.pass(0);
    expect(rig.erase(order)).to.equal('notice-running');
    for (const host of HOSTS) rig.tell(host, POD_OVERRIDE, { release: true, confirmClock: true });
    rig.pass(0);
    expect(rig.erase(order)).to.equal('certified');
  });

  it('R6.2-5: jumps that are too short to need confirmation do not add up to a notice period', () => {
    const { rig, order } = setUp();
    rig.pass(29.75);
    for (let hours = 1; hours <= 12; hours++) {
      for (const host of HOSTS) rig.jumpsUs.set(host, (hours * DAY_US) / 24);
      rig.pass(0);
    }
    expect(rig.erase(order)).to.equal('notice-running');
  });

  it('R6.2-5: a host that missed the unblocking finds no majority, even with earlier votes', () => {
    const { rig, ground, order } = setUp();
    rig.pass(30);
    const target = { order: rig.nameOf(order), owner: rig.ann.peer, number: 1 };
    rig.tell('host-1', POD_ERASE, target, OPERATORS[0], 6 * SECOND_US);
    const votes = rig.sent.filter(({ kind }) => kind === ERASURE_VOTE);
    expect(votes).to.have.length(2);
    rig.drops = ({ kind, to }) => kind === LEDGER_GOSSIP && to === rig.peer('host-1');
    rig.lift(ground);
    rig.tell('host-1', POD_ERASE, target);
    for (const vote of votes) rig.deliver(vote);
    expect(rig.erase(order)).to.equal('notice-void');
    expect(rig.holders).to.deep.equal(HOSTS);
  });

  it('R6.2-5: an order must name a legal hold, and a lock during the notice period', () => {
    const { rig, terms, order } = setUp();
    rig.ann.rule(signPolicy(rig.cast, rig.ann.peer, 1, 2, { retention: { maxDays: null, legalHold: true } }));
    rig.lift(rig.take({ kind: 'lock' }));
    rig.pass(30);
    expect(rig.erase(order)).to.equal('order-omits-lock');
    expect(rig.erase(rig.take({ ...terms, overridesLock: true }))).to.equal('order-omits-hold');
    expect(rig.erase(rig.take({ ...terms, overridesLock: true, overridesHold: true }))).to.equal('certified');
  });

  it('R6.2-5: an erasure is final, also for a host that returns after a reopening', () => {
    const { rig, order } = setUp(true);
    rig.pass(30);
    rig.crash('host-3');
    expect(rig.erase(order)).to.equal('pending');
    rig.subscribe();
    rig.boot('host-3');
    rig.pump();
    rig.advance(10 * SECOND_US);
    expect(rig.holders).to.deep.equal([]);
    expect(rig.erase(order)).to.equal('certified');
  });

  itProperty(
    'R6.2-5: a pod is erased exactly if 30 days have passed and the notice was never void',
    fc.record({
      isClosed: fc.boolean(),
      events: fc.array(
        fc.tuple(
          fc.constantFrom('wait', 'wait', 'wait', 'restart', 'jump', 'void'),
          fc.constantFrom(...HOSTS),
        ),
        { minLength: 2, maxLength: 5 },
      ),
    }),
    ({ isClosed, events }) => {
      const { rig, ground, order } = setUp(isClosed);
      let days = 0;
      let isVoid = false;
      for (const [event, host] of events) {
        if (event === 'restart') rig.boot(host);
        if (event === 'jump') rig.errorsUs.set(host, 45 * DAY_US);
        if (event === 'void') {
          if (isClosed) rig.lift(rig.subscribe());
          else rig.lift(ground);
          rig.take({ kind: 'block', pod: 1 });
          isVoid = true;
        }
        const waited = event === 'wait' ? 16 : 0;
        days += waited;
        rig.pass(waited);
        rig.erase(order, host);
        expect(rig.holders.length === 0).to.equal(days >= 30 && !isVoid);
        if (rig.holders.length === 0) break;
        rig.errorsUs.clear();
        rig.pass(0);
      }
      return true;
    },
    { seed: 625, runs: 60 },
  );
});
