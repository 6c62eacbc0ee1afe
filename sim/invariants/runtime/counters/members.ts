import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { LEFT } from '../../support/node-conditions.ts';
import type { Findings } from './findings.ts';

/** The bit for index nodes in a member's type mask. */
const INDEX = 1 << 3;

export function checkMembers(findings: Findings, world: World, { node, spec }: Machine): void {
  findings.count();
  const { table, departed, suspicions, indexNodes } = node.membership!;
  const counts = [0, 0, 0, 0];
  let indexes = 0;
  let firstEndWallUs = Infinity;
  for (let row = 0; row < table.count; row++) {
    counts[table.stateAt(row)]++;
    firstEndWallUs = Math.min(firstEndWallUs, table.certificateAt(row)?.untilWallUs ?? -1);
    // A leaving node remains an index node until it has gone.
    if ((row > 0 && !table.isLiveAt(row)) || (table.typesAt(row) & INDEX) === 0) continue;
    indexes++;
    if (!indexNodes.includes(table.peerAt(row)))
      findings.violate(world, `${spec.name} omits a live member from its list of index nodes`);
  }
  if (firstEndWallUs !== table.nextExpiryWallUs)
    findings.violate(world, `${spec.name} has the wrong time for the next admission expiry`);
  const [alive, suspect, dead, left] = counts;
  const isLeft = table.stateAt(0) === LEFT;
  for (let row = 0; row < table.count; row++) {
    const subject = table.certificateAt(row)?.subject ?? table.peerAt(row);
    if (subject === table.peerAt(row) && table.find(subject) === row) continue;
    findings.violate(world, `${spec.name} confuses the admissions or table rows of two members`);
    return;
  }
  const areTrue =
    table.liveCount === alive + suspect &&
    suspicions.length === suspect &&
    departed.length === dead + left - (isLeft ? 1 : 0) &&
    indexNodes.length === indexes;
  if (!areTrue)
    findings.violate(
      world,
      `${spec.name} has ${alive} live, ${suspect} suspect and ${dead + left} departed members, but its counters differ`,
    );
}
