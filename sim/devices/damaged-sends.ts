import { Envelope, createEnvelope } from '../../core/kernel/envelope.ts';
import { DISK } from '../../core/kernel/peers.ts';
import { POD_CHUNK, POD_COPY, POD_FOUND, VERIFIED } from '../../core/schema/kinds.ts';
import { measureEnvelope } from '../base/body-sizes.ts';
import { refsIn } from '../base/contents.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Drops a host's message if its disk cannot supply the chunks, and reports them to the host. Returns true if it did. */
export function dropIfDamaged(world: World, machine: Machine, envelope: Envelope, atUs: number): boolean {
  const { kind, from, to, attempt, body } = envelope;
  // A gateway replies from memory, to a user or to a job on its own machine.
  const isRelayed = to >= world.machines.length || (from === to && attempt === 0);
  if (kind !== POD_CHUNK && kind !== POD_COPY && (kind !== POD_FOUND || isRelayed)) return false;
  const chunk = refsIn(kind, body).find(({ hash }) => machine.disk.isDamaged(hash));
  if (chunk === undefined) return false;
  world.noteSent(envelope);
  world.countDrop(envelope, 'damaged');
  const header = { from: DISK, to: from, origin: from };
  const report = createEnvelope(header, VERIFIED, { pod: '', hash: chunk.hash, isIntact: false });
  report.sizeBytes = measureEnvelope(report);
  world.transport.accept(report, atUs, from, world.nextCount(from));
  return true;
}
