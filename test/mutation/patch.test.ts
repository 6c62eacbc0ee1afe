import { expect } from 'chai';
import { addExecutionMark } from './execution-mark.ts';
import { applyMutation, parseMutation, PatchError, type Mutation } from './patch.ts';
import { titlesIn } from './titles.ts';

const mutationOf = (...lines: string[]): Mutation => parseMutation(['--- core/a.ts', ...lines], 1);

/** Returns the mutated source, with the execution mark abbreviated to `MARK`. */
function marked(source: string, ...lines: string[]): string {
  return addExecutionMark(applyMutation(source, mutationOf(...lines))).replace(
    /\(\(globalThis.*?true\)\)/,
    'MARK',
  );
}

describe('a mutation', () => {
  const source = 'const a = 1;\nconst b = 2;\nconst c = 1;\nconst b = 2;\n';

  it('applies where its lines match', () => {
    const { source: changed } = applyMutation(
      source,
      mutationOf(' const c = 1;', '-const b = 2;', '+const b = 3;'),
    );
    expect(changed).to.equal('const a = 1;\nconst b = 2;\nconst c = 1;\nconst b = 3;\n');
    expect(applyMutation(source, mutationOf('-const c = 1;')).source).to.equal(
      source.replace('const c = 1;\n', ''),
    );
  });

  it('is rejected unless it matches exactly once', () => {
    expect(() => applyMutation(source, mutationOf('-const d = 1;'))).to.throw(
      PatchError,
      'does not contain these lines',
    );
    expect(() => applyMutation(source, mutationOf('-const b = 2;'))).to.throw(PatchError, 'in 2 places');
  });

  it('is rejected if it causes a syntax error', () => {
    expect(() => marked('f(1);\n', '-f(1);', '+f((1);')).to.throw(PatchError, 'not valid TypeScript');
  });

  const places: [string, string, string[], string][] = [
    ['a statement', 'f();\ng();\n', ['-g();', '+h();'], 'f();\n;MARK;h();\n'],
    [
      'the innermost statement of a function',
      'function f() {\n  if (a) return 1;\n  return (\n    2\n  );\n}\n',
      ['-    2', '+    3'],
      'function f() {\n  if (a) return 1;\n  ;MARK;return (\n    3\n  );\n}\n',
    ],
    [
      'a deletion at the end of a block',
      'function f() {\n  g();\n  h();\n}\n',
      ['   g();', '-  h();'],
      'function f() {\n  g();;MARK;\n}\n',
    ],
    [
      'the body of an arrow function',
      'const f = xs.map(\n  (x) =>\n    x + 1,\n);\n',
      ['-    x + 1,', '+    x + 2,'],
      'const f = xs.map(\n  (x) =>\n    (MARK, x + 2),\n);\n',
    ],
    [
      'a case of a switch',
      'switch (a) {\n  case 1:\n    f();\n    break;\n  case 2:\n    g();\n}\n',
      ['-    f();', '+    h();'],
      'switch (a) {\n  case 1:\n    ;MARK;h();\n    break;\n  case 2:\n    g();\n}\n',
    ],
  ];
  for (const [what, before, lines, after] of places) {
    it(`gets an execution mark at ${what}`, () => {
      expect(marked(before, ...lines)).to.equal(after);
    });
  }
});

describe('test titles', () => {
  it('are found in calls of it, describe and itProperty, with … for computed parts', () => {
    const source = [
      "describe('a', () => {",
      "  it('b', () => expect('no').to.equal(`no`));",
      '  it(`c ${d} e ${f}`, g);',
      '  itProperty("h", i, j);',
      "  for (const k of l) it(k, m), other('no');",
      '});',
    ];
    expect(titlesIn(source.join('\n'))).to.deep.equal(['a', 'b', 'c … e …', 'h']);
  });
});
