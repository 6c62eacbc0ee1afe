import { expect } from 'chai';
import ts from 'typescript';
import { readSource } from '../support/repository.ts';
import { listTrackedFiles } from '../tidy/tracked-files.ts';

/** The fast-check functions that generate cases. By default, their seed depends on the clock. */
const DRAWING = new Set(['assert', 'check', 'sample', 'statistics']);

/** Returns the fast-check calls in a source file whose last argument has no `seed`, or one that `TEST_SEED` cannot move. */
function unseededCalls(file: string, text: string): string[] {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && isDrawing(node.expression) && !hasSeed(node)) {
      const { line } = source.getLineAndCharacterOfPosition(node.getStart());
      found.push(`${file}:${line + 1}: ${node.expression.getText()} needs a seed`);
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}

function isDrawing(called: ts.Expression): boolean {
  return (
    ts.isPropertyAccessExpression(called) &&
    called.expression.getText() === 'fc' &&
    DRAWING.has(called.name.text)
  );
}

/** The other functions only pick examples, which may stay the same. */
const needsTestSeed = (call: ts.CallExpression): boolean => call.expression.getText() === 'fc.assert';

function hasSeed(call: ts.CallExpression): boolean {
  const options = call.arguments.at(-1);
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return false;
  const seed = options.properties.find(({ name }) => name?.getText() === 'seed');
  return seed !== undefined && (!needsTestSeed(call) || seed.getText().includes('testSeed('));
}

describe('property tests', () => {
  it('have an explicit seed, so that failures are reproducible', () => {
    const files = listTrackedFiles().filter((path) => /^test\/.*\.ts$/.test(path));
    expect(files.length).to.be.greaterThan(20);
    const found = files.flatMap((path) => unseededCalls(path, readSource(path)));
    expect(found, 'write seed: testSeed(N)').to.deep.equal([]);
  });

  it('are reported if they lack a seed', () => {
    const source = `
      fc.assert(fc.property(fc.integer(), (seed) => seed > 0));
      fc.check(property, { numRuns: 3 });
      fc.assert(property, { seed: 7, numRuns: 3 });
      fc.assert(property, { seed: testSeed(7) });
      fc.sample(numbers, { seed });
    `;
    expect(unseededCalls('x.ts', source)).to.deep.equal([
      'x.ts:2: fc.assert needs a seed',
      'x.ts:3: fc.check needs a seed',
      'x.ts:4: fc.assert needs a seed',
    ]);
  });
});
