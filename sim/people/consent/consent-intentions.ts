import { OK } from '../../../core/schema/outcomes.ts';
import type { ConsentFlow, Fate } from './consent-flow.ts';
import type { ResolvedConsent } from '../../scenario/pods/resolved-pods.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import type { World } from '../../world/world.ts';

/** Salts for a proposal's random samples. */
const FATE = 1;
const NOTICE = 2;
const CHANGE = 3;
const WHEN = 4;
const VETO = 5;
const VETO_WHEN = 6;
/** An owner notices a proposal after one second plus a random delay of up to this. */
const NOTICE_US = 4_000_000;

/** Samples how an owner will respond to a proposal. `root` is the proposal's random word. */
export function sampleIntentions(
  consent: ResolvedConsent,
  root: number,
): Pick<ConsentFlow, 'fate' | 'withdrawsAfterUs' | 'vetoesAfterUs' | 'lastsUs'> & {
  readonly noticesAfterUs: number;
} {
  const { withdrawnPpm, vetoedPpm = 0, withinUs, lastsUs = Infinity } = consent;
  const laterUs = (sharePpm: number, whether: number, when: number): number =>
    drawKeyed(root, whether, 0) * 1_000_000 < sharePpm * 4294967296
      ? Math.floor((drawKeyed(root, when, 0) * withinUs) / 4294967296)
      : Infinity;
  return {
    noticesAfterUs: 1_000_000 + Math.floor((drawKeyed(root, NOTICE, 0) * NOTICE_US) / 4294967296),
    fate: fateOf(consent, (drawKeyed(root, FATE, 0) * 1_000_000) / 4294967296),
    withdrawsAfterUs: laterUs(withdrawnPpm, CHANGE, WHEN),
    vetoesAfterUs: laterUs(vetoedPpm, VETO, VETO_WHEN),
    lastsUs,
  };
}

/** Maps a uniform sample in ppm to a response. */
function fateOf(
  {
    clarifiedPpm,
    rejectedPpm,
    modifiedPpm,
    deferredPpm,
    standingPpm,
    delegatedPpm,
    emergencyPpm,
  }: ResolvedConsent,
  ppm: number,
): Fate {
  const shares: readonly (readonly [Fate, number])[] = [
    ['clarify', clarifiedPpm],
    ['reject', rejectedPpm],
    ['modify', modifiedPpm],
    ['defer', deferredPpm],
    ['standing', standingPpm],
    ['delegated', delegatedPpm],
    ['emergency', emergencyPpm],
  ];
  let upTo = 0;
  for (const [fate, share] of shares) if (ppm < (upTo += share)) return fate;
  return 'execute';
}

const FATES: Readonly<Record<Fate, string>> = {
  execute: '',
  clarify: 'consent-clarified',
  reject: 'consent-rejected',
  modify: 'consent-modified',
  defer: 'consent-deferred',
  standing: 'consent-standing',
  delegated: 'consent-delegated',
  emergency: 'consent-emergency',
};

/** Returns one witness name per owner response and per consented access. */
export function witnessesOfConsent({ consentFlows, podOwners, owners }: World): string[] {
  const seen = consentFlows.all.flatMap(({ fate, rounds, withdrawnUs }) => {
    const isSent = rounds[0].understood !== null || rounds[0].authorisedUs < Infinity;
    return [
      isSent ? FATES[fate] : '',
      rounds.some(({ authorisedUs }) => authorisedUs < Infinity) ? 'consent-given' : '',
      withdrawnUs < Infinity ? 'consent-withdrawn' : '',
      rounds.some(({ vetoedUs }) => vetoedUs < Infinity) ? 'consent-vetoed' : '',
    ];
  });
  for (const { act, person, pod, code } of podOwners.requests)
    if (act === 'read' && person !== pod.owner && code === OK) seen.push('pod-used');
  for (const { consentFlows: asked, results } of owners.agents)
    if (asked.length > 0 && results.length > 0) seen.push('pod-used-by-agent');
  return seen.filter((witness) => witness !== '');
}
