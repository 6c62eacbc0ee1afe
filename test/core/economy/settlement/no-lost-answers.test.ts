import { expect } from 'chai';
import { ENTRIES } from '../../../../core/economy/settlement/copies.ts';
import { listPayments } from '../../../../core/economy/settlement/payments.ts';
import { keyOfBatch, MAX_BATCHES } from '../../../../core/economy/settlement/state.ts';
import { listUnsettled } from '../../../../core/economy/settlement/unsettled.ts';
import { copyEnvelope, Envelope } from '../../../../core/kernel/envelope.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { ANSWER, CROSS, PEERING, REFUSED, STORED, type Refused } from '../../../../core/schema/kinds.ts';
import { inEnglish } from '../../../support/reasons.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { PRICE_MICROS, REQUEST_MICROS, TradingClusters } from './trading-clusters.ts';

const FRANCE = ['france-1', 'france-2'];
const SPAIN = ['spain-1', 'spain-2'];

describe('R2-9: every delivered answer is settled once', () => {
  let trade: TradingClusters;
  beforeEach(() => {
    trade = new TradingClusters(['france', 'spain']);
  });

  /** Returns the debt to Spain in requests, according to each bridge. */
  const listOwed = (): number[] => [
    ...FRANCE.map((node) => -trade.owedTo(node, 'spain') / REQUEST_MICROS),
    ...SPAIN.map((node) => trade.owedTo(node, 'france') / REQUEST_MICROS),
  ];
  const lastRefusal = (): string =>
    inEnglish((trade.rig.mail.findLast(({ kind }) => kind === REFUSED)!.body as Refused).detail);

  it('at the price of its request, although the price changes while it runs', () => {
    const { rig } = trade;
    const running: Envelope[] = [];
    rig.drops = (envelope) =>
      envelope.kind === ANSWER &&
      envelope.from === rig.peer('spain-gpu') &&
      running.push(copyEnvelope(envelope, new Envelope())) > 0;
    trade.serve('france', 'spain', 2);
    trade.heal();
    trade.agree('france', 'spain', 3 * PRICE_MICROS);
    for (const envelope of running) rig.deliver(envelope);
    trade.months(2);
    expect(listOwed()).to.deep.equal([2, 2, 2, 2]);
  });

  for (const unaware of ['france', 'spain'])
    it(`at the old price for a minute, while ${unaware} has not learnt of the new one`, () => {
      const { rig } = trade;
      rig.drops = ({ kind, to }) => kind === PEERING && rig.cast.nameOf(to).startsWith(unaware);
      trade.agree('france', 'spain', 3 * PRICE_MICROS, false, [unaware === 'france' ? 'spain' : 'france']);
      rig.advance(30 * SECOND_US);
      trade.serve('france', 'spain', 2);
      rig.advance(31 * SECOND_US);
      trade.serve('france', 'spain');
      expect(lastRefusal()).to.contain('do not yet agree on the new price');
      trade.heal();
      trade.months(2);
      expect(trade.delivered).to.equal(2);
      expect(listOwed()).to.deep.equal([2, 2, 2, 2]);
    });

  it('because a request at a price that was never agreed is refused', () => {
    trade.rig.drops = (envelope) => {
      if (envelope.kind === CROSS) envelope.body = { ...envelope.body, price: null };
      return false;
    };
    trade.serve('france', 'spain');
    expect(trade.delivered).to.equal(0);
  });

  it('because it is held until a disk has its entry', () => {
    trade.rig.failsToStore = () => DISK_FULL;
    trade.serve('france', 'spain');
    trade.rig.advance(2 * SECOND_US);
    expect(trade.delivered).to.equal(0);
    trade.rig.failsToStore = () => null;
    trade.rig.advance(4 * SECOND_US);
    expect(trade.delivered).to.equal(1);
  });

  it('R3-9: and does not wait for a full disk if another bridge has room', () => {
    const { rig } = trade;
    rig.failsToStore = ({ from }) => (FRANCE.includes(rig.cast.nameOf(from)) ? DISK_FULL : null);
    trade.serve('france', 'spain');
    rig.advance(SECOND_US / 2);
    expect(trade.delivered).to.equal(1);
  });

  it('R3-9: and does not wait for a stalled disk if another bridge stores the entry', () => {
    const { rig } = trade;
    rig.drops = ({ kind, to }) => kind === STORED && FRANCE.includes(rig.cast.nameOf(to));
    trade.serve('france', 'spain');
    rig.advance(SECOND_US / 2);
    expect(trade.delivered).to.equal(1);
  });

  it('although every bridge crashes as soon as it is delivered', () => {
    trade.serve('france', 'spain', 3);
    for (const node of [...FRANCE, ...SPAIN]) trade.rig.crash(node);
    for (const node of [...FRANCE, ...SPAIN]) trade.rig.boot(node);
    trade.months(2);
    expect(listOwed()).to.deep.equal([3, 3, 3, 3]);
  });

  for (const survivor of [...FRANCE, ...SPAIN])
    it(`although every bridge but ${survivor} is restored from an older backup`, () => {
      const lost = [...FRANCE, ...SPAIN].filter((node) => node !== survivor);
      const restores = lost.map((node) => trade.backUp(node));
      trade.serve('france', 'spain', 3);
      trade.rig.advance(SECOND_US);
      for (const node of lost) trade.rig.crash(node);
      for (const restore of restores) restore();
      trade.months(2);
      expect(listOwed()).to.deep.equal([3, 3, 3, 3]);
    });

  it('although the debtor loses its disks after the peering has become free', () => {
    trade.serve('france', 'spain', 3);
    trade.rig.advance(SECOND_US);
    const peerings = [{ peering: trade.reprice('france', 'spain', null), revocation: null }];
    for (const name of FRANCE) {
      trade.rig.crash(name);
      const node = trade.rig.node(name);
      Object.assign(node, { given: { ...node.given, peerings } });
    }
    for (const node of FRANCE) trade.wipe(node);
    expect(trade.held('france-1', 'spain'), 'the terms open no account').to.equal(undefined);
    trade.months(2);
    expect(listOwed()).to.deep.equal([3, 3, 3, 3]);
  });

  for (const [waiting, restored] of [
    [FRANCE, SPAIN],
    [SPAIN, FRANCE],
  ])
    it(`although ${restored[0]} loses a batch while ${waiting[0]} is fetching it`, () => {
      const { rig } = trade;
      trade.serve('france', 'spain');
      rig.advance(SECOND_US);
      const all = [...FRANCE, ...SPAIN];
      const restores = all.map((node) => trade.backUp(node));
      trade.serve('france', 'spain');
      rig.drops = ({ kind }) => kind === ENTRIES;
      for (const node of waiting) restores[all.indexOf(node)]();
      rig.advance(5 * SECOND_US);
      for (const node of restored) restores[all.indexOf(node)]();
      trade.heal();
      trade.months(3);
      expect(listOwed()).to.deep.equal([1, 1, 1, 1]);
    });

  it('or is reported to both sides, if the debtor loses its only copy', () => {
    const restores = FRANCE.map((node) => trade.backUp(node));
    trade.serve('france', 'spain');
    for (const node of FRANCE) trade.rig.crash(node);
    for (const restore of restores) restore();
    trade.months(0.5);
    for (const [node, other] of [
      ['france-1', 'spain'],
      ['spain-1', 'france'],
    ] as const)
      expect(listUnsettled(trade.held(node, other)!).map((one) => one.unsignedMicros)).to.deep.equal([
        REQUEST_MICROS,
      ]);
  });

  for (const months of [1, 5])
    it(`with each payment, although two pairs of bridges sign rival statements for ${months} months`, () => {
      trade.months(0.1);
      const isApart = (one: string, other: string): boolean =>
        !`${one}${other}`.includes('gpu') && one.at(-1) !== other.at(-1);
      const { rig } = trade;
      rig.drops = ({ from, to }) =>
        rig.stations.has(from) && rig.stations.has(to) && isApart(rig.cast.nameOf(from), rig.cast.nameOf(to));
      trade.months(0.8);
      for (let month = 0; month < months; month++) {
        for (const gateway of FRANCE) trade.serve('france', 'spain', 2, gateway);
        trade.months(1);
      }
      trade.months(2);
      const [one, other] = SPAIN.map((node) => trade.statements(node, 'france')[0]);
      expect(one!.items, 'the statements are rivals').not.to.equal(other!.items);
      for (const node of SPAIN) expect(trade.remit('spain', node, 1, node)).to.equal('');
      trade.heal();
      trade.months(3);
      expect(trade.delivered).to.equal(4 * months);
      expect(listOwed()).to.deep.equal([4 * months, 4 * months, 4 * months, 4 * months]);
      expect(listPayments(trade.held('france-1', 'spain')!)).to.have.length(2);
    });

  it('in early statements, if a month has more answers than one statement holds', () => {
    trade = new TradingClusters(['france', 'spain'], { billingMonthUs: 3_600 * SECOND_US });
    trade.serve('france', 'spain');
    trade.rig.advance(SECOND_US);
    const { batches } = trade.held('france-1', 'spain')!;
    const own = [...batches.values()].find(({ signature }) => signature === null)!;
    for (let i = 0; i < 400; i++) {
      const entries = Array.from({ length: 128 }, (_, k) => ({ ...own.entries[0]!, id: `${i} ${k}` }));
      const batch = { ...own, name: `${i}`, entries, storedCount: entries.length, senders: [] };
      batches.set(keyOfBatch(batch), batch);
    }
    trade.rig.advance(90 * SECOND_US);
    expect(listOwed()).to.deep.equal([51_201, 51_201, 51_201, 51_201]);
  });

  it('because requests are refused while the table of entries is full', () => {
    trade.serve('france', 'spain');
    trade.months(0.1);
    for (const node of SPAIN) {
      const { batches } = trade.held(node, 'france')!;
      const [batch] = batches.values();
      for (let i = 0; i < MAX_BATCHES; i++) batches.set(`${i}`, batch!);
    }
    trade.serve('france', 'spain');
    expect(lastRefusal()).to.contain('too many answers between the clusters are unsettled');
  });
});
