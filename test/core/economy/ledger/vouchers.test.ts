import { expect } from 'chai';
import fc from 'fast-check';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import type { Subscription, Voucher } from '../../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import { REDEEM, REDEEMED, type Redeemed } from '../../../../core/economy/ledger/vouchers.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { genesisHash } from '../../../../core/trust/genesis.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import { itProperty } from '../../../support/property.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from '../../../support/rig.ts';
import { restart } from '../../rulings/attestors.ts';
import { documentOf, subscriptionOf } from '../fixtures.ts';
import { Treasury } from '../treasury.ts';

const NODES = ['n1', 'n2'];
const ANN = 'ann';
const BEN = 'attestor of home';
let n = 0;

function open(): Rig {
  const specs = NODES.map((name): NodeSpec => ({
    name,
    cluster: 'home',
    region: 'eu/fr',
    types: ['gateway', 'index'],
  }));
  return new Rig(specs).start();
}

function sign(rig: Rig, changes: Partial<Voucher> = {}): Voucher {
  const { given, self, epoch } = rig.node('n1');
  const terms = {
    genesis: genesisHash(rig.cast, given.genesis),
    operator: given.genesis.operators[0],
    gateway: self,
    epoch,
    nonce: String(++n),
    invitee: '',
    prepaidTokens: 7,
    untilWallUs: rig.nowUs + rig.wallOffsetUs + 600 * SECOND_US,
    ...changes,
  };
  return { ...terms, signature: rig.cast.sign(terms.operator, nameOf(rig.cast, 'voucher', terms)) };
}

function accept({ cast }: Rig, voucher: Voucher, key: string) {
  return { voucher, acceptance: cast.sign(cast.peer(key), nameOf(cast, 'voucher', voucher)) };
}

/** Sends the request twice, because the first reply only says that it is pending. Returns 'open' or the reason code. */
function redeem(rig: Rig, voucher: Voucher, key: string, signer = key): string {
  const body = { subscriber: rig.peer(key), redemption: accept(rig, voucher, signer) };
  for (let i = 0; i < 2; i++) {
    rig.deliver(envelopeOf(REDEEM, rig.peer('ann'), rig.peer('n1'), body, { n: ++n }));
    rig.pump();
  }
  const { fault: error } = rig.mail.find((one) => one.kind === REDEEMED && one.n === n)!.body as Redeemed;
  return error === '' ? 'open' : codeOf(error)!;
}

const accountsAt = (rig: Rig, node: string): number[] =>
  [...recordsOf(rig.node(node)).subscriptions.values()].flat().map(({ subscriber }) => subscriber);

