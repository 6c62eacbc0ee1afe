import { expect } from 'chai';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { readTariffFile } from '../../../live/client/tariff-file.ts';
import {
  describeTariff,
  mergeTariffOptions,
  readFirstPrices,
  readPrices,
  type Prices,
} from '../../../live/client/tariff-text.ts';

const LAST: Prices = {
  currency: 'EUR',
  fixedMicros: 3_000_000,
  lifelineRequests: 20,
  blocks: [{ upToTokens: NEVER_US, microsPerThousand: 4_000 }],
  renewalPpm: 200_000,
  jobsPpm: 300_000,
  levyPpm: 50_000,
  storageMicros: null,
};

describe('tariffs from flags and files', () => {
  it('change only the specified prices', () => {
    const blocks = [
      { upToTokens: 100_000, microsPerThousand: 2_000 },
      { upToTokens: NEVER_US, microsPerThousand: 5_000 },
    ];
    const typed = {
      fixed: '3,50',
      block: ['100 000=0.002EUR', '0.005EUR'],
      jobs: '35%',
      storage: '0.0001 EUR',
    };
    const file = readTariffFile(
      'fixed: 3.5\nblocks: [{ upTo: 100000, price: 0.002EUR }, { price: 0.005EUR }]\njobs: 35 %\nstorage: 0.0001',
      'tariff.yaml',
    );
    const expected = { ...LAST, fixedMicros: 3_500_000, blocks, jobsPpm: 350_000, storageMicros: 100 };
    for (const wanted of [typed, file]) expect(readPrices(wanted, LAST)).to.deep.equal(expected);
    expect(describeTariff(expected).slice(0, 6)).to.deep.equal([
      '3.50 EUR a month',
      '20 answers a day are free',
      '0.002 EUR for a thousand tokens up to 100,000 a month',
      '0.005 EUR for a thousand tokens after 100,000 a month',
      "these limits count only the tokens beyond those that an account's fee includes",
      '0.0001 EUR for a thousand MiB-hours of pod storage',
    ]);
  });

  it('are rejected with the reason if a value is invalid', () => {
    for (const [wanted, reason] of [
      [{ block: ['100000=0.002EUR'] }, /the last block has no limit/],
      [{ block: ['0.002EUR', '0.004EUR'] }, /expected a monthly token limit/],
      [{ fixed: '3 USD' }, /currency is EUR/],
      [{ jobs: '30' }, /a share in percent/],
      [{ jobs: '130%' }, /at most 100%/],
      [{ lifeline: 'many' }, /--lifeline many: expected a whole number/],
    ] as const)
      expect(() => readPrices(wanted, LAST), JSON.stringify(wanted)).to.throw(RangeError, reason);
  });

  it('are read from a file as typed, and an error names the line', () => {
    for (const [line, reason] of [
      ['fixed: 1.200', /t.yaml:2: fixed 1\.200: that could be 1200 or 1\.20:/],
      ['lifeline: 1.000', /t.yaml:2: lifeline 1\.000 could mean 1000 or 1:/],
      [
        'blocks:\n  - { upTo: 100.000, price: 1 }\n  - { price: 2 }',
        /t.yaml:3: block 100\.000 could mean 100000/,
      ],
      ['blocks: [{ price: 0,002EUR }]', /t.yaml:2: the comma in 0,002EUR ends the number/],
      ['fixed: 0x10', /t.yaml:2: fixed 0x10: expected an amount/],
      ['fixed: [3]', /t.yaml:2: fixed takes a single value/],
      ['fixed:\u00a03EUR\nlevy: 1%', /t.yaml:2: a no-break space/],
      ['fixd: 3EUR', /t.yaml:2: .*do you mean fixed/],
      ['currency:', /t.yaml:2: currency has no value/],
      ['blocks: [0.1EUR]', /t.yaml:2: blocks: expected a list/],
      ['jobs: 31%', /t.yaml:2: the key "jobs" appears twice/],
    ] as const)
      expect(() => readPrices(readTariffFile(`jobs: 30%\n${line}\n`, 't.yaml'), LAST), line).to.throw(
        RangeError,
        reason,
      );
    const overridden = mergeTariffOptions(readTariffFile('fixed: 3', 't.yaml'), { fixed: 'x' });
    expect(() => readPrices(overridden, LAST)).to.throw(/^--fixed x/);
  });

  it('have default prices in euros only', () => {
    expect(readFirstPrices({ fixed: '4' }).blocks[0]).to.include({ microsPerThousand: 2_000 });
    expect(() => readFirstPrices({ currency: 'JPY', fixed: '500' })).to.throw(/in JPY must state .*--block/);
    expect(() => readFirstPrices({ block: ['0.3JPY'] })).to.throw(/in JPY must state .*--fixed/);
    expect(readFirstPrices({ fixed: '500 JPY', block: ['0.3'] })).to.deep.include({
      currency: 'JPY',
      fixedMicros: 500_000_000,
      blocks: [{ upToTokens: NEVER_US, microsPerThousand: 300_000 }],
    });
  });

  it('name their currency by a three-letter code, unless the cluster has another name already', () => {
    for (const currency of ['Euro', '€', ''])
      expect(() => readFirstPrices({ currency }), currency).to.throw(/three-letter code/);
    expect(readPrices({ currency: 'Euro' }, { ...LAST, currency: 'EURO' }).currency).to.equal('EURO');
  });
});
