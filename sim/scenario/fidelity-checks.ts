/** Refuses the keys that a fidelity cannot approximate, and notes those that the message level ignores. */
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { KINDS, type Kind } from '../extensions/kinds.ts';
import { listDefinitions } from '../extensions/registry.ts';
import type { Problems } from './problems.ts';
import { MAX_DURATION_US } from './schema.ts';
import { SourcePath, type Source } from '../../formats/source.ts';
import { findEverywhere, findKeys, findNested } from './aggregate/written-keys.ts';
import { listOmissions } from './coverage/omissions.ts';
import type { ResolvedScenario } from './resolved.ts';

const USE_AGGREGATE = 'Aggregate mode allows this: set "fidelity: aggregate".';

/** Checks the limits of the message level, and notes the keys that it ignores. */
export function checkMessageLevel(main: Source, durationUs: number | null, problems: Problems): void {
  if (durationUs !== null && durationUs > MAX_DURATION_US) {
    const found = `duration is ${JSON.stringify(main.data['duration'])}`;
    problems.add(new SourcePath(main, ['duration']), found, 'a time from 1us to 365d', USE_AGGREGATE);
  }
  for (const pattern of ['clusters.*.operators.count', 'governance.proposals.*.threshold'])
    for (const { place, value } of findEverywhere(main, pattern))
      if (typeof value === 'number' && value > MAX_OPERATORS)
        problems.add(
          place,
          `${place.path.at(-1)} is ${value}`,
          `a whole number from 1 to ${MAX_OPERATORS}`,
          USE_AGGREGATE,
        );
  for (const key of [
    'rule',
    'assembly',
    'delegateLimit',
    'people.*.weight',
    'proposals.*.every',
    'proposals.*.when',
    'proposals.*.prices',
    'proposals.*.leave',
  ])
    for (const { place, value } of findEverywhere(main, `governance.${key}`))
      if (value !== 'majority' && !(key.endsWith('weight') && value === 1))
        problems.addOfKey(
          place,
          `the message level does not support "${place.path.at(-1)}"`,
          '',
          USE_AGGREGATE,
        );
  for (const { place } of [...findKeys(main, 'members'), ...findKeys(main, 'traces.*.period')])
    problems.addOfKey(place, `the message level does not support "${place.path.at(-1)}"`, '', USE_AGGREGATE);
  const ignored = [
    ...listWritten(main, ['aggregate', 'governance.people.*.stake']),
    ...listDefined(problems, 'aggregateMetrics', 'aggregateInvariants'),
  ];
  if (ignored.length > 0) problems.notes.push(`the message level ignores ${ignored.join(', ')}`);
}

/** Proposals whose count or effect depends on parts of the protocol that aggregate mode lacks. */
const UNDECIDABLE = ['models', 'follow', 'release', 'protocol', 'clusters', 'ready', 'implements', 'objects'];

/** Refuses the proposals that aggregate mode cannot decide. */
export function checkAggregateLevel(main: Source, problems: Problems): void {
  const undecidable = [
    ...UNDECIDABLE.flatMap((key) => findEverywhere(main, `governance.proposals.*.${key}`)),
    ...['exports', 'peerings', 'prices', 'leave'].flatMap((key) =>
      findKeys(main, `governance.council.proposals.*.${key}`),
    ),
  ];
  for (const { place } of undecidable)
    problems.addOfKey(
      place,
      `aggregate mode cannot decide "${place.path.at(-1)}" here`,
      'another proposal, or "fidelity: message"',
    );
}

/** Refuses the input of a resolved scenario without which aggregate mode would give wrong figures. */
export function refuseUnsupported(main: Source, scenario: ResolvedScenario, problems: Problems): void {
  for (const { key, what, remedy } of listOmissions(scenario).flatMap(({ refusal }) => refusal ?? [])) {
    const place = findNested(new SourcePath(main, []), main.data, key.split('.'));
    problems.addOfKey(
      place ?? new SourcePath(main, ['fidelity']),
      `aggregate mode cannot model ${what}`,
      '',
      `${remedy}.`,
    );
  }
}

function listWritten(main: Source, patterns: readonly string[]): string[] {
  return patterns
    .filter((pattern) => findEverywhere(main, pattern).length > 0)
    .map((pattern) => pattern.replaceAll('.*', ''));
}

function listDefined(problems: Problems, ...kinds: readonly Kind[]): string[] {
  return kinds.flatMap((kind) =>
    listDefinitions(problems, kind).map(({ name }) => `the ${KINDS[kind].label} ${name}`),
  );
}
