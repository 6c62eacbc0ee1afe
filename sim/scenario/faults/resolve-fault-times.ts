import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import type { Fault } from './fault-schema.ts';
import { WORLD_EVENTS, type SubjectKind, type WorldEvent } from '../../base/world-events.ts';
import type { FaultContext } from './fault-context.ts';
import { MAX_REPEATS, MAX_FLAPS } from './fault-times-schema.ts';
import { resolveNodeNames } from '../places/resolve-node-names.ts';
import { resolvePlaces } from '../places/resolve-places.ts';
import type { FaultWithDuration, InstantFault, ResolvedAnchor, ResolvedFlap } from './resolved-faults.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { formatDuration } from '../../../formats/units.ts';

/** Returns the timing of each occurrence of a fault. Instantaneous faults have no end time. */
export function resolveTimes(
  fault: Fault,
  place: SourcePath,
  kind: string,
  isMoment: boolean,
  stage: FaultContext,
): (InstantFault | FaultWithDuration)[] {
  const { problems } = stage;
  if (isMoment) {
    for (const field of ['for', 'flap'] as const)
      if (fault[field] !== undefined)
        problems.addOfKey(place.at(field), `${kind} is instantaneous`, `no "${field}" here`);
  }
  const marks = {
    ...(fault.name === undefined ? {} : { name: fault.name }),
    ...(fault.mustFire === true ? { mustFire: true as const } : {}),
  };
  const flap = isMoment ? undefined : resolveFlap(fault, place, stage);
  const rest = { ...marks, ...(flap === undefined ? {} : { flap }) };
  if (fault.after !== undefined) {
    if (fault.every !== undefined)
      problems.addOfKey(place.at('every'), 'this fault has both "every" and "after"', 'only one of them');
    const after = resolveAnchor(fault, place.at('after'), stage);
    const times = { atUs: checkedStart(fault.at ?? 0, place, stage), after, ...rest };
    return [isMoment ? times : { ...times, untilUs: null }];
  }
  return startsOf(fault, place, stage).map((atUs) => {
    if (isMoment) return { atUs, ...rest };
    return { atUs, untilUs: fault.for === undefined ? null : atUs + fault.for, ...rest };
  });
}

function checkedStart(atUs: number, place: SourcePath, { durationUs, problems }: FaultContext): number {
  if (atUs >= durationUs) {
    const found = `this begins at ${formatDuration(atUs)}, and the scenario ends at ${formatDuration(durationUs)}`;
    problems.add(place.at('at'), found, 'a time before the end');
  }
  return atUs;
}

function startsOf(fault: Fault, place: SourcePath, stage: FaultContext): number[] {
  const { every, times, until } = fault;
  const { problems, durationUs } = stage;
  const firstUs = fault.at ?? every;
  if (firstUs === undefined) {
    problems.addOfKey(place.at('at'), 'at is missing', 'a time such, e.g. 30s, or else "every" or "after"');
    return [];
  }
  checkedStart(firstUs, place, stage);
  if (every === undefined) {
    for (const field of ['times', 'until'] as const)
      if (fault[field] !== undefined)
        problems.addOfKey(
          place.at(field),
          `${field} is set, but the fault does not repeat`,
          '"every" as well',
        );
    return [firstUs];
  }
  if (fault.for !== undefined && fault.for >= every)
    problems.add(
      place.at('for'),
      'the fault repeats before it has ended',
      `less than ${formatDuration(every)}`,
    );
  const endUs = Math.min(until ?? durationUs, durationUs);
  const most = Math.max(1, Math.ceil((endUs - firstUs) / every));
  if (Math.min(times ?? most, most) > MAX_REPEATS) {
    problems.add(place.at('every'), `the fault would repeat ${most} times`, `at most ${MAX_REPEATS} times`);
    return [firstUs];
  }
  if (times !== undefined && times > most)
    problems.add(
      place.at('times'),
      `only ${most} occurrences fit into the time available`,
      'a smaller "times" or a shorter "every"',
    );
  return Array.from({ length: Math.min(times ?? most, most) }, (_, i) => firstUs + i * every);
}

function resolveFlap(
  fault: Fault,
  place: SourcePath,
  { durationUs, problems }: FaultContext,
): ResolvedFlap | undefined {
  if (fault.flap === undefined) return undefined;
  const { down, up } = fault.flap;
  const [onUs, offUs] = [down, up].map((turn) => (typeof turn === 'number' ? [turn, turn] : turn));
  const lengthUs = Math.min(fault.for ?? durationUs, durationUs);
  const turns = Math.floor((2 * lengthUs) / (Math.min(...onUs) + Math.min(...offUs)));
  if (turns > MAX_FLAPS)
    problems.add(
      place.at('flap'),
      `the fault could switch on or off ${turns} times`,
      `at most ${MAX_FLAPS} switches`,
    );
  return { onUs, offUs };
}

function resolveAnchor(fault: Fault, place: SourcePath, stage: FaultContext): ResolvedAnchor {
  const written = fault.after!;
  const { event: text, delay, nth } = typeof written === 'string' ? { event: written } : written;
  const at = typeof written === 'string' ? place : place.at('event');
  const [, event, inside] = /^([a-z.]+) ?(?:\((.*)\))?$/.exec(text)!;
  const words = (inside ?? '').split(',').map((word) => word.trim());
  const isKnown = event in WORLD_EVENTS;
  if (!isKnown) stage.problems.addUnknown(at, 'event', event, Object.keys(WORLD_EVENTS));
  const of =
    inside === undefined || !isKnown
      ? []
      : resolveSubjects(WORLD_EVENTS[event as WorldEvent].subject, words, at, stage);
  return { event, of, nth: nth ?? 1, delayUs: delay ?? 0, forUs: fault.for ?? null };
}

/** Resolves the subjects in an event filter such as `node.down(france/helper-1)`. */
function resolveSubjects(
  subject: SubjectKind,
  words: readonly string[],
  place: SourcePath,
  stage: FaultContext,
): string[] {
  const checked = (what: string, known: readonly string[]): string[] => {
    for (const word of words) if (!known.includes(word)) stage.problems.addUnknown(place, what, word, known);
    return [...words];
  };
  switch (subject) {
    case 'node':
      return resolveNodeNames(words, place, stage);
    case 'cluster':
      return resolvePlaces(words, place, stage.clusters, stage.problems);
    case 'outcome':
      return checked('outcome', ERROR_CODES);
    case 'fault':
      return stage.faultNames === null ? [...words] : checked('fault named', stage.faultNames);
  }
}
