/** Says when a profile's times are not measurements of the model that it serves. */
import type { Warning } from '../../base/warnings.ts';
import type { Profile } from '../base/profile-schema.ts';
import type { ResolvedScenario } from '../resolved.ts';
import type { SectionEntries } from '../sections.ts';

export function listEstimateWarnings({ nodes }: ResolvedScenario): Warning[] {
  const texts = nodes
    .flatMap(({ profile, modelProfiles = {} }) => (profile ? [profile, ...Object.values(modelProfiles)] : []))
    .filter(({ estimate }) => estimate !== undefined)
    .map(({ name, estimate }) => `profile ${name} is an estimate: ${estimate}`);
  return [...new Set(texts)].map((text) => ({ type: 'note', kind: 'estimate', text }));
}

export function listModelMismatches(
  { nodes }: ResolvedScenario,
  profiles: SectionEntries<Profile>,
): string[] {
  const notes = new Set<string>();
  for (const { profile, modelProfiles = {}, installedModels, wantedModels = [] } of nodes) {
    if (profile === undefined) continue;
    for (const model of [...installedModels, ...wantedModels]) {
      const { name } = Object.hasOwn(modelProfiles, model) ? modelProfiles[model] : profile;
      const own = profiles.get(name)?.value?.model;
      if (own !== undefined && baseNameOf(own) !== baseNameOf(model))
        notes.add(
          `profile ${name} is for ${own}, so ${model} gets that model's times; make a profile for it with \`watershed profile\`, or correct the profile's "model"`,
        );
    }
  }
  return [...notes];
}

/** Omits the owner, punctuation and the suffixes of fine-tuned versions, which run at the same speed. */
function baseNameOf(model: string): string {
  return model.toLowerCase().replace(/^.*\/|\b(meta|instruct|chat|it|hf)\b|[^a-z0-9]/g, '');
}
