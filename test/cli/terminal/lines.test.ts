import { expect } from 'chai';
import { wrapLongLines, wrap } from '../../../cli/terminal/lines.ts';

describe('line wrapping', () => {
  it('breaks at spaces, and does not split an overlong word', () => {
    expect(wrap(' one two\n three seventeen ', 7)).to.deep.equal(['one two', 'three', 'seventeen']);
  });

  it('keeps the two spaces after a column', () => {
    const lines = wrapLongLines(`  0:22.6  ${'It runs. '.repeat(10)}`);
    expect(lines.map((line) => line.slice(0, 12))).to.deep.equal(['  0:22.6  It', '    runs. It']);
  });
});
