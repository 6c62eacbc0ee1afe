/**
 * Voids every consent and API key that is dated up to a given time (R6.1-12). An operator sets that time by salvaging a
 * node, whose lost records may have been revocations. Only owners can sign revocations, so the time replaces them.
 *
 * The time only rises. Every reply that renews a lease on pod metadata or API keys carries it, so a host never learns
 * from a salvaged node, directly or through others, without also learning the time.
 */
import { Step as FeatureStep, type Feature } from '../feature/feature.ts';
import type { Step } from '../feature/node.ts';
import { integer, record, type Of } from '../kernel/shape.ts';
import { HOUR_US } from '../kernel/time.ts';

export const voidingShape = record({ wallUs: integer });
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
  configure: ({ wallUs }) => ({ voidedWallUs: wallUs }),
};

/** Merges the time in another host's reply. Returns false if it is rejected, and the reply must then be ignored. */
export function learnVoiding(step: Step, wallUs: number | null): boolean {
  if (!wallUs || wallUs <= (step.node.config.voidedWallUs ?? 0)) return true;
  if (wallUs > step.now.wallUs + MAX_AHEAD_US) return false;
  const own = new FeatureStep(voiding, step);
  own.state = { wallUs };
  own.keep(VOIDING_KEY, own.state);
  return true;
}
