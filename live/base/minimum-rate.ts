/** The rate below which a transfer is ended, so that a stalled or trickling peer frees its buffers (R5.2-5). */

export const MIN_KBIT_PER_S = 32;
export const MIN_BYTES_PER_MS = MIN_KBIT_PER_S / 8;
/** The rate is measured in each window separately, so a fast start does not excuse a later trickle. */
export const RATE_WINDOW_MS = 120_000;
export const MIN_WINDOW_BYTES = MIN_BYTES_PER_MS * RATE_WINDOW_MS;
