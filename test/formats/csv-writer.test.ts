import { expect } from 'chai';
import fc from 'fast-check';
import Papa from 'papaparse';
import { csvOf } from '../../formats/csv-writer.ts';
import { testSeed } from '../support/seeds.ts';

describe('the CSV writer', () => {
  it('gives Excel decimal commas in numbers, but not in text', () => {
    expect(csvOf([[-2.5, '2026.10', 'a;b', '=1', null]], true)).to.equal(`-2,5;2026.10;"a;b";'=1;\n`);
  });

  it('writes text that another parser reads back, in both dialects', () => {
    const cell = fc.string({ unit: fc.constantFrom('é', '1', '.', ',', ';', '"', '\n', ' ') });
    const table = fc.array(fc.tuple(cell, cell), { minLength: 1 });
    const property = fc.property(table, fc.boolean(), (rows, isExcel) => {
      const text = csvOf(rows, isExcel).slice(0, -1);
      expect(Papa.parse(text, { delimiter: isExcel ? ';' : ',', newline: '\n' }).data).to.deep.equal(rows);
    });
    fc.assert(property, { seed: testSeed(1) });
  });
});
