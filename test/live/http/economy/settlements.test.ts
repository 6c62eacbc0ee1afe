import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect } from 'chai';
import express from 'express';
import { checkPaymentIsNew, allocatePayment, reversePayment } from '../../../../cli/billing/debts.ts';
import { accountsOf } from '../../../../core/economy/settlement/state.ts';
import { describeRecordGaps } from '../../../../live/http/economy/settlement-gaps.ts';
import { routeSettlements, type SettlementReport } from '../../../../live/http/economy/settlements-http.ts';
import {
  TradingClusters,
  MONTH_US,
  REQUEST_MICROS,
} from '../../../core/economy/settlement/trading-clusters.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { makeFolder, removeFolder } from '../../support/pilot.ts';

describe('settlement of debts between clusters (R2-9)', () => {
  const trade = new TradingClusters(['france', 'spain']);
  const folder = makeFolder();
  const place = { socketPath: join(folder, 'door'), path: '/v1/settlements' };
  let person = 'mallory';
  // Skip authentication, and treat every request as signed by `person`.
  const door = { admitPerson: () => ({ person: trade.rig.peer(person) }) };
  const app = express();
  const node = trade.rig.node('spain-1');
  const live = {
    driver: { node, readClocks: () => ({ monoUs: Infinity }) },
    config: { name: 'spain-1' },
    ids: node.pure,
    names: new Map(),
    departed: new Set(),
  };
  routeSettlements(app, live as never, door as never);
  const server = createServer(app);

  before(async () => {
    server.listen(place.socketPath);
    await once(server, 'listening');
  });
  after(() => {
    server.close();
    removeFolder(folder);
  });

  async function readAs(who: string): Promise<{ code?: string; settlements?: SettlementReport[] }> {
    person = who;
    const [response] = await once(request(place).end(), 'response');
    return (await json(response)) as object;
  }

  it("shows debts only to the cluster's own operators", async () => {
    trade.serve('france', 'spain', 3);
    trade.rig.advance(1.5 * MONTH_US);
    trade.serve('france', 'spain', 1);
    // Give the bridge time to store the usage.
    trade.rig.advance(2 * SECOND_US);
    for (const who of ['mallory', 'operator 1 of france'])
      expect((await readAs(who)).code, who).to.equal('NOT_ADMITTED');
    const [reported] = (await readAs('operator 1 of spain')).settlements!;
    expect(reported!.cluster).to.equal('france');
    expect(
      reported!.statements.map(({ givenMicros, takenMicros }) => [givenMicros, takenMicros]),
    ).to.deep.equal([[3 * REQUEST_MICROS, 0]]);
    expect(reported!.running).to.deep.equal({ givenMicros: REQUEST_MICROS, takenMicros: 0 });
    expect(allocatePayment(reported!, REQUEST_MICROS)).to.deep.equal([[1, REQUEST_MICROS]]);
    expect(() => allocatePayment(reported!, 4 * REQUEST_MICROS)).to.throw(
      /owes 0.33 EUR under jointly signed statements/,
    );
  });

  it('counts usage that the bridge has not yet written, and counts it once', async () => {
    const given = async () =>
      (await readAs('operator 1 of spain')).settlements?.[0]?.running.givenMicros ?? 0;
    const before = await given();
    trade.serve('france', 'spain', 1);
    const [account] = accountsOf(node.features.settlement!);
    expect(account!.unwritten).to.have.length(1);
    expect(await given()).to.equal(before + REQUEST_MICROS);
    trade.rig.advance(2 * SECOND_US);
    expect(account!.unwritten).to.deep.equal([]);
    expect(await given()).to.equal(before + REQUEST_MICROS);
  });

  it('warns of partial figures at a bridge that the cluster record does not list', () => {
    const unlisted = {
      ...live,
      driver: { ...live.driver, node: { ...node, self: trade.rig.peer('mallory') } },
    };
    expect(describeRecordGaps(live as never)).to.equal(null);
    expect(describeRecordGaps(unlisted as never)).to.contain('may store only the usage that it carried');
  });

  it('allocates a payment to the oldest months first, on top of earlier payments', () => {
    const statement = { wallUs: 0, takenMicros: 0 };
    const reported = {
      cluster: 'france',
      currency: 'EUR',
      statements: [
        { ...statement, number: 1, givenMicros: 5, paidMicros: 5 },
        { ...statement, number: 2, givenMicros: 5, paidMicros: 1 },
        { ...statement, number: 3, givenMicros: 5, paidMicros: 0 },
      ],
    } as unknown as SettlementReport;
    expect(allocatePayment(reported, 6)).to.deep.equal([
      [2, 5],
      [3, 2],
    ]);
  });

  it('reverses a payment from the newest months first, and only once', () => {
    const paid = { givenMicros: 5, takenMicros: 0, lastPaid: { wallUs: 7, reference: 'reversal a' } };
    const statements = [
      { ...paid, number: 1, paidMicros: 5, revision: 2 },
      { ...paid, number: 2, paidMicros: 1 },
    ];
    const reported = { cluster: 'france', currency: 'EUR', statements } as unknown as SettlementReport;
    expect(reversePayment(reported, 3, 'b')).to.deep.equal([
      { number: 2, micros: 0, revision: 1, wallUs: 7, reference: 'reversal b' },
      { number: 1, micros: 3, revision: 3, wallUs: 7, reference: 'reversal b' },
    ]);
    expect(() => reversePayment(reported, 3, 'a')).to.throw(/already entered/);
    expect(() => reversePayment(reported, 7, 'b')).to.throw(/must be positive and no larger/);
  });

  it('rejects a duplicate of the last payment, by reference and date', () => {
    const DAY_US = 86_400_000_000;
    const isTaken = (last: string, reference: string, day: number, isDated: boolean): boolean => {
      const paid = {
        givenMicros: 5,
        takenMicros: 0,
        paidMicros: 1,
        lastPaid: { wallUs: 1, reference: last },
      };
      try {
        checkPaymentIsNew({ statements: [paid] } as never, { wallUs: day * DAY_US, reference }, isDated);
        return true;
      } catch {
        return false;
      }
    };
    expect(isTaken('bank 31', 'bank 31', 3, false), 'repeated days later').to.equal(false);
    expect(isTaken('bank 31', 'bank 31', 0, true), 'with the same date').to.equal(false);
    expect(isTaken('caf\u00e9', 'cafe\u0301', 0, false), 'with other accent encoding').to.equal(false);
    expect(isTaken('', '', 0, false), 'without a reference, on the same day').to.equal(false);
    expect(isTaken('', '', 3, false), 'without a reference, on another day').to.equal(true);
    expect(isTaken('rent', 'rent', 30, true), 'with another date').to.equal(true);
    expect(isTaken('bank 31', 'bank 32', 0, false)).to.equal(true);
  });
});