describe('a voucher', () => {
  it('opens one account at every gateway, and confirms a retry even after a restart and its expiry', () => {
    const rig = open();
    const voucher = sign(rig, { untilWallUs: rig.nowUs + rig.wallOffsetUs + SECOND_US });
    expect(redeem(rig, voucher, ANN)).to.equal('open');
    restart(rig, 'n1');
    expect([ANN, BEN].map((key) => redeem(rig, voucher, key))).to.deep.equal(['open', 'voucher-used']);
    for (const node of NODES) expect(accountsAt(rig, node)).to.deep.equal([rig.peer(ANN)]);
  });

  it('is refused with the cause if any of its terms does not hold', () => {
    const rig = open();
    const cases: [Voucher, string][] = [
      [sign(rig, { gateway: rig.peer('n2') }), 'voucher-other-gateway'],
      [sign(rig, { genesis: 'another' }), 'voucher-other-gateway'],
      [sign(rig, { untilWallUs: 1 }), 'voucher-expired'],
      [sign(rig, { operator: rig.peer('n1') }), 'voucher-signer'],
      [sign(rig, { epoch: 1 }), 'voucher-predates-data'],
      [{ ...sign(rig), prepaidTokens: 8 }, 'voucher-damaged'],
    ];
    for (const [voucher, code] of cases) expect(redeem(rig, voucher, ANN)).to.equal(code);
    expect(redeem(rig, sign(rig), ANN, BEN)).to.equal('voucher-unaccepted');
    expect(accountsAt(rig, 'n1')).to.deep.equal([]);
  });

  it('stays unused if the key already has an account', () => {
    const rig = open();
    redeem(rig, sign(rig), ANN);
    const voucher = sign(rig);
    expect([ANN, BEN].map((key) => redeem(rig, voucher, key))).to.deep.equal(['has-account', 'open']);
  });

  it('is refused after a withdrawal at another node and a restart, and only operators see the memo', () => {
    const rig = open();
    const voucher = sign(rig);
    const treasury = new Treasury(rig, 'n2');
    const withdrawal = { nonce: voucher.nonce, wallUs: 1, genesis: '', signatures: [] };
    expect(treasury.bring([treasury.sign({ withdrawal }, 1)])).to.deep.equal(['']);
    rig.advance(2 * SECOND_US);
    restart(rig, 'n1');
    expect(redeem(rig, voucher, ANN)).to.equal('voucher-withdrawn');
    expect([treasury.page(''), treasury.page('', ANN)].map((one) => one.documents.length)).to.deep.equal([
      1, 0,
    ]);
  });

  it('does not reopen a closed account, and stays unused', () => {
    const rig = open();
    redeem(rig, sign(rig), ANN);
    rig.advance(SECOND_US);
    const treasury = new Treasury(rig);
    const subscription = subscriptionOf(rig.peer(ANN), {
      fromWallUs: treasury.wallUs - 1,
      untilWallUs: treasury.wallUs,
    });
    treasury.bring([treasury.sign({ subscription }, 1)]);
    const voucher = sign(rig);
    expect([ANN, BEN].map((key) => redeem(rig, voucher, key))).to.deep.equal(['account-closed', 'open']);
  });

  it('lets a faulty gateway neither change its terms nor open a second account', () => {
    const rig = open();
    const voucher = sign(rig);
    const gossip = (key: string, changes: Partial<Subscription> = {}, signer = 'n1'): void => {
      const usual = {
        genesis: voucher.genesis,
        fromWallUs: 1,
        prepaidTokens: 7,
        redemption: accept(rig, voucher, key),
      };
      const terms = subscriptionOf(rig.peer(key), { ...usual, ...changes });
      const operator = rig.peer(signer);
      const signatures = [
        { operator, signature: rig.cast.sign(operator, nameOf(rig.cast, 'subscription', terms)) },
      ];
      new Treasury(rig).tell('n1', 'n2', [documentOf({ subscription: { ...terms, signatures } })]);
    };
    gossip(BEN, { prepaidTokens: 8 });
    gossip(BEN, { fromWallUs: voucher.untilWallUs });
    gossip(BEN, { redemption: accept(rig, voucher, ANN) });
    gossip(BEN, { redemption: accept(rig, sign(rig, { operator: rig.peer('n1') }), BEN) });
    gossip(BEN, {}, 'n2');
    gossip(ANN);
    gossip(BEN);
    expect(accountsAt(rig, 'n2')).to.deep.equal([rig.peer(ANN)]);
  });

  itProperty(
    'opens exactly one account, whatever the order of retries, failed writes and crashes',
    fc.array(fc.constantFrom(ANN, BEN, 'full', 'fine', 'crash'), { minLength: 3, maxLength: 9 }),
    (steps) => {
      const rig = open();
      const voucher = sign(rig);
      const confirmed = new Set<number>();
      for (const step of [...steps, 'crash', ANN, BEN]) {
        if (step !== ANN && step !== BEN) rig.failsToStore = () => (step === 'full' ? DISK_FULL : null);
        else if (redeem(rig, voucher, step) === 'open') confirmed.add(rig.peer(step));
        if (step === 'crash') restart(rig, 'n1');
        rig.advance(2 * SECOND_US);
      }
      expect(confirmed.size).to.equal(1);
      for (const node of NODES) expect(accountsAt(rig, node)).to.deep.equal([...confirmed]);
      return true;
    },
    { seed: 635, runs: 60 },
  );
});
