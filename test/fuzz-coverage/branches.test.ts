import { Session } from 'node:inspector/promises';
import { runInThisContext } from 'node:vm';
import { expect } from 'chai';
import { coverBranches } from './branches.ts';

const SOURCE = `type Erased = number;
function classify(n: Erased, name?: string): string {
  if (n < 0) return 'negative';
  if (n >= 0) n++;
  switch (n) {
    case 1:
      return name ?? 'none';
    default:
      return n > 5 ? 'many' : 'few';
  }
}
function unused(flag: boolean): boolean {
  return flag && !flag;
}`;
const COMPILED = SOURCE.replace(/^type.*\n|\??: (Erased|string|boolean)/g, '');

async function untakenAfter(calls: string) {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  const compiled = `{${COMPILED}\n${calls}}`;
  runInThisContext(compiled, { filename: calls });
  const { result } = await session.post('Profiler.takePreciseCoverage');
  session.disconnect();
  const { functions } = result.find(({ url }) => url === calls)!;
  return coverBranches(SOURCE, compiled, functions)
    .filter(({ isTaken }) => !isTaken)
    .map(({ line, kind }) => `${line} ${kind}`);
}

describe('branch coverage', () => {
  it('reports source lines, a missing else, and each branch of a function that never ran', async () => {
    expect(await untakenAfter("classify(0, 'a'); classify(9);")).to.deep.equal([
      '3 then',
      '4 else',
      '7 operand',
      '9 else',
      '12 function',
      '13 operand',
    ]);
  });

  it('reports only the branches that no call takes', async () => {
    const calls = 'classify(-1); classify(NaN); classify(0); classify(9); unused(true);';
    expect(await untakenAfter(calls)).to.deep.equal([]);
  });

  it('refuses a compiled file that is out of date', () => {
    expect(() => coverBranches(SOURCE, '', [])).to.throw('npm run build');
  });
});
