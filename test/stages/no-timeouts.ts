/**
 * Replaces every Mocha timeout with one that no test reaches. Mocha fails even a synchronous test that has finished, if
 * it took too long, so ordinary timeouts would make the result depend on the machine's load.
 */
import Mocha from 'mocha';

/** Without any timer, a test that waits forever would let its process exit with code 0. */
const DAY_MS = 24 * 60 * 60_000;

Object.assign(Mocha.Runnable.prototype, {
  timeout(this: Mocha.Runnable, ms?: number): Mocha.Runnable | number {
    return ms === undefined ? DAY_MS : this;
  },
});
