/** `npm run kinds` lists the used and free operation numbers of each message type. */
import { TYPES } from '../../core/schema/kinds.ts';
import { freeOperationsOf, KINDS } from '../../core/node/protocol.ts';

TYPES.forEach((type, number) => {
  // Features cannot add device messages.
  if (type === 'DEVICE') return;
  console.log(`${type}, free: ${freeOperationsOf(KINDS, number).join(', ')}`);
  for (const entry of KINDS.slice(number * 32, number * 32 + 32))
    if (entry !== undefined)
      console.log(`  ${entry.kind % 32}\t${entry.name.split('/')[1]}\t${entry.direction}`);
});
