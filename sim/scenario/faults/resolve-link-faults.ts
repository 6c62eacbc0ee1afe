import { resolveCutLinks } from '../data/resolve-topology.ts';
import type { EffectOf, ResolveEffects, FaultContext } from './fault-context.ts';
import type { WrittenLinkFault } from './link-fault-schema.ts';
import { resolveLinks, type Links } from '../places/resolve-links.ts';
import type { LinkFault, ResolvedLinkFault } from './resolved-link-faults.ts';
import type { SourcePath } from '../../../formats/source.ts';

const QUEUE_BYTES = 1_000_000;
const ALWAYS_PPM = 1_000_000;

/** Builds a resolver that applies the same effect to each selected set of links. */
function on<W extends WrittenLinkFault, F extends LinkFault>(
  fault: (written: W) => Omit<EffectOf<F>, keyof Links>,
) {
  return (written: W, place: SourcePath, stage: FaultContext): EffectOf<F>[] =>
    resolveLinks(written, place, stage).map((links) => ({ ...fault(written), ...links }) as EffectOf<F>);
}

export const LINK_EFFECTS: ResolveEffects<ResolvedLinkFault> = {
  cut: on(() => ({ kind: 'cut' })),
  hold: on(() => ({ kind: 'hold' })),
  loss: on(({ chance }) => ({ kind: 'loss', ppm: chance })),
  duplicate: on(({ chance }) => ({ kind: 'duplicate', ppm: chance })),
  delay: on(({ by }) => ({ kind: 'delay', addUs: by })),
  slow: on(({ factor }) => ({ kind: 'slow', factorPpm: Math.round(factor * 1_000_000) })),
  reorder: on(({ chance, by }) => ({ kind: 'reorder', ppm: chance ?? ALWAYS_PPM, byUs: by })),
  bandwidth: on(({ limit, queue }) => ({
    kind: 'bandwidth',
    bytesPerSecond: limit,
    queueBytes: queue ?? QUEUE_BYTES,
  })),
  cutLink: (written, place, stage) => [{ kind: 'cutLink', links: resolveCutLinks(written, place, stage) }],
  heal: (): EffectOf<ResolvedLinkFault>[] => [{ kind: 'heal' }],
};
