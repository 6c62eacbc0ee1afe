import { expect } from 'chai';
import { readStatement, type StatementOptions } from '../../../cli/billing/bank-statement.ts';
import { formatDay } from '../../../cli/billing/import-plan.ts';
import { createMatcher } from '../../../cli/billing/payer-matching.ts';
import { LiveIds } from '../../../live/base/identity.ts';

function read(csv: string, options?: StatementOptions): string[] {
  const { payments, others } = readStatement(csv, 'EUR', Date.UTC(2027, 0) * 1_000, options);
  return [
    ...payments.map((one) => `${formatDay(one.wallUs)} ${one.micros / 1e6} ${one.payer || one.text}`),
    ...others.map(({ state, reason }) => (state === 'flagged' ? state : reason)),
  ];
}

describe('a bank statement', () => {
  const PAID = '2026-03-02 1200.5 Ann Lee';
  const FILES: Record<string, [csv: string, ...others: string[]]> = {
    'a preamble and a balance': [
      'Konto;DE02\nSaldo;9,00;EUR\n\nBuchung;Valuta;Auftraggeber/Empfänger;Saldo;Währung;Betrag;Währung\n02.03.26;03.03.26;Ann Lee;1,00;EUR;1.200,50;EUR\n02.03.26;03.03.26;Strom;1,00;EUR;40,00-;EUR\n31.03.26;;Endsaldo;;;9,00;EUR',
      'outgoing',
      'balance',
    ],
    'debit and credit columns': [
      'Date;Libellé;Débit euros;Crédit euros\n02/03/2026;Ann Lee;;+1\u202f200,50 €\n13/03/2026;EDF;40,00;',
      'outgoing',
    ],
    'a direction column': [
      '"Datum","Naam / Omschrijving","Af Bij","Bedrag (EUR)"\n"20260302","Ann Lee","Bij","1200,50"\n"20260302","Ann Lee","Af","3,50"',
      'outgoing',
    ],
    'foreign and pending rows': [
      'Date,Name,Amount,Currency,State\n2026-03-02T00:10+01:00,Ann Lee,"1,200.50",EUR,\n2026-03-02,Bo,5,USD,\n2026-03-02,Bo,£5,,\n2026-03-02,Bo,5,EUR,PENDING\n2026-03-02,Bo,(5.00),EUR,\n2026-03-02,Bo,5.00 DR,EUR,',
      'flagged',
      'flagged',
      'not booked',
      'outgoing',
      'outgoing',
    ],
    'a spreadsheet’s dates and damaged cells': [
      'Date\tFirst name\tSurname\tAmount\n46083\tAnn\tLee\t1200.5\n46083\tBo\t\t3-50\n###\tBo\t\t5\n2030-01-01\tBo\t\t5',
      'flagged',
      'flagged',
      'flagged',
    ],
  };
  for (const [name, [csv, ...others]] of Object.entries(FILES))
    it(`is read with ${name}`, () => expect(read(csv)).to.deep.equal([PAID, ...others]));

  it('is refused with the option that settles an unclear column, amount or date', () => {
    const csv = 'Fecha,Name,Amount\n02/03/2026,Ann,1.200';
    expect(() => read(csv)).to.throw('--date-column');
    expect(() => read(csv, { dateColumn: 'Fecha' })).to.throw('--decimal');
    const options = { dateColumn: 'Fecha', decimal: 'comma' } as const;
    expect(() => read(csv, options)).to.throw('--dates');
    expect(read(csv, { ...options, dates: 'month-first' })).to.deep.equal(['2026-02-03 1200 Ann']);
  });

  it('matches a row with certainty only by one whole name or an id', () => {
    const ids = new LiveIds([]);
    const names = new Map(
      ['Zoë Müller', 'Ann Lee', 'Ann', 'May', ''].map((name, i) => [ids.peerOf(`a${i}`.repeat(32)), name]),
    );
    const match = createMatcher({ ids, names });
    for (const [payer, text, expected] of [
      ['MUELLER, Zoe', 'fee for May', 'Zoë Müller'],
      ['', 'VIR SEPA MME MULLER ZOE', 'Zoë Müller'],
      ['Mrs Ann Lee', '', 'Ann Lee'],
      ['Ann Lee', 'A3A3A3A3', 'May'],
      ['Ann Lee', 'for Zoë Müller', 'Ann Lee/Zoë Müller?'],
      ['Ann', '', 'Ann/Ann Lee?'],
      ['Z. Muller', '', 'Zoë Müller?'],
      ['Joann Lee', '', '?'],
      ['', '', '?'],
    ]) {
      const { candidates, isCertain } = match({ line: 1, wallUs: 0, micros: 1, payer, text });
      expect(candidates.map((one) => names.get(one)).join('/') + (isCertain ? '' : '?')).to.equal(expected);
    }
  });
});
