/** The scenario sections that refer to data files: `traces`, `latencies`, `outages`, `series` and `topology`. */
import { z } from 'zod';
import {
  choiceField,
  countField,
  durationField,
  listField,
  mapField,
  NAME,
  namedField,
  numberField,
  REGION,
  textField,
  patternField,
} from '../../../formats/fields.ts';
import { placesField } from '../places/place-fields.ts';
import { parseDuration } from '../../../formats/units.ts';
import { modelName, regionsField, requestFields, trustLevel } from '../base/domain-fields.ts';
import { TIME_UNITS } from '../../../formats/csv/csv-times.ts';
import { parseTimestamp, TimeZone } from '../../../formats/csv/timestamps.ts';

export const MAX_SITES = 2_000;
export const MAX_LINKS = 10_000;
export const MAX_LINK_US = 60_000_000;
const ANY = /./;

/** A name from a data file. YAML reads a name such as 12 as a number. */
export const dataNameField = (about: string) =>
  z.union([z.string(), z.int()], { error: 'a name' }).transform(String).meta({ description: about });

const file = (what: string) => textField(`The ${what} file, relative to the scenario.`).optional();
export const columnField = (what: string) => dataNameField(`The name of the column with ${what}.`).optional();
export const columnsField = <T extends z.ZodRawShape>(shape: T) =>
  mapField('Column names, if they are not recognised. `none` ignores an optional column.', shape).optional();

export const csvFields = {
  file: file('CSV or JSON Lines'),
  text: textField('The text itself, instead of a file.').optional(),
  decimal: choiceField('The decimal mark, if the file is ambiguous.', ['point', 'comma']).optional(),
};

function isZone(name: string): boolean {
  try {
    return new TimeZone(name) instanceof TimeZone;
  } catch {
    return false;
  }
}

const START = 'a timestamp, e.g. 2024-03-01 09:30:00, or an offset, e.g. 10min';
const ZONE = 'a time zone, e.g. UTC or Europe/Paris';
const times = (start: string) => ({
  start: textField(start, START)
    .refine((text) => parseDuration(text) !== null || parseTimestamp(text) !== null, { error: START })
    .optional(),
  speed: numberField('Replay speed. 2 is twice as fast. Default 1.', 0.001, 1_000_000).optional(),
  unit: choiceField('The unit of times that are plain numbers. Default s.', TIME_UNITS).optional(),
  dates: choiceField('The order in dates such as 01/02/2024.', ['day-first', 'month-first']).optional(),
  zone: textField('The time zone of timestamps that state none.', ZONE)
    .refine(isZone, { error: ZONE })
    .optional(),
});

export const traceSchema = mapField('A request trace, which is replayed in order of time.', {
  ...csvFields,
  columns: columnsField({
    time: columnField('the arrival time'),
    date: columnField('the date, if the time has none'),
    contextTokens: columnField('the tokens of the prompt'),
    generatedTokens: columnField('the tokens of the answer'),
    model: columnField('the model'),
    cluster: columnField("the user's cluster"),
    user: columnField('the user'),
    session: columnField('the session. It is read only if named here'),
    prefix: columnField("the hashes of the prompt's blocks. It is read only if named here"),
  }),
  resample: durationField(
    'Each seed replays its own sample of the trace, in blocks of this length. Default: every seed replays the same requests.',
    1_000_000,
    Number.MAX_SAFE_INTEGER,
    'a time of at least 1s',
  ).optional(),
  period: durationField(
    "Aggregate mode: the time that the log covers from its start. Later rows are left out. Default: the log's own span.",
    1,
  ).optional(),
  prefixBlock: countField('Prompt tokens per prefix hash. Default 512.', 1, 10_000_000).optional(),
  ...times(
    'The timestamp at which the replay begins, or an offset into the file. Default: the shared clock.',
  ),
  from: durationField('The simulated time at which the replay begins. Default 10s.').optional(),
  until: durationField(
    'The simulated time at which it stops. Default: early enough for all requests to finish.',
  ).optional(),
  in: placesField(
    'The clusters that share the rows that name no cluster. Default: all with a gateway.',
  ).optional(),
  clusters: namedField(
    "Maps the file's cluster names to clusters.",
    ANY,
    patternField('A cluster.', NAME, 'a cluster'),
  ).optional(),
  model: modelName('The model of the rows that name none.').optional(),
  models: namedField("Maps the file's model names to models.", ANY, modelName('A model.')).optional(),
  people: countField(
    'Number of people in each cluster, if rows name no user. Default 100.',
    1,
    1_000_000,
  ).optional(),
  minTrust: trustLevel(
    'Minimum trust level of any node that sees a prompt. Default experimental.',
  ).optional(),
  regions: regionsField(
    'Where requests may be computed: home, anywhere, or a list of regions. Default home.',
  ).optional(),
  ...requestFields(),
});

