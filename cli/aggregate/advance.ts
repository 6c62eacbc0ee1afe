import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AggregateSimulation } from '../../sim/aggregate/simulation.ts';
import { Interrupt } from '../terminal/interrupt.ts';
import { clearProgressLine, formatBar, showProgressLine } from '../terminal/progress-line.ts';

/** Simulates until `months` are complete, showing progress on a terminal. Returns false if Ctrl-C stopped it. */
export async function advance(
  simulation: AggregateSimulation,
  months: number,
  withProgress: boolean,
): Promise<boolean> {
  const interrupt = new Interrupt();
  try {
    while (!simulation.isDone && simulation.month < months && !interrupt.isAsked) {
      if (withProgress)
        showProgressLine(
          `${formatBar(simulation.month / months)} month ${simulation.month + 1} of ${months}`,
        );
      simulation.step();
      await nextTurn();
    }
    return !interrupt.isAsked;
  } finally {
    if (withProgress) clearProgressLine();
    interrupt.end();
  }
}
