/** Implements `watershed trace` for a run folder. */
import { findCausalChain, type Traced } from './causal-chain.ts';
import { openFolder } from './run-folder.ts';

export type { Traced };

/** @throws ViewError if the run has no trace, or the event handled no envelope */
export async function traceBack(run: string, event: number): Promise<Traced[]> {
  const files = await openFolder(run);
  try {
    return await findCausalChain(files, event);
  } finally {
    await files.close();
  }
}
