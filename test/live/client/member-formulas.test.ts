import { expect } from 'chai';
import MarkdownIt from 'markdown-it';
import { maskFormulas, unmaskFormulas } from '../../../live/member/formulas.ts';

const parser = new MarkdownIt();
const render = (text: string): string => unmaskFormulas(parser.render(maskFormulas(text)));

describe("formulas in the member page's Markdown", () => {
  for (const formula of [
    '2*3*4',
    '(a+b)*(c-d)*-2 and 2*π*r',
    'x**2 + y**2 = a**b',
    '(x^*, y^*)',
    String.raw`\hat{x}_i + y_{j}`,
    String.raw`\(a *b* \{c\}\) and \[5\,\%\]`,
    String.raw`$\|x\|_1 + \|y\|_{2}$ and $ \{1\} $ and $$\#A$$`,
    '$$\na\n- b \\\\\n> c\n=\n1. d\n$$',
    '\\begin{align*}\na &= 1 \\\\\n+ b\n\\end{align*}',
  ])
    it(`keep ${JSON.stringify(formula)} unchanged`, () => {
      expect(parser.render(formula)).not.to.equal(`<p>${formula}</p>\n`);
      expect(render(formula)).to.equal(`<p>${formula}</p>\n`);
    });

  it('stay whole in tables, quotations and bold text', () => {
    expect(render('| $P(A|B)$ | b |\n|-|-|')).to.contain('<th>$P(A|B)$</th>');
    expect(render('> \\[\n> - a\n> \\]')).to.contain('<p>\\[\n- a\n\\]</p>');
    expect(render('**2*3*4** **x**2**')).to.contain('<strong>2*3*4</strong> <strong>x**2</strong>');
  });

  it('leave emphasis, prices and code as they were', () => {
    for (const text of [
      '*one*, **two**, ***three***, _four_, **H**ypertext, 这是**重点**内容',
      '**$5** or **$6**',
      '**5$** or **6$**, *$HOME* and *$PATH*',
      '| a | b |\n|-|-|\n| $$ | $$$ |\n| $5 | $$ |',
      '- **Cafe** $$\n- **Bar** $$',
      '`\\(` *and* `\\)`\n```\necho $a*b$ 2*3\n```',
    ])
      expect(render(text)).to.equal(parser.render(text));
  });
});
