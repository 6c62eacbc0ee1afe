/** References from a scenario to named definitions, which are built in or come from an extension. */
import { z } from 'zod';
import type { ResolvedUse } from '../../extensions/definition.ts';
import { KINDS, type Kind } from '../../extensions/kinds.ts';
import { hintForUnknown, listDefinitions } from '../../extensions/registry.ts';
import { NAME, oneOf, patternField } from '../../../formats/fields.ts';
import { describe } from '../../../formats/problems.ts';
import type { Problems } from '../problems.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { parseQuantity, SHARE } from '../../../formats/units.ts';

type Value = ResolvedUse['parameters'][string];

/** A name, or a map of `name` and parameters, such as `{ name: quadratic, credits: 100 }`. */
export type WrittenExtensionUse = string | { readonly name: string; readonly [parameter: string]: Value };

export function extensionUseField(about: string) {
  const name = patternField(
    'The name of the definition.',
    NAME,
    'a name in lower-case letters, digits and hyphens',
  );
  const value = z.union([z.number(), z.string(), z.boolean()], {
    error: 'a number, a string, true or false',
  });
  return z
    .union([name, z.object({ name }).catchall(value)], { error: 'a name, or a map of name and parameters' })
    .meta({ description: about });
}

/** Checks the name and the parameters, and applies the defaults. Records a problem for each mistake. */
export function resolveExtensionUse(
  kind: Kind,
  written: WrittenExtensionUse,
  place: SourcePath,
  problems: Problems,
): ResolvedUse {
  const { name, ...given } = typeof written === 'string' ? { name: written } : written;
  const all = listDefinitions(problems, kind);
  const found = all.find((one) => one.name === name);
  if (found === undefined) {
    const names = all.map((one) => one.name);
    problems.add(
      typeof written === 'string' ? place : place.at('name'),
      `there is no ${KINDS[kind].label} "${name}"`,
      names.length === 0 ? '' : oneOf(names),
      hintForUnknown(name, names),
    );
    return { name, parameters: {} };
  }
  const defaults = found.definition.parameters ?? {};
  const parameters = { ...defaults };
  for (const [key, value] of Object.entries<Value>(given)) {
    if (!Object.hasOwn(defaults, key)) {
      problems.addUnknown(place.at(key), `${name} parameter`, key, Object.keys(defaults), true);
      continue;
    }
    const type = typeof defaults[key] as keyof typeof EXPECTED;
    parameters[key] = type === 'number' ? fromPercentage(value) : value;
    if (typeof parameters[key] !== type)
      problems.add(place.at(key), `${key} is ${describe(value)}`, EXPECTED[type]);
  }
  return { name, parameters };
}

/** Resolves the `retry` key of an entry of `users` or `traces`. */
export function resolveRetry(
  written: WrittenExtensionUse | undefined,
  entry: SourcePath,
  problems: Problems,
): { retry?: ResolvedUse } {
  return written === undefined
    ? {}
    : { retry: resolveExtensionUse('retryPolicies', written, entry.at('retry'), problems) };
}

const EXPECTED = { number: 'a number or a percentage', string: 'a string', boolean: 'true or false' };

/** Converts `20%` to 0.2, and leaves other values unchanged. */
function fromPercentage(value: Value): Value {
  const ppm = typeof value === 'string' && SHARE.pattern.test(value) ? parseQuantity(SHARE, value) : null;
  return ppm === null ? value : ppm / 1_000_000;
}