const latencyUnit = choiceField('The unit of latencies that state none. Default ms.', [
  'us',
  'ms',
  's',
]).optional();
const measures = (usual: string) =>
  choiceField(`What the latencies measure. Default: as their name says, or else ${usual}.`, [
    'round-trip',
    'one-way',
  ]).optional();

export const latenciesSchema = mapField('A table of latencies between regions. It overrides `roundTrips`.', {
  ...csvFields,
  columns: columnsField({
    from: columnField('the source'),
    to: columnField('the destination'),
    latency: columnField('the latency'),
  }),
  regions: namedField(
    "Maps regions to the file's names, where these differ.",
    REGION,
    dataNameField('A name in the file.'),
  ).optional(),
  unit: latencyUnit,
  measures: measures('round-trip'),
});

export const OUTAGE_KINDS = ['crash', 'pause', 'wipe', 'cut', 'cutLink'] as const;

export const outagesSchema = mapField('An outage log. Each row becomes a fault.', {
  ...csvFields,
  columns: columnsField({
    start: columnField('the start time'),
    end: columnField('the end time'),
    duration: columnField('the duration'),
    target: columnField('the node, cluster, region or site'),
    peer: columnField('the other end of a link'),
    kind: columnField('the kind of fault'),
  }),
  ...times('The timestamp that corresponds to the start of the run. Default: the shared clock.'),
  targets: namedField(
    "Maps the file's names to nodes, groups, clusters, regions or sites.",
    ANY,
    dataNameField('A name in the scenario.'),
  ).optional(),
  kinds: namedField(
    "Maps the file's kinds of outage to faults.",
    ANY,
    choiceField('A kind of fault.', OUTAGE_KINDS),
  ).optional(),
});

export const seriesSchema = mapField('A time series. Each value applies until the time of the next row.', {
  ...csvFields,
  columns: columnsField({ time: columnField('the time'), value: columnField('the value') }),
  ...times('The timestamp that corresponds to the start of the run. Default: the shared clock.'),
  repeat: durationField(
    "The period after which the series repeats, in the file's time, e.g. 24h.",
    1,
  ).optional(),
});

export const sitePair = (about: string) =>
  listField(about, dataNameField('A site.'), 2).max(2, { error: 'a list of two sites' });

export const topologySchema = mapField(
  'The physical network. Latencies between regions follow its shortest paths.',
  {
    file: file('GraphML'),
    links: listField(
      'The links, instead of a file.',
      mapField('A link.', {
        between: sitePair('The sites at its ends.'),
        latency: durationField(
          '95th percentile of the one-way latency.',
          0,
          MAX_LINK_US,
          'a time of at most 60s',
        ),
      }),
      1,
    )
      .max(MAX_LINKS, { error: `at most ${MAX_LINKS} links` })
      .optional(),
    sites: namedField(
      'Maps regions to sites, where their names differ.',
      REGION,
      dataNameField('A site.'),
    ).optional(),
    latency: textField('The edge attribute with the latency, if it is not recognised.').optional(),
    unit: latencyUnit,
    measures: measures('one-way'),
    defaultLatency: durationField(
      'One-way latency of a link that has neither a latency nor coordinates.',
      0,
      MAX_LINK_US,
      'a time of at most 60s',
    ).optional(),
  },
);

export const dataSections = {
  topology: topologySchema.optional(),
  latencies: latenciesSchema.optional(),
  traces: listField('Request traces.', traceSchema).optional(),
  outages: listField('Outage logs.', outagesSchema).optional(),
  series: namedField('Named time series, such as carbon intensities.', NAME, seriesSchema).optional(),
};

export type Trace = z.output<typeof traceSchema>;
export type Latencies = z.output<typeof latenciesSchema>;
export type Outages = z.output<typeof outagesSchema>;
export type Topology = z.output<typeof topologySchema>;
export type Series = z.output<typeof seriesSchema>;
