/** Tunes V8 for simulation. Import this first. The flags also apply to worker threads started later. */
import { setFlagsFromString } from 'node:v8';

// Otherwise V8 allocates messages in the old generation. With 4,000 nodes, that costs 180 MB and 10 % more time.
setFlagsFromString('--no-allocation-site-pretenuring');

// Grow the young generation to its full size in one step, which saves collections during start-up.
setFlagsFromString('--semi-space-growth-factor=16');

// Inline only small functions. Each new kind of fault deoptimises functions, along with all code inlined in them.
// Do not lower --max-inlined-bytecode-size here: V8 aborts if it changes while a function is being optimised.
setFlagsFromString('--max-inlined-bytecode-size-cumulative=200');
setFlagsFromString('--max-inlined-bytecode-size-small=100');
