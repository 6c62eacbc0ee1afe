import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { useShape, type UsageRecord } from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { LiveIds, ephemeralIdentity, signHash } from '../../../live/base/identity.ts';
import { checkBill, type ReportedAccount } from '../../../live/client/bill-check.ts';
import { readReceipt, Receipts } from '../../../live/client/receipts.ts';
import { toJson } from '../../../live/base/json-shape.ts';
import { at, blocksOf, JANUARY, subscriptionOf, tariffOf } from '../../core/economy/fixtures.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';

describe('offline bill verification (R2-8)', () => {
  const ids = new LiveIds([]);
  const subscriber = ids.peerOf(ephemeralIdentity().id);
  const gateway = ephemeralIdentity();
  const useOf = (id: string, tokens: number, mibHours: number | null = null): UsageRecord => {
    const terms = { subscriber, wallUs: at('2026-01-05'), contextTokens: tokens, generatedTokens: 0 };
    const use = {
      id,
      ...terms,
      cluster: 'france',
      gateway: ids.peerOf(gateway.id),
      signature: '',
      mibHours,
    };
    return { ...use, signature: signHash(gateway, nameOf(ids, 'use', use)) };
  };
  const priced = { lifelineRequests: 0, blocks: blocksOf([0, 1_000_000]) };
  const tariffs = [{ name: '', fromWallUs: at('2026-01-01'), tariff: tariffOf(priced) }];
  const uses = [useOf('a', 1_000), useOf('b', 2_000)];
  const line = { wallUs: at('2026-01-05') };
  const lines = [
    { ...line, id: 'a', tokens: 1_000, micros: 1_000_000 },
    { ...line, id: 'b', tokens: 2_000, micros: 2_000_000 },
  ];
  const account = (changed: Partial<ReportedAccount['bills'][number]> = {}): ReportedAccount => ({
    incomplete: null,
    node: 'france/one',
    wallUs: at('2026-02-01'),
    cluster: 'france',
    genesis: '',
    tariffs,
    subscriber,
    billing: { billingDayUs: 0, billingMonthUs: 0 },
    subscriptions: [subscriptionOf(subscriber, { untilWallUs: NEVER_US })],
    payments: [],
    rebates: [],
    receipts: uses,
    bills: [{ month: JANUARY, fixedMicros: 5_000_000, micros: 8_000_000, lines, ...changed }],
  });
  const differ = (reported: ReportedAccount, receipts = uses): string[] =>
    checkBill(ids, reported, tariffs, receipts, JANUARY).differences.map(({ what }) => what);

  it('accepts a matching bill, and reports each item that differs', () => {
    expect(checkBill(ids, account(), tariffs, uses, JANUARY).own!.micros).to.equal(8_000_000);
    expect(differ(account())).to.deep.equal([]);
    expect(differ(account(), uses.slice(1))).to.deep.equal(['no receipt']);
    expect(differ(account({ lines: lines.slice(1) }))).to.deep.equal(['not billed']);
    expect(differ(account({ lines: [lines[0]!, { ...lines[1]!, tokens: 3_000 }] }))).to.deep.equal([
      'tokens',
    ]);
    expect(differ(account({ lines: [lines[0]!, { ...lines[1]!, micros: 2 }] }))).to.deep.equal(['price']);
  });

  it("takes storage charges from the hosts' signed usage records, without local receipts", () => {
    const stored = useOf('pod', 0, 3_000);
    const priced = [{ ...tariffs[0]!, tariff: tariffOf({ storageMicros: 100 }) }];
    const billed = { micros: 5_000_300, lines: [{ ...line, id: 'pod', tokens: 0, micros: 300 }] };
    const checked = checkBill(ids, { ...account(billed), receipts: [stored] }, priced, [], JANUARY);
    expect([checked.own!.micros, checked.differences]).to.deep.equal([5_000_300, []]);
  });

  it('rejects an altered receipt', () => {
    const json = toJson(useShape, uses[0]!, (peer) => ids.idOf(peer)) as Record<string, unknown>;
    expect(readReceipt(json, ids, 'receipt')).to.deep.equal(uses[0]);
    expect(() => readReceipt({ ...json, contextTokens: 1 }, ids, 'receipt')).to.throw(
      /signature does not match/,
    );
  });

  it('reads receipts that follow a line truncated by a full disk', () => {
    const folder = makeFolder();
    try {
      const receipts = new Receipts(folder, 'genesis', ids);
      receipts.keep([uses[0]!]);
      appendFileSync(join(folder, 'receipts-genesis.jsonl'), '{"id":"c","subscr');
      receipts.keep([uses[1]!]);
      expect(receipts.all()).to.deep.equal(uses);
    } finally {
      removeFolder(folder);
    }
  });
});
