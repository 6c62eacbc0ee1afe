import { expect } from 'chai';
import { decodeStatement } from '../../../cli/billing/bank-formats.ts';
import { readStatement, type StatementOptions } from '../../../cli/billing/bank-statement.ts';
import { formatDay } from '../../../cli/billing/import-plan.ts';
import { isCertain, PayerMatcher } from '../../../cli/billing/payer-matching.ts';
import { LiveIds } from '../../../live/base/identity.ts';

function read(csv: string, options?: StatementOptions): string[] {
  const { payments, outgoing, others } = readStatement(csv, 'EUR', Date.UTC(2027, 0) * 1_000, options);
  return [
    ...payments.map((one) =>
      one.doubts.length > 0
        ? 'uncertain'
        : `${formatDay(one.wallUs)} ${one.micros / 1e6} ${one.payer || one.text}`,
    ),
    ...others.map(({ state, reasons }) => (state === 'flagged' ? state : reasons[0])),
    ...outgoing.map(() => 'outgoing'),
  ];
}

function refusalOf(csv: string): string {
  try {
    return `not refused: ${read(csv).join(', ')}`;
  } catch (error) {
    return (error as Error).message;
  }
}

describe('a bank statement', () => {
  const PAID = '2026-03-02 1200.5 Ann Lee';
  const FILES: Record<string, [csv: string, ...others: string[]]> = {
    'a preamble and a balance': [
      'Konto;DE02\nSaldo;9,00;EUR\n\nBuchung;Valuta;Auftraggeber/Empfänger;Saldo;Währung;Betrag;Währung\n02.03.26;03.03.26;Ann Lee;1,00;EUR;1.200,50;EUR\n02.03.26;03.03.26;Strom;1,00;EUR;40,00-;EUR\n31.03.26;;Endsaldo;;;9,00;EUR',
      'balance',
      'outgoing',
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
    'unknown and missing directions': [
      'Date,Name,Amount,Type\n2026-03-02,Ann Lee,1200.5,Credit\n2026-03-02,Bo,5,Payout\n2026-03-02,Bo,5,',
      'uncertain',
      'uncertain',
    ],
    'unknown and missing statuses': [
      'Date,Name,Amount,Status\n2026-03-02,Ann Lee,1200.5,Completed\n2026-03-02,Bo,5,On hold\n2026-03-02,Bo,5,',
      'uncertain',
      'uncertain',
    ],
    'markers in the text': [
      'Date,Name,Amount,Note\n2026-03-02,Ann Lee,1200.5,spending\n2026-03-02,Bo,5,still pending\n2026-03-02,Bo,5,DEBIT',
      'uncertain',
      'uncertain',
    ],
    'both a credit and a debit': [
      'Date,Name,Credit,Debit\n2026-03-02,Ann Lee,1200.5,0.00\n2026-03-02,Bo,5,5\n2026-03-02,Bo,5,x',
      'uncertain',
      'uncertain',
    ],
    'unknown and conflicting currencies': [
      'Date,Name,Amount,Currency\n2026-03-02,Ann Lee,1200.5,Euro\n2026-03-02,Bo,5,US Dollar\n2026-03-02,Bo,€5,USD',
      'flagged',
      'flagged',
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

  it('is read with a direction under a blank last header', () => {
    const csv =
      'Bank\n\nBuchungstag;Name;Umsatz;" "\n02.03.2026;Ann Lee;1.200,50;H\n02.03.2026;Bo;5,00;S\n02.03.2026;Bo;5,00;S';
    expect(read(csv, { directionColumn: '4' })).to.deep.equal([PAID, 'outgoing', 'outgoing']);
  });

  it('is refused without a header, with a second table, or with options that cannot apply', () => {
    const row = '2026-03-02,Ann,5\n';
    const csv = `Date,Name,Amount\n${row}`;
    expect(() =>
      read(`${row}2026-03-03,Bo,6`, { dateColumn: '1', nameColumn: '2', amountColumn: '3' }),
    ).to.throw('not a header');
    expect(() => read(`${csv}Date,Payee,Paid\n${row}`)).to.throw('other columns');
    expect(() => read(csv, { incoming: ['K'] })).to.throw('--direction-column');
    expect(() => read(csv, { nameColumn: '2', ignoreColumn: 'Name' })).to.throw('keep one');
  });

  it('is refused with the advice to add a header, and no option, if it has none', () => {
    const row = '02.03.2026;Ann;5,00\n';
    for (const csv of [row, `${row}03.03.2026;Bo;6,00`])
      expect(() => read(csv)).to.throw(/add a line above the first payment[^-]*$/);
  });

  it('is read after the suggested header is added, whatever its separator', () => {
    for (const separator of [';', ',', '\t', '|'])
      for (const cells of [
        ['02.03.2026', 'Ann Lee', '"1200,50"', 'fee'],
        ['"02.03.2026"', '"1200.50"', '"*"', '""', '"Ann Lee"'],
      ]) {
        const row = cells.join(separator);
        const header = refusalOf(row).split(' ').at(-1)!.replaceAll('<Tab>', '\t');
        expect(header.split(separator), header).to.have.length(cells.length);
        expect(read(`${header}\n${row}`, { dates: 'day-first' })).to.deep.equal([PAID]);
      }
  });

  it('gets no suggestion for the amount if several columns have numbers', () => {
    expect(refusalOf('2026-03-02,1001,14.00,2.50,Ann')).to.match(/ Date,Column2,Column3,Column4,Name$/);
  });

  const HEADER = 'Date,Name,Amount,Reference';
  const OTHER_SEPARATOR = /^line 1: .*commas, but line 2 .*semicolons.* Date;Name;Amount;Reference$/;
  const MISFITS: Record<string, [header: string, row: string, message: RegExp]> = {
    'another separator': [HEADER, '02.03.2026;Ann;14.00;fee', OTHER_SEPARATOR],
    'another separator and decimal commas': [HEADER, '02.03.2026;Ann;14,00;fee', OTHER_SEPARATOR],
    'another separator and as many commas': [HEADER, '02.03.2026;Lee, Ann;14,50;fee, May', OTHER_SEPARATOR],
    'another separator and quotes': [HEADER, '"02.03.2026";"Ann";"14,00";"fee"', OTHER_SEPARATOR],
    tabs: ['Date;Name;Amount', '02.03.2026\tAnn\t14,00', /semicolons, but line 2 .*tabs/],
    spaces: [HEADER, '02.03.2026 Ann 14.00 fee', /^line 2: .*not separated by commas/],
    'quotes around the whole row': [
      HEADER,
      '"02.03.2026,Ann,14.00,fee"',
      /^line 2: .*not separated by commas/,
    ],
    'more columns': [
      HEADER,
      '"03/02/2026","14.00","*","","ANN LEE"',
      /^line 1: .*4 columns, but line 2 has 5.* Date,Amount,Column3,Column4,Name$/,
    ],
    'more columns than unknown names': [
      'Fecha;Nombre;Importe',
      '02.03.2026;Ann;5;fee',
      /^line 1: .*3 columns/,
    ],
    'fewer columns, which shifts the amount': [
      'Date,Name,IBAN,Amount,Reference',
      '2026-03-02,Ann,14.00,1001',
      /^line 1: .*5 columns, but line 2 has 4/,
    ],
    'fewer columns, which hides the amount': [
      'Date,Name,IBAN,Reference,Amount',
      '2026-03-02,Ann,fee,14.00',
      /^line 1: .*5 columns, but line 2 has 4/,
    ],
    'an unquoted decimal comma': [HEADER, '2026-03-02,Ann,14,50,', /^line 1: .*line 2 has 5.*quotes/],
  };
  for (const [name, [header, row, message]] of Object.entries(MISFITS))
    it(`is refused if its rows have ${name}`, () => {
      for (const count of [1, 2, 5]) expect(refusalOf(header + `\n${row}`.repeat(count))).to.match(message);
    });

  it('is refused with the split amount, and no new header, if an unquoted comma adds a cell', () => {
    for (const amount of ['12,50', '1,200.00']) {
      const message = refusalOf(`Date,Name,Reference,Amount\n2026-03-02,Ann Lee,fee,${amount}`);
      expect(message).to.contain(`"${amount}" is one amount`).and.contain('decimal comma');
      expect(message).not.to.contain('Column');
    }
  });

  it('has a doubtful payment if an unquoted comma may split the amount of a row that fits the header', () => {
    for (const amount of ['1,200.00', '1,200', '12,50', '12,5', '€12,50', '12,50 EUR', '12,50-'])
      expect(read(`${HEADER}\n2026-03-02,"Lee,\nAnn",${amount}`), amount).to.deep.equal(['uncertain']);
    expect(read(`${HEADER}\n2026-03-02,Ann,1.200,50`, { decimal: 'comma' })).to.deep.equal(['uncertain']);
    expect(read(`${HEADER}\n2026-03-02,Ann,0,50`)).to.deep.equal(['flagged']);
    expect(read(`${HEADER}\n2026-03-02,Ann,1,200.00\n2026-03-02,Bo,5.00,fee`)[0]).to.equal('uncertain');
  });

  it('is read with a whole amount before a number that cannot be the rest of it', () => {
    for (const csv of [
      `${HEADER}\n2026-03-02,Ann,14,1001`,
      `${HEADER}\n2026-03-02,Ann,14,00`,
      `${HEADER}\n2026-03-02,Ann,14,12 May`,
      `${HEADER}\n2026-03-02,Ann,"14",50`,
      `${HEADER}\n2026-03-02,Ann,14,"50"`,
      `${HEADER}\n2026-03-02,Ann,14,50\n2026-03-02,Bo,5.50,51`,
      `${HEADER}\n2026-03-02,Ann,14,100\n2026-03-02,Bo,5.50,101`,
      'Date,Name,Amount,Balance\n2026-03-02,Ann,14,200.25\n2026-03-02,Bo,5.50,205.75',
      'Date;Name;Amount;Reference\n2026-03-02;Ann;14;50',
    ])
      expect(read(csv)[0], csv).to.equal('2026-03-02 14 Ann');
    expect(read(`${HEADER}\n2026-03-02,Ann,14,50`, { decimal: 'point' })).to.deep.equal([
      '2026-03-02 14 Ann',
    ]);
  });

  it('is refused with no new header if only a later row has another separator', () => {
    const csv = `${HEADER}\n2026-03-02,Ann,5,fee\n2026-03-02,Bo,5,fee\n02.03.2026;Cy;14,00;fee`;
    expect(refusalOf(csv)).to.match(/^line 4: .*commas, but this row .*semicolons; correct the row$/);
  });

  it('is read if its rows only omit or add empty cells at the end, or if it is JSON Lines', () => {
    for (const csv of [
      `${HEADER}\n2026-03-02,Ann Lee,1200.5`,
      'Date,Name,IBAN,Amount,Reference\n2026-03-02,Ann Lee,DE02120300000000202051,1200.5',
      `${HEADER}\n2026-03-02,Ann Lee,1200.5,fee,`,
      `${HEADER},\n2026-03-02,Ann Lee,1200.5,fee`,
      `${HEADER}\n2026-03-02,Ann Lee,1200.5,"fee\n02.03.2026;Bo;5"`,
      '{"date":"2026-03-02","name":"Ann Lee","amount":1200.5}',
    ])
      expect(read(csv), csv).to.deep.equal([PAID]);
    expect(read(`${HEADER}\nNo transactions since 02.03.2026`)).to.deep.equal(['no amount']);
  });

  for (const [format, text] of Object.entries({
    CAMT: '<?xml version="1.0"?>\n<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.02">',
    MT940: '\r\n:20:STARTUMSE\r\n:25:10020030/1234567\r\n:61:2603020302CR12,00NTRFNONREF\r\n',
    OFX: 'OFXHEADER:100\nDATA:OFXSGML\n\n<OFX>',
    QIF: '!Type:Bank\nD03/02/2026\nT12.00\n^',
    HTML: '<html><table><tr><td>Date',
    JSON: '[{"date":"2026-03-02","name":"Ann","amount":10}]',
    'JSON file': '{"account":"DE02","transactions":[{"date":"2026-03-02","amount":10}]}',
    PDF: '%PDF-1.7\n%âãÏÓ',
  }))
    it(`is refused in ${format}, with the advice to export CSV`, () => {
      const marked = `\uFEFF${text}`;
      for (const bytes of [Buffer.from(text, 'latin1'), Buffer.from(marked), Buffer.from(marked, 'utf16le')])
        expect(() => decodeStatement(bytes, 'bank', expect.fail)).to.throw(
          new RegExp(`${format}.*export.*CSV`),
        );
    });

  it('needs no confirming for one IBAN column, unless it has another unknown column', () => {
    const doubtOf = (header: string, cells: string): string =>
      readStatement(`Date,Name,Amount,${header}\n2026-03-02,Ann,5,${cells}`, 'EUR', Infinity).layout.doubt;
    const iban = 'DE02 1203 0000 0000 2020 51';
    for (const header of ['IBAN', 'Kontonummer/IBAN']) expect(doubtOf(header, iban)).to.equal('');
    for (const [header, cells] of [
      ['IBAN,D/K', `${iban},D`],
      ['IBAN,Payer IBAN', `${iban},${iban}`],
      ['Payee IBAN', iban],
      ['IBAN', 'D'],
    ])
      expect(doubtOf(header, cells), header).to.contain('not read');
  });

  it('needs confirming unless every column with values is understood', () => {
    const doubtOf = (header: string, rest = ''): string =>
      readStatement(`${header}\n2026-03-02,Ann,5${rest}`, 'EUR', Infinity).layout.doubt;
    expect(doubtOf('Date,Name,Amount,Value date,Balance,Code,', ',2026-03-03,9,,')).to.equal('');
    for (const extra of ['Code', 'Payee', 'Paid', ''])
      expect(doubtOf(`Date,Name,Amount,${extra}`, ',50')).to.contain('not read');
    expect(doubtOf('Date,Name,Amount (cents)')).to.contain('unit');
    expect(doubtOf('Date,Payee,Amount')).to.contain('money that you paid');
  });

  it('matches a row with certainty only by an id, or by a payer equal to one name', () => {
    const ids = new LiveIds([]);
    const names = new Map(
      ['Zoë Müller', 'Ann Lee', 'Ann', 'May', '', 'Mr J Smith'].map((name, i) => [
        ids.peerOf(`a${i}`.repeat(32)),
        name,
      ]),
    );
    const matcher = new PayerMatcher({ ids, names });
    for (const [payer, text, expected] of [
      ['MUELLER, Zoe', 'fee for May', 'Zoë Müller'],
      ['', 'VIR SEPA MME MULLER ZOE', 'Zoë Müller?'],
      ['ANNA ZOE MULLER', 'ANNA ZOE MULLER', 'Zoë Müller?'],
      ['ZOE MULLER-SCHULZ', '', 'Zoë Müller?'],
      ['Town', 'grant for Ann Lee', 'Ann Lee?'],
      ['MRS J SMITH', '', 'Mr J Smith?'],
      ['Mrs Ann Lee', '', 'Ann Lee'],
      ['Ann Lee', 'A3A3A3A3', 'May'],
      ['Ann Lee', 'for Zoë Müller', 'Ann Lee/Zoë Müller?'],
      ['Ann', '', 'Ann/Ann Lee?'],
      ['Z. Muller', '', 'Zoë Müller?'],
      ['Joann Lee', '', '?'],
      ['', '', '?'],
    ]) {
      const match = matcher.match({ payer, text });
      expect(
        match.candidates.map((one) => names.get(one)).join('/') + (isCertain(match) ? '' : '?'),
      ).to.equal(expected);
    }
  });
});
