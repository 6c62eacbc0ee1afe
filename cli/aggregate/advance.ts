import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AggregateSimulation } from '../../sim/aggregate/simulation.ts';
import { Interrupt } from '../terminal/interrupt.ts';

const BAR = 30;

/** Simulates until `months` are complete, showing progress on a terminal. Returns false if Ctrl-C stopped it. */
export async function advance(
  simulation: AggregateSimulation,
  months: number,
  withProgress: boolean,
): Promise<boolean> {
  const interrupt = new Interrupt();
  const showsProgress = withProgress && process.stderr.isTTY;
  try {
    while (!simulation.isDone && simulation.month < months && !interrupt.isAsked) {
      const filled = Math.round((BAR * simulation.month) / months);
      if (showsProgress)
        process.stderr.write(
          `\r${'█'.repeat(filled)}${'░'.repeat(BAR - filled)} month ${simulation.month + 1} of ${months}\x1b[K`,
        );
      simulation.step();
      await nextTurn();
    }
    return !interrupt.isAsked;
  } finally {
    if (showsProgress) process.stderr.write('\r\x1b[K');
    interrupt.end();
  }
}
