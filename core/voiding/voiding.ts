/**
 * Voids every consent and API key that is dated up to a given time (R6.1-12, R6.1-14). A salvage or a rollback sets that
 * time, because the lost records may have been revocations. Only owners can sign revocations, so the time replaces them.
 *
 * Consents and keys each have a time, which only rises. Every reply that renews a lease on pod metadata or API keys
 * carries it, so a host never learns from a salvaged node, directly or through others, without also learning the time.
 */
import { Step as FeatureStep, type Feature } from '../feature/feature.ts';
import type { Node, Step } from '../feature/node.ts';
import { integer, record, trailingField, type Of } from '../kernel/shape.ts';
import { HOUR_US, type Now } from '../kernel/time.ts';

export const voidedShape = record({ grantsWallUs: integer, keysWallUs: integer });
export type Voided = Readonly<Of<typeof voidedShape>>;
export const NOTHING_VOIDED: Voided = { grantsWallUs: 0, keysWallUs: 0 };

/** The stored form. `wallUs` is the time for consents, and also for keys if `keysWallUs` is null. */
export const voidingShape = record({ wallUs: integer, keysWallUs: trailingField(integer) });
type Voiding = Of<typeof voidingShape>;
export const VOIDING_KEY = 'time';

/** A time further ahead is rejected, because one wrong clock could otherwise void all future grants of the cluster. */
const MAX_AHEAD_US = 24 * HOUR_US;

declare module '../feature/node.ts' {
  interface FeatureStates {
    voiding: Voiding;
  }
}

export const voiding: Feature<Voiding, Voiding> = {
  name: 'voiding',
  state: voidingShape,
  disk: voidingShape,
  onRestored: (step, _, saved) => void (step.state = saved),
  configure: ({ wallUs, keysWallUs }) => ({
    voidedWallUs: wallUs || undefined,
    voidedKeysWallUs: keysWallUs ?? wallUs,
  }),
};

function voidedOf({ config }: Node): Voided {
  return { grantsWallUs: config.voidedWallUs ?? 0, keysWallUs: config.voidedKeysWallUs ?? 0 };
}

export function laterOf(left: Voided, right: Voided): Voided {
  return {
    grantsWallUs: Math.max(left.grantsWallUs, right.grantsWallUs),
    keysWallUs: Math.max(left.keysWallUs, right.keysWallUs),
  };
}

export function isTooFarAhead(now: Now, wallUs: number): boolean {
  return wallUs > now.wallUs + MAX_AHEAD_US;
}

export function learnVoided(step: Step, voided: Voided): void {
  const known = voidedOf(step.node);
  const { grantsWallUs, keysWallUs } = laterOf(known, voided);
  if (grantsWallUs === known.grantsWallUs && keysWallUs === known.keysWallUs) return;
  const own = new FeatureStep(voiding, step);
  own.state = { wallUs: grantsWallUs, keysWallUs };
  own.keep(VOIDING_KEY, own.state);
}

/** Merges the times in another host's reply. Returns false if they are rejected, and the reply must then be ignored. */
export function learnVoiding(
  step: Step,
  grantsWallUs: number | null,
  keysWallUs: number | null = null,
): boolean {
  const known = voidedOf(step.node);
  const voided = { grantsWallUs: grantsWallUs ?? 0, keysWallUs: keysWallUs ?? 0 };
  if (voided.grantsWallUs > known.grantsWallUs && isTooFarAhead(step.now, voided.grantsWallUs)) return false;
  if (voided.keysWallUs > known.keysWallUs && isTooFarAhead(step.now, voided.keysWallUs)) return false;
  learnVoided(step, voided);
  return true;
}
