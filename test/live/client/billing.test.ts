/** Billing in a live federation: subscribers' charges, and access to accounts and the ledger. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { balanceOf } from '../../../core/economy/billing/bill.ts';
import type { Records } from '../../../core/economy/ledger/records.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { LiveIds, openIdentity, readIdentity, type Identity } from '../../../live/base/identity.ts';
import { GatewayCalls, GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { readLedger } from '../../../live/client/ledger-client.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import {
  expectReplays,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  removeFolder,
  until,
  type Json,
} from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

const GATEWAYS = ['one', 'two', 'three'];

describe('billing in a live cluster', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const [ann, ben] = ['ann', 'ben'].map((name) => openIdentity(join(folder, name))) as [Identity, Identity];
  let federation: Federation;
  let output = '';

  before(async () => {
    const nodes = GATEWAYS.map((name, i) =>
      pilotNode(
        `france/${name}`,
        'eu/fr',
        ['gateway', 'index', ...(i === 0 ? ['compute'] : [])],
        i === 0 ? ['near'] : [],
      ),
    );
    const pilot = pilotOf(nodes);
    const clusters = pilot.clusters.map((one) => ({ ...one, operators: { count: 2, threshold: 2 } }));
    federation = await startFederation({ ...pilot, clusters }, { folder });
    await metricsWhen(federation.nodes, 'directory_size', (size) => size[''] === 3, 20_000);
  });
  after(async () => {
    await federation?.stop();
    if (federation !== undefined) expectReplays(federation);
    removeFolder(folder);
  });

  /** Runs `watershed LINE`, with `~` standing for the test folder. Returns the exit code. */
  async function type(line: string): Promise<number> {
    const place = '--federation';
    const ran = await runCommandLine(`${line} ${place} ~`, folder);
    output = ran.output;
    return ran.code;
  }

  async function done(line: string): Promise<void> {
    expect(await type(line), `${line}: ${output}`).to.equal(0);
  }

  /** Sends a signed GET request, and returns the JSON response or the refusal code. */
  async function read(who: Identity, path: string, urls = federation.gatewayUrls): Promise<Json | string> {
    try {
      const call = { method: 'GET', path, patienceMs: 5_000 } as const;
      return JSON.parse(Buffer.from(await new GatewayCalls(who, urls).ask(call)).toString()) as Json;
    } catch (error) {
      if (error instanceof GatewayRefused) return error.code;
      throw error;
    }
  }

  it('R2-8: charges requests under a co-signed tariff, records a payment, and verifies the bill from receipts', async () => {
    expect(await type('ledger tariff'), 'the tariff has no price').to.equal(64);
    await done('ledger tariff --fixed 3,50EUR --lifeline 20 --block 0.004EUR --out ~/tariff.json');
    expect(output).to.contain('1 more operator must sign');
    await done('ledger sign ~/tariff.json --key 2');
    await done(`ledger subscribe ${ann.id} --prepaid 0`);
    const isOpen = async (): Promise<boolean> => (await type('account --owner ~/ann')) === 0;
    expect(await until(isOpen, 30_000), output).to.equal(true);
    for (let i = 0; i < 21; i++) await done(`ask "Question ${i}?" --model near --region eu --owner ~/ann`);
    const isKnown = async (): Promise<boolean> => (await type('bill --owner ~/ann')) === 0;
    expect(await until(isKnown, 30_000), output).to.equal(true);
    expect(output).to.match(/20 free answers .* The cluster's bill matches, item by item/);

    await done(`ledger pay ${ann.id.slice(0, 6)} 10EUR --reference =1+1`);
    expect(
      await type(`ledger pay ${ann.id.slice(0, 6)} 10EUR --reference =1+1`),
      'duplicate payment',
    ).to.equal(64);
    const day = new Date().toISOString().slice(0, 10);
    await done(`ledger spend 1 jobs --to Berthe --out ~/spending.json --on ${day}`);
    await done(`ledger spend 1 jobs --to Berthe --out ~/twin.json --on ${day}T00:01`);
    await done('ledger --key 2 sign ~/spending.json');
    expect(output, 'an option before the subcommand takes effect').to.contain('Entered in france');
    const isCounted = async (): Promise<boolean> =>
      (await type('ledger --csv ~/books.csv --force')) === 0 &&
      readFileSync(join(folder, 'books.csv'), 'utf8').includes('Berthe');
    expect(await until(isCounted, 30_000), output).to.equal(true);
    expect(readFileSync(join(folder, 'books.csv'), 'utf8')).to.match(/,'=1\+1,cash,10,,EUR,/);

    await done('ledger --export ~/prices.json');
    await done('receipts --export ~/receipts.json --owner ~/ann');
    await done('bill --receipts ~/receipts.json --tariff ~/prices.json --owner ~/nobody');
    const file = JSON.parse(readFileSync(join(folder, 'receipts.json'), 'utf8')) as Json;
    writeFileSync(
      join(folder, 'fewer.json'),
      JSON.stringify({ ...file, receipts: file['receipts'].slice(0, -1) }),
    );
    expect(await type('bill --receipts ~/fewer.json')).to.equal(1);
    expect(output).to.contain('you have no receipt').and.to.contain('receipts --fetch');
  });

  it("returns a receipt's line of the bill without the other lines", async () => {
    const { bills } = (await read(ann, '/v1/receipts')) as Json;
    const lines: Json[] = bills.flatMap((bill: Json) => bill['lines']);
    expect(lines.some(({ micros }) => micros > 0) && lines.some(({ freeTokens }) => freeTokens > 0)).to.equal(
      true,
    );
    for (const { wallUs } of lines) {
      const json = (await read(ann, `/v1/bill?at=${wallUs}`)) as Json;
      expect(json['bills'][0].lines).to.deep.equal(lines.filter((line) => line['wallUs'] === wallUs));
    }
    expect(await read(ann, '/v1/bill?at=noon')).to.equal('BAD_REQUEST');
  });

  it('shows an account only to its subscriber and operators, and only totals to others', async () => {
    const operator = readIdentity(join(folder, 'operators', 'france', '2'));
    const mallory = openIdentity(join(folder, 'mallory'));
    await done(`ledger subscribe ${ben.id}`);
    expect(await until(async () => typeof (await read(ben, '/v1/account')) !== 'string', 30_000)).to.equal(
      true,
    );
    for (const path of ['/v1/account', '/v1/bill', '/v1/receipts']) {
      const ofAnn = `${path}?subscriber=${ann.id}`;
      for (const who of [ann, operator])
        expect((await read(who, ofAnn)) as Json, path).to.include({ subscriber: ann.id });
      for (const who of [ben, mallory]) expect(await read(who, ofAnn), path).to.equal('NOT_ADMITTED');
      expect((await read(ben, path)) as Json).to.include({ subscriber: ben.id });
      expect(await read(mallory, path), path).to.equal('ELSEWHERE');
      expect((await fetch(`${federation.gatewayUrls[0]}${ofAnn}`)).status, 'unsigned').to.equal(401);
    }
    expect(await read(operator, '/v1/ledger')).to.include.keys('documents', 'bills', 'tariffs');
    for (const who of [ann, mallory]) {
      const reported = await read(who, '/v1/ledger');
      expect(reported).to.include.keys('tariffs', 'balances').and.not.include.keys('documents', 'bills');
      expect(JSON.stringify(reported)).not.to.contain(ann.id);
    }
    // A stranger's protocol-level ledger query also returns only the tariff.
    const query = {
      method: 'POST',
      body: JSON.stringify({ after: '' }),
      headers: { 'content-type': 'application/json' },
    };
    const reply = await fetch(`${federation.gatewayUrls[0]}/v1/messages/DISCOVER/ledger`, query);
    const page = (await reply.json()) as { documents: Json[] };
    expect(page.documents.map(({ tariff }) => tariff !== null)).to.deep.equal([true]);
  });

  it('R2-10: finds an account even if the first gateway does not store it', async () => {
    const { gatewayUrls } = federation;
    const answers = await Promise.all(gatewayUrls.map((url) => read(ann, '/v1/account', [url])));
    expect(answers.filter((one) => typeof one === 'string')).to.deep.equal(['ELSEWHERE']);
    const other = gatewayUrls[answers.indexOf('ELSEWHERE')]!;
    expect(await read(ann, '/v1/account', [other, ...gatewayUrls])).to.include({ subscriber: ann.id });
  });

  it("shows the ledger's totals on the dashboard, without subscriber ids", async () => {
    const reported = new Set<string>();
    // Wait for the gateways' cached totals to expire, so that each recomputes them.
    await new Promise((resolve) => setTimeout(resolve, 1_100));
    for (const name of GATEWAYS) {
      await done(`ledger --node france/${name}`);
      reported.add(/subscribers +\S+ +\S+/.exec(output)![0]);
    }
    expect(reported, 'all gateways report the same totals').to.have.length(1);
    const [, charged, paid] = [...reported][0]!.split(/ +/);
    const { money, lifelines, tariffs } = await federation.source.readMoney();
    expect(money.map(({ cluster }) => cluster)).to.deep.equal(['france']);
    const { chargedMicros, fixedMicros, incomeMicros, spentMicros } = money[0]!;
    expect(tariffs).to.have.length(1);
    // There are two subscribers, and one has paid.
    expect([fixedMicros, incomeMicros, spentMicros.jobs]).to.deep.equal([7_000_000, 10_000_000, 1_000_000]);
    expect(chargedMicros).to.be.above(fixedMicros);
    expect([chargedMicros, incomeMicros].map((micros) => micros / 1_000_000)).to.deep.equal(
      [charged, paid].map(Number),
    );
    expect(lifelines.at(-1)).to.include({ lifelines: 20, begunSoon: 20, others: 1, othersRefused: 0 });
    expect(JSON.stringify({ money, lifelines, tariffs })).not.to.contain(ann.id.slice(0, 8));
  });

  it('R2-5: exports answers by class and income to Prometheus, without subscriber ids', async () => {
    const answered = await Promise.all(federation.nodes.map(({ url }) => readMetric(url, 'answers_total')));
    const sumOf = (name: string): number => answered.reduce((sum, counts) => sum + (counts[name] ?? 0), 0);
    expect([sumOf('lifeline'), sumOf('paid')]).to.deep.equal([20, 1]);
    const text = await (await fetch(`${federation.gatewayUrls[0]}/metrics`)).text();
    expect(text)
      .to.match(/^watershed_income \d/m)
      .and.not.contain(ann.id.slice(0, 8));
  });

  it('charges nothing after an account ends, and refuses to end an account that is not open', async () => {
    const cem = openIdentity(join(folder, 'cem'));
    const year = new Date().getUTCFullYear() + 2;
    expect(await type(`ledger subscribe ${cem.id} --end`), 'a mistyped id').to.equal(64);
    await done(`ledger subscribe ${cem.id} --from ${year}-01-01`);
    await done(`ledger subscribe ${cem.id} --from ${year}-06-01 --until ${year}-07-01`);
    const operator = readIdentity(join(folder, 'operators', 'france', '1'));
    const ids = new LiveIds([]);
    const recordsOf = async (count: number): Promise<Records> => {
      let records: Records;
      const hasAll = async (): Promise<boolean> => {
        records = (await readLedger(federation.gatewayUrls, operator, ids)).records!;
        return records.subscriptions.get(ids.peerOf(cem.id))?.length === count;
      };
      expect(await until(hasAll, 30_000)).to.equal(true);
      return records!;
    };
    await recordsOf(2);
    await done(`ledger subscribe ${cem.id} --end --from ${year}-03-01`);
    const ofYear = Date.UTC(year + 1, 0) * 1_000;
    const balance = balanceOf(await recordsOf(3), DEFAULT_PARAMETERS, ids.peerOf(cem.id), ofYear);
    expect(balance, 'January, February and June').to.equal(-3 * 3_500_000);
    expect(output).to.contain('reopens the account');
    expect(
      await type(`ledger subscribe ${cem.id} --end --from ${year}-04-15`),
      'the account has already ended',
    ).to.equal(64);
    await done(`ledger subscribe ${cem.id} --end --until ${year}-02-01`);
    expect(output, 'the earlier end entry does not count as a reopening').to.match(
      /reopens the account at \d+-06-01 00:00 UTC/,
    );
    const less = balanceOf(await recordsOf(4), DEFAULT_PARAMETERS, ids.peerOf(cem.id), ofYear);
    expect(less, 'after the end is moved to an earlier date').to.equal(-2 * 3_500_000);
  });

  it('rejects duplicate or invalid entries, and does not overwrite a file', async () => {
    const pay = `ledger pay ${ann.id.slice(0, 6)} 2EUR`;
    const refused: [string, RegExp][] = [
      ['ledger spend 1 jobs --to Berthe --out ~/again.json', /already entered as/],
      ['ledger sign ~/twin.json --key 2', /already entered as/],
      ['ledger spend 2 jobs --to Berthe --out ~/books.csv', /already exists/],
      ['ledger spend 2 jobs --to Carl --external --out ~/away.json', /stays in the region/],
      ['ledger tariff --fixed 8EUR --out ~/dear.json', /can be 4\.0250 EUR at most/],
      [`${pay} --on ${new Date().getUTCFullYear() + 2}-01-01`, /in the future/],
      [`${pay} --on 1969-01-01`, /a year from 1970/],
      [`${pay} --reference ${'é'.repeat(65)}`, /the limit is 128 bytes/],
      ['ledger settle germany --reference 31', /the amount is missing/],
    ];
    for (const [line, why] of refused) {
      expect(await type(line), line).not.to.equal(0);
      expect(output, line)
        .to.match(why)
        .and.not.match(/received from|paid to/);
    }
    await done('ledger --csv ~/both.csv --export ~/both.json');
    expect(readFileSync(join(folder, 'both.csv'), 'utf8')).to.contain('Berthe');
  });

  it('keeps prepaid tokens when an account changes, and mentions changes scheduled for later', async () => {
    const { id } = openIdentity(join(folder, 'dana'));
    const from = `ledger subscribe ${id} --from ${new Date().getUTCFullYear() + 2}`;
    await done(`${from}-03-01 --prepaid 500`);
    const isKnown = async (): Promise<boolean> =>
      (await type('ledger')) === 0 && output.includes(id.slice(0, 8));
    expect(await until(isKnown, 30_000)).to.equal(true);
    expect(
      await type(`${from}-03-01 --prepaid 600`),
      'two changes with the same date would conflict',
    ).to.equal(64);
    await done(`${from}-04-01`);
    expect(output).to.contain('with 500 tokens');
    await done(`${from}-02-01 --prepaid 900`);
    expect(output).to.contain('the account has 500 tokens a month from');
  });

  it('R2-12: calls no bill verified while a gateway is down, and does so again once it is back', async () => {
    await federation.kill('france/three');
    const isMarked = async (): Promise<boolean> =>
      (await type('bill --owner ~/ann')) === 75 && output.includes('cannot reach');
    expect(await until(isMarked, 40_000), output).to.equal(true);
    expect(output).to.match(/total, in EUR.* This bill may be incomplete: .*three.* Try again/);
    expect(output).not.to.contain('matches');
    for (const line of ['account', 'receipts --fetch --export ~/partial.json'])
      expect([await type(`${line} --owner ~/ann`), /may be incomplete/.test(output)], line).to.deep.equal([
        75,
        true,
      ]);
    await done('ledger');
    expect(output).to.contain('The books may be incomplete');
    await federation.restart('france/three');
    const isVerified = async (): Promise<boolean> => (await type('bill --owner ~/ann')) === 0;
    expect(await until(isVerified, 40_000), output).to.equal(true);
    expect(await type('bill --receipts ~/partial.json'), 'an export keeps the mark').to.equal(75);
  });
});
