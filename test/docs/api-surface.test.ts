import { expect } from 'chai';
import { listReachable, type Reachable } from './api-surface.ts';

/** The declarations of the core that describe messages and signed documents. The others hold or change a node's state. */
const PUBLIC_CORE = [
  /^core\/(kernel|schema|wording)\//,
  /\/documents\b/,
  /\/(version|tariffs|key-status)\.ts$/,
];

describe('the declarations that are reachable from the exports', () => {
  let reachable: Reachable[];
  before(() => (reachable = listReachable()));

  it('include those that members and parameters refer to', () => {
    const names = reachable.map(({ path }) => path.at(-1));
    expect(names).to.include.members(['Envelope', 'Machine', 'ResolvedNode']);
  });

  it('include nothing of a node’s state', () => {
    const leaks = reachable.filter(
      ({ file }) => file.startsWith('core/') && !PUBLIC_CORE.some((pattern) => pattern.test(file)),
    );
    expect(leaks.map(({ file, path }) => `${path.join(' > ')} in ${file}`)).to.deep.equal([]);
  });
});
