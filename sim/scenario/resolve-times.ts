/** Reads the times of a run. With `duration: auto`, it chooses those that the scenario omits, so that they fit the answers. */
import { HOUR_US, MINUTE_US } from '../../core/kernel/time.ts';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { SourcePath } from '../../formats/source.ts';
import { allowedAnswerUs, AMPLE, formatTime, marginUnitUs, roundUp, unitFor } from '../base/run-times.ts';
import { limitsOf } from './places/resolve-group.ts';
import { DEADLINE_US, REST_US } from './places/workload-context.ts';
import type { Problems } from './problems.ts';
import { FROM_US } from './resolve-users.ts';
import type { ResolvedScenario } from './resolved.ts';
import { scenarioSchema, type Demand } from './schema.ts';
import type { Item, SectionEntries, SectionReader } from './sections.ts';
import type { Users } from './users-schema.ts';

/** With five seeds, this many requests per run can show a goal of 99 % despite a few misses. */
const MIN_REQUESTS = 200;
/** A run is not lengthened beyond this to wait for them. */
const MAX_WAIT_US = 24 * HOUR_US;
const MIN_MEASURED_US = 2 * MINUTE_US;

interface Times extends Pick<ResolvedScenario, 'chosenTimes'> {
  /** Null if it is invalid. */
  readonly duration: number | null;
  readonly warmUp: Item<number | undefined> | null;
  /** The default time at which the users stop, if it does not follow from the duration. */
  readonly untilUs?: number;
}

interface Load extends Pick<ResolvedScenario, 'objective'> {
  readonly users: readonly Item<Users>[];
  readonly demands: SectionEntries<Demand>;
}

export function resolveTimes(reader: SectionReader, load: Load, problems: Problems): Times {
  const { shape } = scenarioSchema;
  const warmUp = reader.single('warmUp', shape.warmUp);
  const measure = reader.single('measure', shape.measure);
  if (reader.main.data['duration'] !== 'auto') {
    if (measure !== null)
      problems.addOfKey(measure.place, '"measure" has no effect with a fixed duration', '"duration: auto"');
    return { duration: reader.required('duration', shape.duration.options[0]), warmUp };
  }
  const place = new SourcePath(reader.main, ['duration']);
  if (problems.isAggregate || load.users.length === 0 || reader.main.data['traces'] !== undefined) {
    const found = '"duration: auto" needs a message-level scenario with users and without traces';
    problems.add(place, found, 'a time, e.g. "duration: 15min"');
    return { duration: null, warmUp };
  }
  const groups = load.users.flatMap(({ value }) => value ?? []);
  const longest = (usOf: (group: Users) => number): number => Math.max(0, ...groups.map(usOf));
  const deadlineUs = longest(({ deadline }) => deadline ?? DEADLINE_US);
  const answerUs = marginUnitUs(
    longest((group) => allowedAnswerUsOf(group, load)),
    deadlineUs,
  );
  const unitUs = unitFor(answerUs);
  const warmUpUs =
    warmUp?.value ?? roundUp(longest(({ from }) => from ?? FROM_US) + AMPLE.warmUp * answerUs, unitUs);
  const measuredUs =
    measure?.value ??
    roundUp(Math.max(MIN_MEASURED_US, AMPLE.measured * answerUs, enoughRequestsUs(groups)), unitUs);
  const untilUs = warmUpUs + measuredUs;
  const lastUs = longest(({ until }) => until ?? untilUs);
  if (warmUp === null && groups.length > 0 && lastUs <= warmUpUs)
    problems.add(
      load.users[0].place.at('until'),
      `the users stop before the warm-up of ${formatTime(warmUpUs)} ends, which their answers need`,
      `no "until", or e.g. "until: ${formatTime(untilUs)}"`,
    );
  // Even on overloaded servers, every request ends within this time. Idle time costs little CPU time.
  const restUs = deadlineUs + (groups.some(({ streamed }) => streamed) ? MAX_STREAM_US : 0) + REST_US;
  return {
    duration: roundUp(lastUs + restUs, unitUs),
    warmUp: warmUp ?? { name: 'warmUp', place, value: warmUpUs },
    untilUs,
    chosenTimes: { ...(warmUp === null && { warmUpUs }), ...(measure === null && { measuredUs }) },
  };
}

function allowedAnswerUsOf(group: Users, load: Load): number {
  const { deadline = DEADLINE_US, streamed = 0, maxTokens } = group;
  // An unknown demand is reported with the users.
  const generatedTokens = load.demands.get(group.demand)?.value?.generatedTokens ?? [1];
  const objective = group.objective ? limitsOf(group.objective) : load.objective;
  return allowedAnswerUs(
    { generatedTokens, maxTokens, deadlineUs: deadline, isStreamed: streamed > 0 },
    objective,
  );
}

/** People who wait for each answer have no rate, so they do not count. */
function enoughRequestsUs(groups: readonly Users[]): number {
  const perUs = groups.reduce((sum, { rate: gapUs }) => sum + (gapUs === undefined ? 0 : 1 / gapUs), 0);
  return perUs === 0 ? 0 : Math.min(MAX_WAIT_US, Math.round(MIN_REQUESTS / perUs));
}
