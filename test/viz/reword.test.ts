import { expect } from 'chai';
import { readdirSync, readFileSync } from 'node:fs';
import ts from 'typescript';
import { WORDINGS } from '../../viz/words/core-wordings.ts';
import { describeViolation, patternOf, reword } from '../../viz/words/reword.ts';

/** Returns every text that a string or template in core/ can produce, with `7` for each value that is not a constant. */
function textsOfCore() {
  const texts: ts.Node[] = [];
  const constants = new Map<string, ts.Node>();
  const keyOf = (name: string, file: string) => (/^[A-Z_]+$/.test(name) ? name : `${file} ${name}`);
  for (const file of readdirSync('core', { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.ts')) continue;
    const visit = (node: ts.Node) => {
      if (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) texts.push(node);
      if (ts.isVariableDeclaration(node) && ts.isIdentifier(node.name) && node.initializer)
        constants.set(keyOf(node.name.text, file), node.initializer);
      ts.forEachChild(node, visit);
    };
    visit(ts.createSourceFile(file, readFileSync(`core/${file}`, 'utf8'), ts.ScriptTarget.Latest, true));
  }
  const expand = (node: ts.Node | undefined, depth = 0): string[] => {
    if (node === undefined || depth > 4) return ['7'];
    if (ts.isStringLiteralLike(node)) return [node.text];
    if (ts.isConditionalExpression(node))
      return [node.whenTrue, node.whenFalse].flatMap((one) => expand(one, depth));
    if (ts.isIdentifier(node))
      return expand(constants.get(keyOf(node.text, node.getSourceFile().fileName)), depth + 1);
    if (!ts.isTemplateExpression(node)) return ['7'];
    return node.templateSpans.reduce(
      (starts, { expression, literal }) =>
        starts.flatMap((start) => expand(expression, depth).map((value) => start + value + literal.text)),
      [node.head.text],
    );
  };
  return [...new Set(texts.flatMap((node) => expand(node)))];
}

describe('reword', () => {
  let texts: string[];
  before(function () {
    this.timeout(60_000);
    texts = textsOfCore();
  });

  it('has no entry whose text the core no longer produces', () => {
    const stale = Object.keys(WORDINGS).filter((key) => {
      const pattern = patternOf(key);
      return !texts.some((text) => text.search(pattern) >= 0);
    });
    expect(stale, 'update or remove these keys in viz/words/core-wordings.ts').to.deep.equal([]);
  });

  it('uses each entry for its own text, and never rewords the result again', () => {
    for (const [key, wording] of Object.entries(WORDINGS)) {
      const text = key.replaceAll('{}', '2');
      const expected = text.replace(patternOf(key), wording as string);
      expect(reword(text), key).to.equal(expected).and.not.equal(text);
      expect(expected, key).not.to.match(/\$\d|undefined|NaN/);
      expect(reword(expected), key).to.equal(expected);
    }
  });

  it('rewords each clause of a composed message', () => {
    expect(reword('CONSENT_REQUIRED: the second lock is shut: the owner has withdrawn it')).to.equal(
      'CONSENT_REQUIRED: the second consent check (authorisation) failed: the owner has withdrawn consent',
    );
    expect(reword('vouched for as a peer; 2 of 3 vouches for level 3')).to.equal(
      'vouched for as a peer; it has 2 of the 3 vouches needed for community',
    );
  });

  it('copies names as they are, even if they look like a text of the core or a replacement pattern', () => {
    for (const name of ['is not there', 'a/$&$1$`<b>', 'did:key:z6Mk'])
      expect(reword(`nobody in reach offers ${name} now`)).to.equal(
        `no reachable node can serve ${name} now`,
      );
    const other = 'the file is not there, and it is known to be lost';
    expect(reword(other)).to.equal(other);
  });

  it('rewords the notes and violations of runs that a release recorded', () => {
    expect(reword('version 1 of its policy: in eu, its durable copies in eu/fr, sealed')).to.equal(
      'version 1 of its policy: in eu, durable replicas in eu/fr, encrypted',
    );
    for (const how of ['came with REQUEST/run', 'but a REQUEST/run message carried its content'])
      expect(describeViolation(`request r1: allowed in eu, ${how} to us/compute-1 in us`)).to.equal(
        'request r1 had to be computed in eu, but was given to us/compute-1 in us',
      );
  });
});
