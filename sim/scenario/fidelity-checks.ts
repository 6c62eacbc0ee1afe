/** Refuses the keys that a fidelity cannot approximate, and lists those that it ignores. */
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import { KINDS, type Kind } from '../extensions/kinds.ts';
import { listDefinitions } from '../extensions/registry.ts';
import type { Problems } from './problems.ts';
import type { ResolvedFault } from './resolved.ts';
import { MAX_DURATION_US } from './schema.ts';
import { SourcePath, type Source } from '../../formats/source.ts';
import { findEverywhere, findKeys } from './aggregate/written-keys.ts';
import { acceleratorFields } from './base/serving-schema.ts';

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
    'people.*.weight',
    'proposals.*.every',
    'proposals.*.when',
    'proposals.*.prices',
  ])
    for (const { place, value } of findEverywhere(main, `governance.${key}`))
      if (value !== 'majority' && value !== 1)
        problems.addOfKey(
          place,
          `the message level does not support "${place.path.at(-1)}"`,
          '',
          USE_AGGREGATE,
        );
  noteIgnored('the message level', problems, [
    ...listWritten(main, ['aggregate', 'governance.people.*.stake']),
    ...listDefined(problems, 'aggregateMetrics', 'aggregateInvariants'),
  ]);
}

const IGNORED = [
  ...[
    'start',
    'startsWithin',
    'boards',
    'network',
    'computers',
    'rollouts',
    'vouches',
    'audits',
    'agents',
    'pods',
    'orders',
    'objective',
    'clusters.*.carbon',
    'users.*.turns',
  ],
  ...['malice', 'swarm', 'expect', 'calm', 'clusters.*.routing', 'clusters.*.scaling', 'topology', 'series'],
  ...['gateway', 'streamed', 'cancelled', 'invalid', 'demandModel', 'retry', 'asks.*.pods'].map(
    (key) => `users.*.${key}`,
  ),
  ...['mistakes', 'storage', 'tariffs.*.storage', 'people.accounts', 'people.late'].map(
    (key) => `economy.${key}`,
  ),
  ...['import', 'fair', 'by'].map((key) => `economy.spending.*.${key}`),
  ...['looks', 'replaces', 'tellers', 'people.*.every', 'people.*.comments', 'people.*.moves'].map(
    (key) => `governance.${key}`,
  ),
  ...['swing', 'extension', 'endsEarly'].flatMap((key) => [
    `governance.${key}`,
    `governance.tracks.*.${key}`,
  ]),
  ...['threshold', 'elections.perController'].map((key) => `governance.proposals.*.${key}`),
  ...['inFlight', 'pays.*.after', 'pays.*.from', 'pays.*.corrections'].map((key) => `peerings.*.${key}`),
  ...['templates.*', 'clusters.*.nodes.*'].flatMap((nodes) =>
    [
      'profile',
      ...Object.keys(acceleratorFields),
      'costs',
      'bandwidth',
      'unreachable',
      'renewed',
      'approvedAfter',
    ].map((key) => `${nodes}.${key}`),
  ),
];
const HONOURED_PARAMETERS = ['billingMonth', 'billingDay', 'tariffRise', 'tariffNotice', 'lifelineRequests'];
const PARAMETER_MAPS = ['parameters', 'governance.proposals.*.parameters', 'governance.proposals.*.limits.*'];
const OUTAGES: readonly string[] = [
  'crash',
  'wipe',
  'pause',
  'outOfMemory',
  'slowNode',
  'slowAccelerator',
  'heal',
];
/** Proposals whose count or effect depends on parts of the protocol that aggregate mode lacks. */
const UNDECIDABLE = ['models', 'follow', 'release', 'protocol', 'clusters', 'ready', 'implements', 'objects'];

/** Refuses the proposals that aggregate mode cannot decide, and notes the keys that it ignores. */
export function checkAggregateLevel(
  main: Source,
  faults: readonly ResolvedFault[],
  problems: Problems,
): void {
  const undecidable = [
    ...UNDECIDABLE.flatMap((key) => findEverywhere(main, `governance.proposals.*.${key}`)),
    ...['exports', 'peerings', 'prices'].flatMap((key) =>
      findKeys(main, `governance.council.proposals.*.${key}`),
    ),
  ];
  for (const { place } of undecidable)
    problems.addOfKey(
      place,
      `aggregate mode cannot decide "${place.path.at(-1)}" here`,
      'another proposal, or "fidelity: message"',
    );
  const parameters = PARAMETER_MAPS.flatMap((pattern) => findEverywhere(main, `${pattern}.*`))
    .map(({ place }) => String(place.path.at(-1)))
    .filter((name) => !HONOURED_PARAMETERS.includes(name));
  const habits = ['are', 'also.*']
    .flatMap((key) => findEverywhere(main, `governance.people.*.${key}`))
    .flatMap(({ value }) => (value === 'late' || value === 'spamming' ? `${value} voters` : []));
  noteIgnored('aggregate mode', problems, [
    ...listDefined(problems, 'metrics', 'invariants'),
    ...listWritten(main, IGNORED),
    ...parameters.map((name) => `the parameter ${name}`),
    ...habits,
    ...(findKeys(main, 'users.*.trace').length > 0 ? ['the timing of the requests in a trace'] : []),
    ...faults.flatMap(describeIgnored),
  ]);
}

function describeIgnored(fault: ResolvedFault): string[] {
  if (fault.after !== undefined) return ['faults with "after"'];
  if ('flap' in fault) return ['faults with "flap"'];
  if (fault.kind !== 'cut') return OUTAGES.includes(fault.kind) ? [] : [`${fault.kind} faults`];
  const isOfNodes = [fault, ...(fault.more ?? [])].some(({ from, to }) =>
    [...from, ...to].some((side) => side.includes('/')),
  );
  return isOfNodes || fault.only !== undefined ? ['cuts of single nodes or message types'] : [];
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

function noteIgnored(fidelity: string, { notes }: Problems, keys: readonly string[]): void {
  if (keys.length > 0) notes.push(`${fidelity} ignores ${[...new Set(keys)].join(', ')}`);
}
