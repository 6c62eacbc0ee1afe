/** `npm run kinds` lists the messages of each type, and the number for the next one. */
import { KINDS } from '../../core/node/protocol.ts';
import { kindOf, OPERATION_COUNT, TYPES } from '../../core/schema/message-types.ts';

for (const type of TYPES) {
  const entries = Array.from({ length: OPERATION_COUNT }, (_, operation) => KINDS[kindOf(type, operation)]);
  console.log(`${type}, next free: ${entries.indexOf(undefined)}`);
  for (const [operation, entry] of entries.entries())
    if (entry !== undefined) console.log(`  ${operation}\t${entry.name.split('/')[1]}\t${entry.direction}`);
}
