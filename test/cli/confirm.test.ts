import { expect } from 'chai';
import type { Confirmation } from '../../cli/terminal/confirm.ts';
import { runOnTerminal } from '../support/terminal.ts';

const MODULE = new URL('../../dist/cli/terminal/confirm.js', import.meta.url);
const CTRL_C = '\x03';
const CTRL_D = '\x04';

/** Prints the result of each confirmation. */
function run(confirmations: Confirmation[], answers: string[], redirection = '') {
  const program = `import { confirm } from "${MODULE}"; for (const one of ${JSON.stringify(confirmations)}) console.log("=" + await confirm(one));`;
  return runOnTerminal(['--input-type=module', '-e', program], answers, { redirection });
}

describe('a confirmation', function () {
  this.timeout(30_000);

  it('accepts only y and yes, and declines after the input has ended', async () => {
    const answers = ['y\n', ' YES \n', '\n', 'yesterday\n', CTRL_D];
    const { screen } = await run([{}, { needsYes: true }, {}, {}, {}, {}], answers);
    expect(screen.match(/=\w+/g)!.join('')).to.equal('=true=true=false=false=false=false');
  });

  it('ends the command on Ctrl-C', async () => {
    expect(await run([{}], [CTRL_C])).to.deep.equal({ status: 130, screen: 'Continue? [y/N] ^C' });
  });

  it('prints an escaped description and no question with --yes', async () => {
    const { screen } = await run([{ description: ['Uma\x1b[2J'], yes: true, needsYes: true }], []);
    expect(screen).to.equal('Uma\\u001b[2J\n=true\n');
  });

  for (const redirection of ['</dev/null', '| cat'])
    it(`proceeds without asking under ${redirection}, unless it needs --yes`, async () => {
      expect((await run([{}, { needsYes: true }], [], redirection)).screen).to.equal('=true\n=false\n');
    });

  it('stays visible if standard error is redirected', async () => {
    const { screen } = await run([{ description: ['Uma'] }], ['y\n'], '2>/dev/null');
    expect(screen).to.equal('Uma\nContinue? [y/N] y\n=true\n');
  });
});
