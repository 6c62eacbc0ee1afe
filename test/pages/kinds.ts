/** `npm run kinds` lists which operations of each type messages have, and which are free. */
import { TYPES } from '../../core/schema/kinds.ts';
import { freeOf, KINDS } from '../../core/node/protocol.ts';

TYPES.forEach((type, number) => {
  // Devices are no matter of features.
  if (type === 'DEVICE') return;
  console.log(`${type}, free: ${freeOf(KINDS, number).join(', ')}`);
  for (const entry of KINDS.slice(number * 32, number * 32 + 32))
    if (entry !== undefined)
      console.log(`  ${entry.kind % 32}\t${entry.name.split('/')[1]}\t${entry.direction}`);
});
