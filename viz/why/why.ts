/** Implements `watershed why` for a run folder. */
import { openRun } from '../data/run-folder.ts';
import { explainIn, type Question, type Reasons } from './explain.ts';

export { SUBJECTS, type Reasons, type Subject } from './explain.ts';

/** @throws ViewError if the run lacks the necessary records */
export async function explain({ run, ...question }: Question & { readonly run: string }): Promise<Reasons> {
  const view = await openRun(run);
  try {
    return await explainIn(view, question);
  } finally {
    await view.close();
  }
}
