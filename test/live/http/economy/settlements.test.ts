import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect } from 'chai';
import express from 'express';
import type { SettlementReport } from '../../../../live/http/economy/settlement-report.ts';
import { routeSettlements } from '../../../../live/http/economy/settlements-http.ts';
import { ANSWER } from '../../../../core/schema/kinds.ts';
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
  const place = { socketPath: join(folder, 'door') };
  let person = 'mallory';
  // Skip authentication, and treat every request as signed by `person`.
  const door = { admitPerson: () => ({ person: trade.rig.peer(person) }) };
  const app = express();
  const node = trade.rig.node('spain-1');
  const readClocks = () => ({ monoUs: trade.rig.nowUs, wallUs: trade.rig.nowUs + trade.rig.wallOffsetUs });
  const live = {
    driver: { node, readClocks },
    config: { name: 'spain-1' },
    board: null,
    hasHeldDocuments: () => false,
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

  interface Body {
    code?: string;
    settlements: SettlementReport[];
    incomplete: string | null;
  }

  async function readAs(who: string, query = ''): Promise<Body> {
    person = who;
    const [response] = await once(request({ ...place, path: `/v1/settlements${query}` }).end(), 'response');
    return (await json(response)) as Body;
  }
  const read = async (query = '') => (await readAs('operator 1 of spain', query)).settlements[0]!;

  before(() => {
    trade.serve('france', 'spain', 3);
    trade.rig.advance(MONTH_US);
    trade.serve('france', 'spain', 2);
    trade.rig.advance(MONTH_US);
    trade.serve('spain', 'france', 1);
    trade.rig.advance(1.3 * MONTH_US);
    trade.serve('france', 'spain', 1);
    trade.rig.advance(SECOND_US);
  });

  it("shows debts only to the cluster's own operators", async () => {
    for (const who of ['mallory', 'operator 1 of france'])
      expect((await readAs(who)).code, who).to.equal('NOT_ADMITTED');
    const { cluster, statements, running, outstandingMicros } = await read();
    expect(cluster).to.equal('france');
    expect(statements.map((one) => (one.givenMicros - one.takenMicros) / REQUEST_MICROS)).to.deep.equal([
      3, 2, -1,
    ]);
    expect(outstandingMicros).to.equal(4 * REQUEST_MICROS);
    expect(running).to.deep.equal({ givenMicros: REQUEST_MICROS, takenMicros: 0 });
  });

  it('allocates payments to the oldest statements first, without the reversed ones', async () => {
    const listPaid = async () =>
      (await read()).statements.map((one) => [one.paidMicros / REQUEST_MICROS, one.lastPaid?.reference]);
    for (const reference of ['a', 'b']) {
      trade.remit('spain', 'spain-1', 2, reference);
      trade.rig.advance(SECOND_US);
    }
    expect(await listPaid()).to.deep.equal([
      [3, 'b'],
      [1, 'b'],
      [0, undefined],
    ]);
    expect((await read()).outstandingMicros).to.equal(0);
    trade.remit('spain', 'spain-1', 2, 'b', { isReversal: true });
    expect(await listPaid()).to.deep.equal([
      [2, 'a'],
      [0, undefined],
      [0, undefined],
    ]);
  });

  it('lists the entries of a statement, and the unsettled and disputed ones', async () => {
    const { rig } = trade;
    rig.drops = ({ kind, to }) => kind === ANSWER && rig.cast.nameOf(to).startsWith('france');
    trade.serve('france', 'spain');
    rig.advance(10 * SECOND_US);
    trade.heal();
    const listStates = async (number: number) =>
      (await read(`?entries=${number}`)).entries!.map(({ state }) => state).sort();
    expect(await listStates(1)).to.deep.equal(['settled', 'settled', 'settled']);
    expect(await listStates(0)).to.deep.equal(['disputed', 'signed']);
    expect((await read()).disputed).to.deep.equal({ givenMicros: REQUEST_MICROS, takenMicros: 0 });
    expect((await readAs('operator 1 of spain', '?entries=all')).code).to.equal('INVALID_REQUEST');
  });

  it('marks the figures of a restarted bridge until it has compared them with the partner', async () => {
    trade.partition((name) => name.split('-')[0]);
    trade.wipe('spain-1');
    trade.rig.advance(30 * SECOND_US);
    expect((await readAs('operator 1 of spain')).incomplete).to.match(/has not yet compared its records/);
    trade.heal();
    trade.rig.advance(7 * SECOND_US);
    expect((await readAs('operator 1 of spain')).incomplete).to.equal(null);
  });
});
