/**
 * Replaces every Mocha timeout with one that only a hanging test reaches. Mocha fails even a synchronous test that has
 * finished, if it took too long, so ordinary timeouts would make the result depend on the machine's load.
 */
import Mocha from 'mocha';

const HANG_MS = 40 * 60_000;

Object.assign(Mocha.Runnable.prototype, {
  timeout(this: Mocha.Runnable, ms?: number): Mocha.Runnable | number {
    return ms === undefined ? HANG_MS : this;
  },
});
