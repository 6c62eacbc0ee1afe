/** Says when a profile's times are not measurements. */
import type { Warning } from '../../base/warnings.ts';
import type { ResolvedScenario } from '../resolved.ts';

export function listEstimateWarnings({ nodes }: ResolvedScenario): Warning[] {
  const texts = nodes
    .flatMap(({ profile, modelProfiles = {} }) => (profile ? [profile, ...Object.values(modelProfiles)] : []))
    .filter(({ estimate }) => estimate !== undefined)
    .map(({ name, estimate }) => `profile ${name} is an estimate: ${estimate}`);
  return [...new Set(texts)].map((text) => ({ type: 'note', kind: 'estimate', text }));
}
