import { expect } from 'chai';
import { decodeCsv, findColumn, readCsv, requireColumn, unitOf } from '../../../formats/csv/csv.ts';
import { numberColumn } from '../../../formats/csv/csv-numbers.ts';

const decoded = (content: string | Uint8Array) => decodeCsv(content, 'a.csv', (note) => expect.fail(note));
const cellsOf = (text: string | Uint8Array) => readCsv(decoded(text)).rows.map(({ cells }) => cells);
const numbers = (text: string, options = {}) => numberColumn(readCsv(text), 1, options);

describe('the CSV reader', () => {
  const same = {
    'a byte-order mark and CRLF': new TextEncoder().encode('\uFEFFa,b\r\nx,1\r\ny,2'),
    'UTF-16 with tabs': Buffer.from('\uFEFFa\tb\r\nx\t1\r\ny\t2\r\n', 'utf16le'),
    'a sep= line': 'sep=;\na;b\nx;1\ny;2\n',
    'titles, blank rows and trailing separators': 'Report, May;;\n;;\na;b;\nx;1;\n;;\ny;2;\n\n\n',
    'comments and spaces': '# by "us", "them" too\na, b\nx, "1"\n# note\n y , 2\n',
    'a total and a footnote': 'a,b\nx,1\ny,2\nTotal,3\n\nSource: us\n',
    'a repeated header': 'a,b\nx,1\na,b\ny,2\n',
  };
  for (const [name, input] of Object.entries(same))
    it(`reads ${name}`, () => {
      expect(readCsv(decoded(input)).columns).to.deep.equal(['a', 'b']);
      expect(cellsOf(input).flat()).to.deep.equal(['x', '1', 'y', '2']);
    });

  it('counts lines across comments, blank lines and cells with line breaks', () => {
    for (const cell of ['"x\ny"', 'x\n']) {
      const { rows, headerLine } = readCsv(`sep=,\n# c\n\na,b\n1,${cell}\n# c\n# c\n2,z\n`);
      expect([headerLine, ...rows.map(({ line }) => line)]).to.deep.equal([4, 5, 9]);
    }
  });

  it('finds a header below metadata by its names, and matches names loosely', () => {
    const table = readCsv('Author,me\nTime,Context Tokens\n(ms),\n1,2\n', { headerNames: ['time'] });
    expect([findColumn(table, ['time']), findColumn(table, ['x', 'context_tokens'])]).to.deep.equal([0, 1]);
    expect(unitOf(table.columns[0])).to.equal('ms');
    expect(() => requireColumn(table, ['user'])).to.throw('line 2: there is no column "user" among');
  });

  it('does not split at decimal commas or at semicolons inside cells', () => {
    expect(cellsOf('t\n1,5\n2,5\n')).to.deep.equal([['1,5'], ['2,5']]);
    expect(cellsOf('a,b\n1,x;y\n2,y;z\n')[0]).to.deep.equal(['1', 'x;y']);
  });

  it('names the line and the cause of a malformed file', () => {
    expect(() => readCsv('a,b\n1,2\n1,2,3\n4,5\n')).to.throw('line 3: this row has 3 cells');
    expect(() => readCsv('a,b\n1,2\n"1,2\n3,4\n')).to.throw('line 3: a quoted cell is not closed');
    expect(() => readCsv('a,b\n')).to.throw('line 1: there are no rows');
    expect(() => decoded(Buffer.from('a,b\n\x81,1\n', 'latin1'))).to.throw(/line 2.*save it as UTF-8/);
    expect(() => readCsv('a\n1\n2\n3\n', { maxRows: 2 })).to.throw('more than 2 rows');
  });

  it('infers the decimal mark from the column, then from the file', () => {
    expect(numbers('a;b\nx;1.234\ny;2,5\n')).to.deep.equal([1234, 2.5]);
    expect(numbers('a;b\nx;1.234\ny;2.5\n')).to.deep.equal([1.234, 2.5]);
    expect(numbers('a;b\n0,5;1,234\n')).to.deep.equal([1.234]);
    expect(numbers('a,b\nx,1.234\n')).to.deep.equal([1.234]);
    expect(numbers('a,b\nx,"1,234"\ny,7\n', { whole: true })).to.deep.equal([1234, 7]);
    expect(numbers('a;b\nx;1 234,5\ny;−1,250E-1\n')).to.deep.equal([1234.5, -0.125]);
  });

  it('refuses to guess', () => {
    expect(() => numbers('a;b\nx;7\ny;1.234\n')).to.throw(/line 3: .* could mean 1234 or 1.234/);
    expect(() => numbers('a;b\nx;1.000\n', { whole: true })).to.throw('could mean 1000 or 1');
    expect(() => numbers('a;b\nx;1,5\ny;2.5\n')).to.throw(/line 3: .*decimal mark/);
    expect(numbers('a;b\nx;1.234\n', { decimal: ',' })).to.deep.equal([1234]);
  });

  it('accepts units and missing values only on request', () => {
    const text = 'a,b\nx,2 s\ny,NA\n';
    expect(numbers(text, { units: { s: 1000 }, optional: true })).to.deep.equal([2000, NaN]);
    expect(() => numbers(text)).to.throw('line 2: "2 s" in column "b" is not a number');
  });
});
