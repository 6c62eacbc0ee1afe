/** Tunes V8 for simulation. Import this first. The flags also apply to worker threads started later. */
import { setFlagsFromString } from 'node:v8';

// Objects allocated during discovery are long-lived, so V8 would pretenure all later messages into the old generation.
// With 4,000 nodes, that takes 600 MB instead of 420 MB, and 10 % more time.
setFlagsFromString('--no-allocation-site-pretenuring');

// A run has thousands of warm functions and no hot one. Each new kind of fault deoptimises some of them, along with
// everything inlined into them. These flags therefore inline only small functions, and always inline the smallest.
setFlagsFromString('--max-inlined-bytecode-size=120');
setFlagsFromString('--max-inlined-bytecode-size-cumulative=200');
setFlagsFromString('--max-inlined-bytecode-size-small=100');
