/** `ledger invite` and the voucher route, against the node processes of `watershed live`. */
import { expect } from 'chai';
import { ephemeralIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls, type GatewayRefused } from '../../../live/client/gateway-calls.ts';
import { readVoucherTerms, redeemVoucher } from '../../../live/client/vouchers.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, until } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

describe('invitation links', function () {
  this.timeout(120_000);
  const scenario = pilotOf(
    ['one', 'two'].map((name) => pilotNode(`france/${name}`, 'eu/fr', ['gateway', 'index'])),
  );
  let folder: string;
  let federation: Federation;

  before(async () => {
    folder = makeFolder();
    federation = await startFederation(scenario, { folder });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function type(line: string, code = 0): Promise<string> {
    const ran = await runCommandLine(`${line} --federation ~`, folder);
    expect(ran.code, ran.output).to.equal(code);
    return ran.output.replace(/\s+/g, ' ');
  }
  const linkIn = (output: string): string => /http\S+#voucher=[\w-]+/.exec(output)![0];
  const redeem = (link: string, key = ephemeralIdentity(), url = new URL(link).origin): Promise<string> =>
    redeemVoucher(key, url, link).then(
      () => 'open',
      (error: GatewayRefused) => error.code,
    );

  it('open an account for exactly one of several concurrent keys, which the other gateway then serves', async () => {
    const output = await type('ledger invite Zoë --prepaid 500');
    expect(output).to.contain('once the member page is on');
    const link = linkIn(output);
    const other = federation.nodes[1]!.url;
    expect(await redeem(link, undefined, other)).to.equal('VOUCHER_INVALID');
    expect(await redeem(link.slice(0, -9))).to.equal('VOUCHER_INVALID');
    // Reading the terms does not spend the voucher.
    expect(await readVoucherTerms(ephemeralIdentity(), new URL(link).origin, link)).to.include({
      prepaidTokens: 500,
    });
    const keys = [1, 2, 3].map(() => ephemeralIdentity());
    const results = await Promise.all(keys.map((key) => redeem(link, key)));
    expect(results).to.have.members(['open', 'VOUCHER_USED', 'VOUCHER_USED']);
    const winner = keys[results.indexOf('open')]!;
    expect(await redeem(`${link}.`, winner)).to.equal('open');
    const call = { method: 'GET', path: '/v1/account', patienceMs: 1_000 } as const;
    const isServed = () => new GatewayCalls(winner, [other]).ask(call).then(Boolean, () => false);
    expect(await until(isServed, 60_000)).to.equal(true);
    expect(await type('ledger reverse')).to.match(/invited as Zoë\) has an account .* with 500 tokens/);

    // A key with an account cannot spend a voucher, so it can poll until the voucher expires.
    const brief = linkIn(await type('ledger invite --expires 1s'));
    expect(await until(async () => (await redeem(brief, winner)) === 'VOUCHER_EXPIRED', 30_000)).to.equal(
      true,
    );
  });

  it('refuse a malformed body, lifetime or address', async () => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"voucher":7}' };
    expect((await fetch(`${federation.nodes[0]!.url}/v1/vouchers`, init)).status).to.equal(400);
    expect(await type('ledger invite --expires 7', 64)).to.contain('from 1s to 90d');
    expect(await type('ledger invite --url example.org', 64)).to.contain('e.g. https://');
  });
});
