import { expect } from 'chai';
import { fit, wrap } from '../../cli/terminal/lines.ts';

describe('lines for a narrow window', () => {
  it('are broken at spaces, and a word that is too long stays whole', () => {
    expect(wrap(' one two\n three seventeen ', 7)).to.deep.equal(['one two', 'three', 'seventeen']);
  });

  it('keep the two spaces after a column, as lines that fit do', () => {
    const lines = fit(`  0:22.6  ${'It runs. '.repeat(10)}`);
    expect(lines.map((line) => line.slice(0, 12))).to.deep.equal(['  0:22.6  It', '    runs. It']);
  });
});
