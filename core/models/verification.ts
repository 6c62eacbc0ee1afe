/** Reads a model's files back from disk before a leaving node may rely on them (R6.1-9). */
import { send } from '../base/send.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { DISK } from '../kernel/peers.ts';
import { SECOND_US } from '../kernel/time.ts';
import { VERIFY, type VERIFIED } from '../schema/kinds.ts';
import { chunksOf, deleteLocalCopy } from './local-copies.ts';
import type { ModelHost } from './model-state.ts';
import type { Step } from './node.ts';
import { onActiveVersionLost } from './rollout.ts';

/** A result is valid for this long, which covers several requests of a leaving node. */
const VALID_US = 5 * SECOND_US;

/** Returns true if a complete copy has just been verified. Otherwise it starts a verification, unless one is running. */
export function verifyCopy(step: Step, host: ModelHost, id: string): boolean {
  const held = host.held.get(id)!;
  if (step.now.monoUs < (held.verification?.untilUs ?? 0)) return true;
  if (!held.verification?.asking) readChunk(step, host, id, 0);
  return false;
}

function readChunk(step: Step, host: ModelHost, id: string, count: number): void {
  const chunk = chunksOf(host, id).at(count);
  host.held.get(id)!.verification =
    chunk === undefined
      ? { count, asking: 0, untilUs: step.now.monoUs + VALID_US }
      : { count, asking: send(step, VERIFY, DISK, { pod: '', chunk }), untilUs: 0 };
}

/** Handles the disk's verdict on a chunk. Returns false if no model is waiting for it. */
export function onModelChunkVerified(step: Step, { n, body }: Envelope<typeof VERIFIED>): boolean {
  const host = step.node.models;
  if (host === null || n === 0) return false;
  for (const [id, { verification }] of host.held) {
    if (verification?.asking !== n) continue;
    if (body.isIntact) readChunk(step, host, id, verification.count + 1);
    else discardDamagedCopy(step, host, id);
    return true;
  }
  return false;
}

/** The rollout fetches the version again if this node wants it. */
export function discardDamagedCopy(step: Step, host: ModelHost, id: string): void {
  for (const [name, current] of host.currents)
    if (current.id === id) onActiveVersionLost(step, host, name, current);
  deleteLocalCopy(step, host, id);
}
