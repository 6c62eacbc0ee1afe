import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { ROOT } from '../../support/repository.ts';

/** Runs `steps` in a process that has handled one SIGINT, and returns its output and the signal that ended it. */
function runInterrupted(steps: string) {
  const program = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { Interrupt } from './cli/terminal/interrupt.ts';
    const interrupt = new Interrupt();
    const press = () => process.kill(process.pid, 'SIGINT');
    press();
    while (!interrupt.isAsked) await sleep(1);
    ${steps};
    for (let i = 0; i < 3; i++) await sleep(10);
    console.log('saved');
    interrupt.end();`;
  const words = ['--import', 'tsx/esm', '--input-type=module', '-e', program];
  const { stdout, signal } = spawnSync(process.execPath, words, { cwd: ROOT, encoding: 'utf8' });
  return [stdout, signal];
}

describe('Ctrl-C', () => {
  it('counts once if its duplicate is handled only after a long computation', () => {
    const block = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1200)';
    expect(runInterrupted(`press(); ${block}`)).to.deep.equal(['saved\n', 'SIGINT']);
  });

  it('ends the process at once if it is pressed again later', () => {
    expect(runInterrupted('await sleep(1200); await sleep(50); press()')).to.deep.equal(['', 'SIGINT']);
  });
});
