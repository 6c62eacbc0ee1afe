import { expect } from 'chai';
import { copyEnvelope, Envelope } from '../../../../core/kernel/envelope.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import type { Entry } from '../../../../core/economy/ledger/settlement-documents.ts';
import { hashItems, type SettlementStep } from '../../../../core/economy/settlement/state.ts';
import { ACCOUNT_SYNC } from '../../../../core/economy/settlement/sync.ts';
import {
  CLAIM_STATEMENTS,
  KEPT_STATEMENTS,
  noteStatementsChanged,
} from '../../../../core/economy/settlement/unsettled.ts';
import {
  SETTLEMENT_QUERY,
  SETTLEMENT_PAGE,
  SETTLEMENT_STATUS,
  type SettlementPage,
} from '../../../../core/economy/settlement/messages.ts';
import { ANSWER, DRAIN } from '../../../../core/schema/kinds.ts';
import { ENTRIES } from '../../../../core/economy/settlement/copies.ts';
import { withOperatorTerms } from '../../../../core/trust/genesis.ts';
import { envelopeOf, SECOND_US } from '../../../support/rig.ts';
import { TradingClusters, MONTH_US, PRICE_MICROS, REQUEST_MICROS } from './trading-clusters.ts';

const ALL = ['france-1', 'france-2', 'spain-1', 'spain-2'];
const otherOf = (node: string): string => (node.startsWith('france') ? 'spain' : 'france');

