/** Refuses a model on a profile that was measured or estimated for another model. */
import type { SourcePath } from '../../../formats/source.ts';
import type { Profile } from '../base/profile-schema.ts';
import type { Problems } from '../problems.ts';
import type { SectionEntries } from '../sections.ts';

/** A model that a node runs, and the profile that times it. */
interface ProfileUse {
  readonly model: string;
  readonly profile: string;
  /** True if `modelProfiles` names the profile for this model. */
  readonly isPaired: boolean;
  readonly place: SourcePath;
}

interface Library {
  readonly profiles: SectionEntries<Profile>;
  readonly models: SectionEntries<{ readonly memory: number }>;
  readonly problems: Problems;
}

/** A fine-tuned model may have any name, so the scenario can pair a model of the same size with the profile. */
export function checkProfileUse(
  { model, profile, isPaired, place }: ProfileUse,
  { profiles, models, problems }: Library,
): void {
  const own = profiles.get(profile)?.value?.model;
  const memory = models.get(model)?.value?.memory;
  if (own === undefined || memory === undefined || baseNameOf(own) === baseNameOf(model)) return;
  const isSameSize = models.get(own)?.value?.memory === memory;
  if (isSameSize && isPaired) {
    const note = `${model} is assumed to be as fast as ${own}, whose profile ${profile} it uses`;
    if (!problems.notes.includes(note)) problems.notes.push(note);
    return;
  }
  const create = `Write one with \`watershed profile config.json --gpu GPU --model ${model} --out FILE\`, then include that file in place of the model's other definition, and use its template.`;
  const pair = `If it is a fine-tuned ${own}, add "modelProfiles: { ${model}: ${profile} }" to the node.`;
  const rename = `If both names mean one model, set "model: ${model}" in the profile.`;
  problems.add(
    place,
    `the profile ${profile} has the times of ${own}, not of ${model}`,
    `a profile for ${model}`,
    [create, ...(isSameSize ? [pair] : []), ...(models.has(own) ? [] : [rename])].join(' '),
  );
}

/** Omits the owner, punctuation and the suffixes of fine-tuned versions, which run at the same speed. */
function baseNameOf(model: string): string {
  return model.toLowerCase().replace(/^.*\/|\b(meta|instruct|chat|it|hf)\b|[^a-z0-9]/g, '');
}
