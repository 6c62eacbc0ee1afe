/** Implements `watershed trace` for a run folder. */
import type { EnvelopeLine } from '../../sim/record/tracer.ts';
import { findCausalChain, findSent, type Traced } from './causal-chain.ts';
import { openFolder } from './run-folder.ts';

export type { Traced };

/** @throws ViewError if the run has no trace, or ended before the event */
export async function traceBack(run: string, event: number): Promise<Traced[]> {
  const files = await openFolder(run);
  try {
    return await findCausalChain(files, event);
  } finally {
    await files.close();
  }
}

export async function traceForward(run: string, event: number): Promise<EnvelopeLine[]> {
  const files = await openFolder(run);
  try {
    return await findSent(files, event);
  } finally {
    await files.close();
  }
}