describe('settlement between clusters', () => {
  let trade: TradingClusters;
  beforeEach(() => {
    trade = new TradingClusters(['france', 'spain']);
  });

  /** Returns the debt to Spain, in requests, and asserts that all bridges agree on it. */
  const owedToSpain = (): number => {
    const owed = ALL.map((node) => trade.owedTo(node, otherOf(node)) * (node.startsWith('spain') ? 1 : -1));
    expect(new Set(owed), `${owed}`).to.have.lengthOf(1);
    return owed[0]! / REQUEST_MICROS;
  };
  const openAt = (): number[] => ALL.map((node) => trade.openCount(node, otherOf(node)));
  const isAnswerToFrance = ({ kind, from, to }: Envelope): boolean =>
    kind === ANSWER &&
    trade.rig.cast.nameOf(from).startsWith('spain') &&
    trade.rig.cast.nameOf(to).startsWith('france');
  /** Runs `act` while dropping answers from Spain to France. */
  const losingAnswers = (act: () => void): void => {
    trade.rig.drops = isAnswerToFrance;
    act();
    // Wait for the requester to time out.
    trade.months(0.6);
    trade.rig.drops = () => false;
  };

  it('R2-9: settles each request once, in an identical statement', () => {
    trade.serve('france', 'spain', 5);
    trade.serve('spain', 'france', 2, 'spain-2');
    trade.months(2);
    expect(owedToSpain()).to.equal(3);
    for (const node of ALL) {
      expect(trade.statements(node, otherOf(node)), node).to.deep.equal(
        trade.statements('france-1', 'spain'),
      );
      expect(trade.statements(node, otherOf(node))).to.have.length(1);
    }
    expect(trade.statements('france-1', 'spain')[0]!.count).to.equal(7);
    expect(openAt()).to.deep.equal([0, 0, 0, 0]);
    trade.months(3);
    expect(trade.statements('spain-1', 'france'), 'nothing is settled again').to.have.length(1);
  });

  for (const moment of ['before', 'during'])
    it(`R2-9: settles an answer that crosses ${moment} the drain of a clean stop`, () => {
      const { rig } = trade;
      const held: Envelope[] = [];
      const isAnswer = ({ kind, from }: Envelope) => kind === ANSWER && from === rig.peer('spain-gpu');
      if (moment === 'during')
        rig.drops = (envelope) => isAnswer(envelope) && held.push(copyEnvelope(envelope, new Envelope())) > 0;
      trade.serve('france', 'spain');
      rig.drops = () => false;
      expect(held).to.have.length(moment === 'during' ? 1 : 0);
      for (const node of ALL)
        rig.deliver(envelopeOf(DRAIN, rig.node(node).config.orderedBy[0], rig.peer(node), {}));
      for (const envelope of held) rig.deliver(envelope);
      rig.pump();
      rig.advance(SECOND_US / 1_000);
      expect(openAt(), 'every bridge has a copy').to.deep.equal([1, 1, 1, 1]);
      for (const node of ALL) rig.crash(node);
      for (const node of ALL) rig.boot(node);
      trade.months(2);
      expect(owedToSpain()).to.equal(1);
    });

  it('sends nothing about an account to a removed bridge that the cluster record still lists', () => {
    const { rig } = trade;
    const node = rig.node('france-1');
    const removed = rig.peer('france-2');
    const { genesis } = node.config;
    const terms = [{ ...genesis, fromWallUs: 0 }];
    node.config = { ...node.config, genesis: withOperatorTerms(genesis, terms, [removed]) };
    const kinds = new Set<number>();
    rig.drops = ({ kind, from, to }) => {
      if (from === node.self && to === removed) kinds.add(kind);
      return from === removed || to === removed;
    };
    trade.serve('spain', 'france');
    trade.serve('france', 'spain');
    trade.months(1);
    expect(trade.held('france-1', 'spain')!.batches.size).to.be.above(0);
    expect([ENTRIES, ACCOUNT_SYNC, SETTLEMENT_STATUS].filter((kind) => kinds.has(kind))).to.deep.equal([]);
  });

  it('R2-9: carries a request that the debtor has not signed for three periods, then drops it', () => {
    losingAnswers(() => trade.serve('france', 'spain'));
    trade.serve('france', 'spain');
    for (let month = 1; month <= CLAIM_STATEMENTS; month++) {
      trade.months(1);
      expect(owedToSpain()).to.equal(1);
      const [spain] = trade.bridgesOf('spain', 'france');
      expect(trade.openCount(spain!, 'france'), `month ${month}`).to.equal(month < CLAIM_STATEMENTS ? 1 : 0);
      expect(trade.statements(spain!, 'france'), 'one statement per period').to.have.length(month);
      for (const node of ALL) expect(trade.held(node, otherOf(node))!.offer, node).to.equal(null);
    }
  });

  for (const cluster of ['france', 'spain'])
    it(`R2-9: lets another bridge sign while the first bridge of ${cluster} is down`, () => {
      trade.serve('france', 'spain', 2);
      trade.months(0.2);
      const [first, other] = trade.bridgesOf(cluster, otherOf(cluster));
      trade.rig.crash(first!);
      trade.months(1.2);
      expect(trade.statements(other!, otherOf(cluster)).map(({ count }) => count)).to.deep.equal([2]);
      trade.rig.boot(first!);
      trade.months(0.5);
      expect(owedToSpain()).to.equal(2);
    });

  it('R2-10: arrives at the same debt after a partition of several periods', () => {
    trade.serve('france', 'spain', 3);
    const { cast } = trade.rig;
    trade.rig.drops = ({ from, to }) =>
      from >= 0 && to >= 0 && cast.nameOf(from).split('-')[0] !== cast.nameOf(to).split('-')[0];
    trade.months(5);
    trade.rig.drops = () => false;
    trade.months(2);
    expect(owedToSpain()).to.equal(3);
  });

  it('R5.2-6: lets no usage lapse or fall due while the clusters cannot talk', () => {
    trade = new TradingClusters(['france', 'spain'], { debtDueUs: MONTH_US, debtNoticeUs: MONTH_US });
    trade.serve('france', 'spain', 3);
    const { cast } = trade.rig;
    trade.rig.drops = ({ from, to }) =>
      from >= 0 && to >= 0 && cast.nameOf(from).split('-')[0] !== cast.nameOf(to).split('-')[0];
    trade.months(6);
    expect(ALL.map((node) => trade.held(node, otherOf(node))!.arrears)).to.deep.equal([
      null,
      null,
      null,
      null,
    ]);
    trade.rig.drops = () => false;
    trade.months(1);
    expect(owedToSpain()).to.equal(3);
  });

  for (const place of [0, 1])
    for (const cluster of ['france', 'spain'])
      it(`R2-10: recovers from other bridges after a disk loss (${cluster}, bridge ${place})`, () => {
        trade.serve('france', 'spain', 3);
        trade.months(0.2);
        const name = trade.bridgesOf(cluster, otherOf(cluster))[place]!;
        trade.wipe(name);
        trade.months(1);
        expect(owedToSpain()).to.equal(3);
        trade.serve('france', 'spain');
        trade.rig.advance(SECOND_US);
        trade.wipe(name);
        trade.months(0.5);
        expect(trade.statements(name, otherOf(name)), 'the signed statement is recovered').to.have.length(1);
        trade.months(1);
        expect(owedToSpain()).to.equal(4);
        expect(openAt()).to.deep.equal([0, 0, 0, 0]);
      });

  for (const hasBackup of [false, true])
    it(`R2-10: recovers old statements whose items were deleted, ${hasBackup ? 'after an old backup is restored' : 'after a wipe'}`, () => {
      trade.serve('france', 'spain', 2);
      trade.months(0.2);
      const { disk } = trade.rig.station('spain-1');
      const backup = new Map(disk);
      for (let month = 0; month < KEPT_STATEMENTS + 2; month++) {
        trade.serve('france', 'spain');
        trade.months(1);
      }
      trade.rig.crash('spain-1');
      disk.clear();
      if (hasBackup) for (const [key, record] of backup) disk.set(key, record);
      trade.rig.boot('spain-1');
      trade.months(1.5);
      expect(trade.statements('spain-1', 'france')).to.deep.equal(trade.statements('spain-2', 'france'));
      expect(owedToSpain()).to.equal(KEPT_STATEMENTS + 4);
    });

  it('deletes orphaned items after a crash between writing the items and their statement', () => {
    trade.serve('france', 'spain', 3);
    trade.months(1.5);
    const { disk } = trade.rig.station('spain-1');
    const keysWith = (part: string): string[] => [...disk.keys()].filter((key) => key.includes(part));
    expect(keysWith('/items/')).to.have.length(1);
    for (const name of ALL) trade.rig.crash(name);
    for (const key of keysWith('/statement/')) disk.delete(key);
    trade.rig.boot('spain-1');
    trade.rig.pump();
    expect(keysWith('/items/')).to.deep.equal([]);
  });

  it('R2-9: settles nothing twice after backups with settled items are restored', () => {
    trade.serve('france', 'spain', 3);
    trade.months(0.2);
    const backups = ALL.map((name) => new Map(trade.rig.station(name).disk));
    trade.months(1);
    expect(owedToSpain()).to.equal(3);
    for (const name of ['france-1', 'spain-1', 'spain-2']) {
      const { disk } = trade.rig.station(name);
      trade.rig.crash(name);
      disk.clear();
      for (const [key, record] of backups[ALL.indexOf(name)]!) disk.set(key, record);
      trade.rig.boot(name);
      trade.rig.pump();
    }
    trade.months(3);
    expect(owedToSpain()).to.equal(3);
  });

  it('R2-9: settles requests served before the peering was revoked', () => {
    trade.serve('france', 'spain', 3);
    trade.agree('france', 'spain', 1, true);
    trade.rig.advance(5 * SECOND_US);
    expect(trade.rig.node('france-1').bridge!.sessions.sessions).to.deep.equal([]);
    for (const name of ALL) {
      trade.rig.crash(name);
      trade.rig.boot(name);
    }
    trade.months(2);
    expect(owedToSpain()).to.equal(3);
  });

  it('R2-9: charges each answer at the price in force when it was requested', () => {
    trade.serve('france', 'spain', 3);
    trade.agree('france', 'spain', PRICE_MICROS / 2);
    trade.months(0.2);
    trade.serve('france', 'spain', 4);
    trade.months(2);
    expect(owedToSpain()).to.equal(5);
  });

  describe('with a dishonest side', () => {
    /** Returns the bridge that offers a statement and the bridge that countersigns it. */
    const signers = (): [left: string, right: string] => {
      const { account } = trade.held('france-1', 'spain')!;
      const isLeft = account.left === trade.rig.node('france-1').bridge!.agreements.own;
      const france = trade.bridgesOf('france', 'spain')[0]!;
      const spain = trade.bridgesOf('spain', 'france')[0]!;
      return isLeft ? [france, spain] : [spain, france];
    };
    beforeEach(() => {
      trade.serve('france', 'spain', 3);
      trade.months(0.2);
    });

    it('R2-4: never charges a cluster more than it recorded itself', () => {
      for (const name of ['spain-1', 'spain-2'])
        for (const batch of trade.held(name, 'france')!.batches.values())
          if (batch.signature === null)
            batch.entries = batch.entries.map((one) => ({ ...one, micros: 2 * one.micros }));
      trade.months(2);
      expect(owedToSpain()).to.equal(3);
    });

    it('R2-4: accepts no debts that the partner has signed in its name', () => {
      const { rig } = trade;
      const { account, batches } = trade.held('france-1', 'spain')!;
      const [{ entries }] = batches.values();
      const batch = { account, name: 'invented', entries: [{ ...entries[0]!, id: 'invented' }] };
      const signedBy = (name: string, key = name) => ({
        bridge: rig.peer(name),
        signature: rig.cast.sign(rig.peer(key), nameOf(rig.cast, 'crossings', batch)),
      });
      for (const signature of [null, signedBy('spain-2'), signedBy('france-2', 'spain-1')])
        rig.deliver(envelopeOf(ENTRIES, rig.peer('spain-1'), rig.peer('france-1'), { batch, signature }));
      trade.months(2);
      expect(owedToSpain()).to.equal(3);
    });

    it('survives debts whose sum is too large to count', () => {
      for (const name of ['france-1', 'france-2']) {
        const { batches } = trade.held(name, 'spain')!;
        const own = [...batches.values()].find(({ signature }) => signature === null)!;
        const huge = ['a', 'b', 'c'].map((id) => ({ ...own.entries[0]!, id, micros: 2 ** 52 }));
        own.entries = [...own.entries, ...huge];
      }
      trade.months(2);
      for (const { leftMicros, rightMicros } of trade.statements('spain-1', 'france'))
        expect(leftMicros + rightMicros).to.be.within(2 ** 52, Number.MAX_SAFE_INTEGER);
      expect(trade.statements('spain-1', 'france')).to.have.length(2);
    });

    it('R2-9: does not create an account in response to a query', () => {
      const { rig } = trade;
      const account = { ...trade.held('spain-1', 'france')!.account, currency: 'XYZ' };
      const asked = { account, number: 0, untilWallUs: 0, after: '' };
      rig.deliver(envelopeOf(SETTLEMENT_QUERY, rig.peer('france-1'), rig.peer('spain-1'), asked));
      const { accounts } = rig.node('spain-1').features.settlement!;
      expect(accounts.size).to.equal(1);
    });

    it('R2-4: does not countersign an offer that contains an unknown item', () => {
      const [left, right] = signers();
      const held = trade.held(left, otherOf(left))!;
      const [{ entries }] = held.batches.values();
      const invented: Entry = { ...entries[0]!, id: 'f'.repeat(32), isLeft: true, micros: 1_000_000 };
      const batch = { isByLeft: false, name: 'invented', entries: [invented], storedCount: 1, writing: null };
      held.batches.set('right invented', { ...batch, signature: { bridge: 0, signature: '' }, senders: [] });
      trade.rig.crash(trade.bridgesOf(otherOf(right), otherOf(left))[1]!);
      trade.rig.drops = (envelope) => {
        const page = envelope.body as SettlementPage;
        if (envelope.kind === SETTLEMENT_PAGE && page.number === 0)
          envelope.body = {
            ...page,
            items: [...page.items, { id: invented.id, isLeft: true, micros: invented.micros }],
          };
        return false;
      };
      trade.months(2);
      expect(
        trade.held(left, otherOf(left))!.offer!.statement.count,
        'the invented item is offered',
      ).to.equal(4);
      expect(trade.statements(right, otherOf(right))).to.deep.equal([]);
      trade.rig.drops = () => false;
      trade.months(2);
      expect(Math.abs(trade.owedTo(right, otherOf(right))), 'the real items').to.equal(3 * REQUEST_MICROS);
    });

    it('R2-9: expires an unsigned offer, even while operators query it', () => {
      const [left, right] = signers();
      const { rig } = trade;
      rig.drops = ({ kind }) => kind === SETTLEMENT_STATUS;
      for (let i = 0; trade.held(left, otherOf(left))!.offer === null && i < 100; i++) trade.months(0.02);
      const offered = trade.held(left, otherOf(left))!.offer!.statement;
      const asked = {
        account: trade.held(left, otherOf(left))!.account,
        number: 1,
        untilWallUs: 0,
        after: '',
      };
      const operator = rig.peer(`operator 1 of ${otherOf(right)}`);
      for (let i = 0; i < 15; i++) {
        rig.deliver(envelopeOf(SETTLEMENT_QUERY, operator, rig.peer(left), asked));
        rig.advance(5 * SECOND_US);
      }
      expect(trade.held(left, otherOf(left))!.offer?.statement.wallUs).not.to.equal(offered.wallUs);
    });

    it('R2-9: converges on one of two signed statements for the same period', () => {
      trade.months(1);
      const { cast } = trade.rig;
      const [statement] = trade.statements('france-1', 'spain');
      const names = [nameOf(cast, 'statement', statement!)];
      for (const name of ['spain-1', 'spain-2']) {
        const held = trade.held(name, 'france')!;
        const items = held.settled.get(1)![0]!.slice(1);
        const { node } = trade.rig.station(name);
        const sum = items.reduce((total, { micros }) => total + micros, 0);
        const isLeft = statement!.leftMicros > 0;
        const terms = {
          ...statement!,
          count: items.length,
          items: hashItems({ node } as unknown as SettlementStep, [items]),
          leftMicros: isLeft ? sum : 0,
          rightMicros: isLeft ? 0 : sum,
        };
        const hash = nameOf(cast, 'statement', terms);
        names.push(hash);
        const signatures = terms.signatures.map(({ bridge }) => ({
          bridge,
          signature: cast.sign(bridge, hash),
        }));
        held.statements = [{ ...terms, signatures }];
        held.settled.set(1, [items]);
        noteStatementsChanged(held);
      }
      trade.months(0.9);
      for (const name of ALL)
        expect(nameOf(cast, 'statement', trade.statements(name, otherOf(name))[0]!)).to.equal(
          names.sort()[0],
        );
      trade.months(1);
      expect(owedToSpain(), 'items of the discarded statement are settled next').to.equal(3);
    });
  });

  /** Spain answers just before the end of a month, and France receives the answer just after it. */
  it('R2-9: does not limit a cluster for an answer that the two sides recorded in different months', () => {
    trade = new TradingClusters(['france', 'spain'], { debtDueUs: MONTH_US / 4, debtNoticeUs: MONTH_US / 4 });
    const { rig } = trade;
    const isLimited = (): boolean => trade.held('spain-1', 'france')!.isLimited;
    trade.serve('france', 'spain');
    rig.advance(MONTH_US - ((rig.nowUs + rig.wallOffsetUs) % MONTH_US) - SECOND_US / 10);
    const delayed: Envelope[] = [];
    rig.drops = (envelope) => {
      if (!isAnswerToFrance(envelope)) return false;
      delayed.push(copyEnvelope(envelope, new Envelope()));
      return true;
    };
    trade.serve('france', 'spain');
    rig.advance(SECOND_US / 5);
    rig.drops = () => false;
    for (const envelope of delayed) rig.deliver(envelope);
    trade.months(0.2);
    expect(owedToSpain(), 'the first statement lacks the second answer').to.equal(1);
    expect(trade.remit('spain', 'spain-1', 1)).to.equal('');
    trade.months(0.7);
    expect(isLimited(), 'every bill is paid').to.equal(false);
    trade.months(0.9);
    expect(owedToSpain()).to.equal(2);
    expect(isLimited(), 'the second bill is overdue').to.equal(true);
  });

  it('R2-4: matches every debt with an equal credit in a ring of three clusters', () => {
    const ring = new TradingClusters(['france', 'spain', 'italy']);
    ring.serve('france', 'spain', 3);
    ring.serve('spain', 'italy', 3);
    ring.serve('italy', 'france', 3);
    ring.months(2);
    const owed = (one: string, other: string): number => ring.owedTo(`${one}-1`, other) / REQUEST_MICROS;
    expect([owed('spain', 'france'), owed('italy', 'spain'), owed('france', 'italy')]).to.deep.equal([
      3, 3, 3,
    ]);
    expect([owed('france', 'spain'), owed('spain', 'italy'), owed('italy', 'france')]).to.deep.equal([
      -3, -3, -3,
    ]);
  });
});
