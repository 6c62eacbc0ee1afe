/** Tells V8 what suits a simulation. Imported before anything of it runs; threads that are begun later go by it, too. */
import { setFlagsFromString } from 'node:v8';

// What nodes allocate while they find one another survives, so V8 would allocate all later messages in the old generation, where they stay until
// that is collected: with four thousand nodes this takes 600 MB instead of 420, and a tenth more time.
setFlagsFromString('--no-allocation-site-pretenuring');

// Thousands of functions are warm and none is hot, and each new kind of fault has some of them compiled again, with all that was inlined in them.
// So only small functions are inlined, and the smallest wherever they are called.
setFlagsFromString('--max-inlined-bytecode-size=120');
setFlagsFromString('--max-inlined-bytecode-size-cumulative=200');
setFlagsFromString('--max-inlined-bytecode-size-small=100');
