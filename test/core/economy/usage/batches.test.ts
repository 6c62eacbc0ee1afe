import { expect } from 'chai';
import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { mergeUses, tokensOf } from '../../../../core/economy/ledger/records.ts';
import { BATCH, BATCH_CHARGE, BATCH_CLOSE, BATCH_OPEN } from '../../../../core/economy/usage/batches.ts';
import { RECEIPT } from '../../../../core/economy/usage/metering.ts';
import { NETWORK, type Peer } from '../../../../core/kernel/peers.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { ASK } from '../../../../core/schema/kinds.ts';
import { usesAt } from '../../../../sim/invariants/economy/support/accounts.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../../support/rig.ts';
import { GATEWAYS, startMetered } from '../metered-rig.ts';

const NUMBER = 7;
const PART_TOKENS = 110;

function order(rig: Rig, action: number, from: Peer = NETWORK): void {
  const id = { origin: rig.peer('ann'), originBoot: NUMBER, n: 0 };
  rig.deliver(envelopeOf(BATCH, from, rig.peer('front'), { action, timeLeftUs: 40 * SECOND_US }, id));
  rig.pump();
}

function ask(rig: Rig, n: number, originBoot = NUMBER): void {
  const want = rig.want({ notAfterWallUs: rig.wallOffsetUs + 40 * SECOND_US });
  rig.deliver(envelopeOf(ASK, rig.peer('ann'), rig.peer('front'), want, { originBoot, n }));
  rig.pump();
}

function startWithTwoParts(): Rig {
  const rig = startMetered();
  order(rig, BATCH_OPEN);
  ask(rig, 1);
  ask(rig, 2);
  return rig;
}

function billedTokens(rig: Rig): number[] {
  rig.advance(60 * SECOND_US);
  const uses = GATEWAYS.flatMap((name) => [...usesAt(rig.node(name), rig.peer('ann')).values()]);
  return mergeUses(rig.cast, uses)
    .map(tokensOf)
    .filter((tokens) => tokens > 0);
}

const receiptsOf = (rig: Rig): number[] =>
  rig.mail.filter(({ kind }) => kind === RECEIPT).map(({ body }) => tokensOf(body as UsageRecord));

describe('a split batch', () => {
  it('R2-7: has one record and one receipt for all its parts', () => {
    const rig = startWithTwoParts();
    order(rig, BATCH_CHARGE);
    order(rig, BATCH_CLOSE);
    expect(receiptsOf(rig)).to.deep.equal([2 * PART_TOKENS]);
    expect(billedTokens(rig)).to.deep.equal([2 * PART_TOKENS]);
  });

  it("R2-7: is free if it is closed early, unlike the member's other requests", () => {
    const rig = startWithTwoParts();
    ask(rig, 3, NUMBER + 1);
    order(rig, BATCH_CLOSE);
    expect(billedTokens(rig)).to.deep.equal([PART_TOKENS]);
  });

  for (const [end, wait] of Object.entries<(rig: Rig) => void>({
    'is closed': (rig) => order(rig, BATCH_CLOSE),
    expires: (rig) => rig.advance(45 * SECOND_US),
  }))
    it(`R2-7: is free if it ${end} before a disk has its record`, () => {
      const rig = startWithTwoParts();
      rig.failsToStore = () => DISK_FULL;
      order(rig, BATCH_CHARGE);
      wait(rig);
      rig.failsToStore = () => null;
      expect(billedTokens(rig)).to.deep.equal([]);
      expect(receiptsOf(rig)).to.deep.equal([]);
    });

  it('cannot be opened by a user or another node to avoid a bill', () => {
    const rig = startMetered();
    for (const sender of ['ann', GATEWAYS[1]]) order(rig, BATCH_OPEN, rig.peer(sender));
    ask(rig, 1);
    expect(billedTokens(rig)).to.deep.equal([PART_TOKENS]);
  });
});
