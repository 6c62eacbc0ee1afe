import { z } from 'zod';
import { countField, listField, mapField, NAME, namedField, textField } from '../../../formats/fields.ts';

const valueField = (about: string) =>
  z.union([z.string(), z.number()], { error: 'a value, e.g. 3, 5% or 2EUR' }).meta({ description: about });

const controlSchema = mapField('A slider. It has either from, to and step, or values.', {
  label: textField('The name that readers see.'),
  about: textField('One sentence that explains the setting.'),
  set: z
    .union([z.string(), z.array(z.string()).min(1)], {
      error: 'a path, e.g. economy.levy, or a list of paths',
    })
    .meta({
      description:
        'The path of the value, as for --set, or several paths. Its value in this file is the baseline.',
    }),
  from: valueField('The lowest value.').optional(),
  to: valueField('The highest value.').optional(),
  step: valueField('The distance between two positions.').optional(),
  values: listField('The positions, in order.', valueField('A value.'), 2).optional(),
});
export type WrittenControl = z.output<typeof controlSchema>;

export const exploreSchema = mapField('The page of `watershed explore`. It does not affect runs.', {
  question: textField("The page's heading. Default: the scenario's name.").optional(),
  controls: namedField('Sliders, by the name that they have in links.', NAME, controlSchema),
  seeds: countField('The number of runs for each setting. Default 8.', 2, 100).optional(),
  charts: listField(
    'The monthly quantities to draw first.',
    textField('A quantity, e.g. cash.'),
    1,
  ).optional(),
  metrics: listField(
    "The metrics for the headline figures and for a slider's range.",
    textField('A metric, e.g. costs covered.'),
    1,
  ).optional(),
  assumptions: listField('Assumptions that readers should know.', textField('A sentence.')).optional(),
});
