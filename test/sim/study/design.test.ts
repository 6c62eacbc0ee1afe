import { expect } from 'chai';
import { parseAmount } from '../../../formats/amounts.ts';
import { readDesign } from '../../../sim/study/design.ts';

const valuesOf = (text: string) => readDesign(text).map(({ settings }) => settings.map(({ value }) => value));

describe('a design file', () => {
  it('keeps the order, the repeats and the lines of its rows, and ignores the index of pandas', () => {
    const rows = readDesign(',users[0].people,a.b[1]\n0,3.0,x\n\n1,2,"{ a: 1, b: 2 }"\n2,3.000000e+00,x\n');
    expect(rows.map(({ line }) => line)).to.deep.equal([2, 4, 5]);
    expect(rows[0]!.settings.map(({ path }) => path)).to.deep.equal(['users[0].people', 'a.b[1]']);
    expect(rows.map(({ settings }) => settings.map(({ value }) => value))).to.deep.equal([
      [3, 'x'],
      [2, { a: 1, b: 2 }],
      [3, 'x'],
    ]);
  });

  it('has long floats rounded to the precision of their unit', () => {
    const header = 'a (%),b (s),c [min],d (EUR),e (/min),f (GiB),g';
    expect(valuesOf(`${header}\n${Array(7).fill('3.333333333333333570e+01').join()}\n`)).to.deep.equal([
      [
        '33.3333%',
        '33.333333s',
        '33.3333333min',
        '33.333333EUR',
        '33.333333333/min',
        '33.333333333GiB',
        100 / 3,
      ],
    ]);
  });

  it('never turns an amount into one that could have a thousands separator', () => {
    const amounts = valuesOf('a (EUR),b\n1.2340000001,0\n100,0\n0.002,0\n').map(
      ([text]) => parseAmount(text as string).micros,
    );
    expect(amounts).to.deep.equal([1_234_000, 100_000_000, 2_000]);
  });

  it('may have decimal commas, and units in its cells', () => {
    expect(valuesOf('a;b (s);c\n12,5 %;1,25;3,5 €\n7%;2min;never\n')).to.deep.equal([
      ['12.5%', '1.25s', '3.5EUR'],
      ['7%', '2min', 'never'],
    ]);
  });

  for (const [text, message] of [
    ['0.5,0.25\n0.1,0.2\n', 'line 1: the header is missing'],
    ['a,b\n1,2\n3,\n', 'line 3: column "b" has no value'],
    ['a,b\n1,NaN\n', 'line 2: column "b" has no value'],
    ['a,b\n1,#DIV/0!\n', 'line 2: column "b" has no value; fill in'],
    ['a,a\n1,2\n', 'line 1: two columns are named "a"'],
    ['a,seed\n1,2\n', 'use --seeds'],
    ['a (furlongs),b\n1,2\n', '"furlongs" in column "a" is not a unit'],
    ['a,b\n1,"{ x"\n', 'line 2: "{ x" in column "b" is not a single value'],
  ] as const)
    it(`is refused with: ${message}`, () => expect(() => readDesign(text)).to.throw(message));
});
