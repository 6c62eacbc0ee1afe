import { MAX_AUDITS } from '../../../core/schema/standing-documents.ts';
import type { Audits } from './audit-schema.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import { resolveNodeNames } from '../places/resolve-node-names.ts';
import type { ResolvedAudit } from './resolved-audits.ts';
import type { Item } from '../sections.ts';
import { formatDuration } from '../../../formats/units.ts';

const PROMISED_PPM = 999_000;
/** Audits that are valid for longer than a year are ignored. */
const YEAR_US = 366 * 86_400_000_000;

export function resolveAudits(items: readonly Item<Audits>[], stage: ResolveContext): ResolvedAudit[] {
  const counts = new Map<string, number>();
  return items.flatMap(({ place, value }) => {
    if (value === null) return [];
    const { by, promises: promisedPpm = PROMISED_PPM, discloses: disclosure = 'accounts' } = value;
    const { from: fromUs = 0, until: untilUs = fromUs + YEAR_US } = value;
    if (untilUs <= fromUs)
      stage.problems.add(
        place.at('until'),
        'this ends before it begins',
        `a time after ${formatDuration(fromUs)}`,
      );
    return resolveNodeNames(value.of, place.at('of'), stage).map((subject) => {
      const count = (counts.get(subject) ?? 0) + 1;
      counts.set(subject, count);
      if (count === MAX_AUDITS + 1)
        stage.problems.add(
          place.at('of'),
          `${subject} has more than ${MAX_AUDITS} audits`,
          `at most ${MAX_AUDITS} per node`,
        );
      return { by, subject, promisedPpm, disclosure, fromUs, untilUs };
    });
  });
}
