import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Row } from '../../core/schema/registry-bodies.ts';
import { FOUND, ROWS, type Found } from '../../core/schema/kinds.ts';
import { VERIFIED } from '../../core/trust/attestation.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** Random key that selects the lie for each caller. */
const WHICH = 1;

/**
 * An index node that hides candidates from half of its callers and tells the others that every candidate is fully
 * trusted. The rows that it sends to other index nodes look fresh, and have raised trust or no attestations.
 */
export class EquivocatingIndex implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    if (envelope.kind === ROWS) {
      const { rows } = envelope.body;
      envelope.body = { rows: rows.map((row, i) => twist(row, i)) };
      scene.touch();
    }
    if (envelope.kind !== FOUND) return true;
    const asker = scene.keyOf(envelope.to);
    const found = envelope.body;
    const reported = scene.draw(asker, WHICH) < 0x80000000 ? omit(found, asker, scene) : praise(found);
    if (reported === found) return true;
    envelope.body = reported;
    scene.touch();
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(): void {}
}

/** Removes a fixed share of the candidates and bridges from a lookup result, and a different one for each caller. */
function omit(found: Found, asker: number, scene: AdversaryContext): Found {
  const isKept = (peer: number): boolean => !scene.isInShare(asker, scene.keyOf(peer));
  const candidates = found.candidates.filter(({ peer }) => isKept(peer));
  const bridges = found.bridges.filter(isKept);
  const isUnchanged =
    candidates.length === found.candidates.length && bridges.length === found.bridges.length;
  return isUnchanged ? found : { candidates, bridges, isModelKnown: candidates.length > 0 };
}

/** Alternates between altering the manifest, which breaks its signature, and removing its attestations. */
function twist(row: Row, i: number): Row {
  const { announced } = row;
  const raised = { ...announced, manifest: { ...announced.manifest, claimedTrust: VERIFIED, region: 'eu' } };
  return { ...row, announced: i % 2 === 0 ? raised : { ...announced, attestations: [] }, ageUs: 0 };
}

function praise(found: Found): Found {
  if (found.candidates.every(({ trust }) => trust === VERIFIED)) return found;
  return { ...found, candidates: found.candidates.map((candidate) => ({ ...candidate, trust: VERIFIED })) };
}
