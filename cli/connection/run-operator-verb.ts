import { KeyError } from '../../live/base/identity.ts';
import { JsonError } from '../../live/base/json-shape.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { printError, escapeControls } from '../terminal/lines.ts';
import { describeFileFault } from '../terminal/files.ts';
import { UsageError, USAGE } from '../terminal/usage.ts';

const REFUSED = 1;

/** Implements an operator command. It takes the command's arguments and options, and returns the exit code. */
export type OperatorVerb = (...words: never[]) => Promise<number>;

/** Runs a command, and turns expected errors into a message and an exit code. */
export async function runOperatorVerb(verb: OperatorVerb, ...words: readonly unknown[]): Promise<number> {
  try {
    return await verb(...(words as never[]));
  } catch (error) {
    const isMisuse = [UsageError, KeyError, JsonError, RangeError].some((kind) => error instanceof kind);
    const told =
      isMisuse || error instanceof CallFailed ? (error as Error).message : describeFileFault(error);
    if (told === null) throw error;
    // A RangeError can quote the core's validation of a charter.
    printError(escapeControls(told));
    return error instanceof CallFailed ? REFUSED : USAGE;
  }
}
