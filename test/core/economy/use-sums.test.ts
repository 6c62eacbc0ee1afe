import { expect } from 'chai';
import fc from 'fast-check';
import type { Use } from '../../../core/economy/ledger/documents.ts';
import { usage } from '../../../core/economy/usage/metering.ts';
import { accountOf, usageOf } from '../../../core/economy/usage/state.ts';
import { onUsesSync, type UsesSync } from '../../../core/economy/usage/replication.ts';
import { Step } from '../../../core/feature/feature.ts';
import { Digest } from '../../../core/kernel/digest.ts';
import { Outbox } from '../../../core/kernel/envelope.ts';
import { GrowingMap } from '../../../core/kernel/growing-map.ts';
import { law } from '../../laws/law.ts';
import type { Rig } from '../../rig.ts';
import { startMetered } from './metered-rig.ts';

describe('the sum by which keepers compare a month', () => {
  let rig: Rig;
  before(() => (rig = startMetered()));

  law(
    'is that of the uses up to a date, in whatever order they came, were replaced or dropped',
    fc.array(fc.tuple(fc.constantFrom('put', 'put', 'drop', 'ask'), fc.nat(15), fc.nat(9)), {
      minLength: 20,
    }),
    (acts) => {
      const [subscriber, month, uses] = [rig.peer('ann'), 0, new GrowingMap<string, Use>()];
      const step = new Step(usage, rig.node('front'), { monoUs: 0, wallUs: 0 }, new Outbox());
      accountOf(usageOf(step), subscriber).months.set(month, uses);
      acts.forEach(([what, n, wallUs], i) => {
        const id = `${n}`;
        if (what === 'put') uses.set(id, { id, wallUs, signature: `${i}` } as Use);
        if (what === 'drop') uses.delete(id);
        if (what !== 'ask') return;
        const sum = new Digest();
        for (const use of uses.values()) {
          const { high, low } = new Digest().text(use.signature);
          if (use.wallUs <= wallUs) sum.add(high, low);
        }
        const months = [{ subscriber, month, sum: 'another' }];
        onUsesSync(step, { untilWallUs: wallUs, months, step: 0 }, rig.peer('gate-2'));
        expect((step.out.at(step.out.count - 1).body as UsesSync).months[0].sum).to.equal(sum.hex());
      });
      return step.out.count > 1;
    },
    { seed: 1, runs: 400 },
  );
});
