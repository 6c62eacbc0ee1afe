import type { z } from 'zod';
import {
  type Parameters,
  PARAMETERS,
  type ParameterEntry,
  type ParameterName,
} from '../../../core/schema/parameters.ts';
import { countField, durationField, mapField, shareField } from '../../../formats/fields.ts';
import { formatDuration } from '../../../formats/units.ts';

/** Returns the scenario key of a parameter, which has no unit suffix: `heartbeat` for `heartbeatUs`. */
export function keyOfParameter(name: string): string {
  return name.replace(/(Us|Ppm)$/, '');
}

function parameterField({ unit, least, most, about, source, default: usual }: ParameterEntry) {
  const shown = unit === 'us' ? formatDuration(usual) : unit === 'ppm' ? `${usual / 10_000}%` : usual;
  const description = `${about} (${source}). Default ${shown}.`;
  if (unit === 'count') return countField(description, least, most).optional();
  if (unit === 'ppm') {
    // Released scenarios may have any share up to 100%, even outside the parameter's range.
    const mostPpm = Math.max(most, 1_000_000);
    return shareField(description, 0, mostPpm, `a share between 0% and ${mostPpm / 10_000}%`).optional();
  }
  const bounds = `a time from ${formatDuration(least)} to ${formatDuration(most)}`;
  return durationField(description, least, most, bounds).optional();
}

export const parametersSchema = mapField(
  'Protocol parameters that differ from their defaults.',
  Object.fromEntries(
    (Object.keys(PARAMETERS) as ParameterName[]).map((name) => [
      keyOfParameter(name),
      parameterField(PARAMETERS[name]),
    ]),
  ),
);

export function readParameters(written: z.output<typeof parametersSchema>): Partial<Parameters> {
  const given = written as Record<string, number | undefined>;
  return Object.fromEntries(
    (Object.keys(PARAMETERS) as ParameterName[]).flatMap((name) => {
      const value = given[keyOfParameter(name)];
      return value === undefined ? [] : [[name, value]];
    }),
  );
}
