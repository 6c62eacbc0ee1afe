/** Parses and formats the changes in a proposal and the settings of voting tracks. */
import {
  CHANGES,
  numberOfChange,
  type Change,
  type ChangeName,
} from '../../core/governance/documents/changes.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { placeOfSeat } from '../../core/governance/rules/scopes.ts';
import { METHODS } from '../../core/governance/voting/seats.ts';
import { nearestSpelling } from '../../core/kernel/did-you-mean.ts';
import { HOUR_US, NEVER_US, SECOND_US } from '../../core/kernel/time.ts';
import { PARAMETERS, type ParameterName } from '../../core/schema/parameters.ts';
import { TRACK_FIELDS } from '../../formats/track-field-names.ts';
import { DURATION, formatDuration, parseQuantity, SHARE } from '../../formats/units.ts';
import { fractionToPercent } from '../../formats/vote-shares.ts';
import type { DecisionLog } from './decision-log.ts';

const DAY_US = 24 * HOUR_US;
type Unit = 'us' | 'ppm' | 'count' | 'flag';

function unitOf(name: string): Unit {
  if (name.endsWith('Us')) return 'us';
  if (name.endsWith('Ppm')) return 'ppm';
  return name === 'endsEarly' ? 'flag' : 'count';
}

/** A parser for each unit. It returns null for invalid text. */
const READERS: Record<Unit, { readonly expected: string; read(text: string): number | null }> = {
  us: { expected: DURATION.expected, read: (text) => parseQuantity(DURATION, text) },
  ppm: { expected: SHARE.expected, read: (text) => parseQuantity(SHARE, text) },
  count: { expected: 'a whole number', read: (text) => (/^\d{1,15}$/.test(text) ? Number(text) : null) },
  flag: { expected: 'yes or no', read: (text) => (text === 'yes' ? 1 : text === 'no' ? 0 : null) },
};

function readNumber(text: string, unit: Unit, what: string): number {
  const { expected, read } = READERS[unit];
  const value = read(text);
  if (value !== null) return value;
  throw new RangeError(`${what}=${text}: ${expected} is expected`);
}

export function formatNumber(value: number, unit: Unit): string {
  if (unit === 'ppm') return `${value / 10_000}%`;
  if (unit === 'flag') return value === 0 ? 'no' : 'yes';
  return unit === 'us' ? describeDuration(value) : String(value);
}

export function describeDuration(us: number): string {
  if (us === NEVER_US) return 'permanent';
  if (us >= DAY_US && us % DAY_US === 0) return `${us / DAY_US}d`;
  // Long durations are rounded, because their fractions of a second only result from scaling.
  return formatDuration(us > 10 * SECOND_US ? Math.round(us / SECOND_US) * SECOND_US : us);
}

function keyOfField(field: string): string {
  return Object.entries(TRACK_FIELDS).find(([, name]) => name === field)?.[0] ?? field;
}

/** Parses a track setting such as `policy.ballot=3d`. Throws RangeError. */
export function readTrackRule(text: string): { track: string; word: string; field: string; value: number } {
  const [, track, word, value] = /^([^.=]+)\.([^.=]+)=(.+)$/.exec(text) ?? [];
  if (track === undefined || word === undefined || value === undefined)
    throw new RangeError(`${text}: expected TRACK.SETTING=VALUE, e.g. policy.ballot=3d`);
  const words = Object.keys(TRACK_FIELDS);
  const field = (TRACK_FIELDS as Record<string, string>)[word];
  if (field === undefined) throw new RangeError(`unknown track rule ${word}${spellingHint(word, words)}`);
  const unit = unitOf(field);
  return {
    track,
    word,
    field,
    value: readNumber(unit === 'ppm' ? fractionToPercent(value) : value, unit, `${track}.${word}`),
  };
}

export function spellingHint(word: string, known: readonly string[]): string {
  const near = nearestSpelling(word, known);
  return near === null ? `; there are ${known.join(', ')}` : `: do you mean ${near}?`;
}

/** Returns a parameter's scenario key, e.g. `heartbeat` for heartbeatUs. */
export function keyOfParameter(name: string): string {
  return name.replace(/(Us|Ppm)$/, '');
}

export function formatParameter(name: string, value: number): string {
  return formatNumber(value, PARAMETERS[name as ParameterName]?.unit ?? 'count');
}

export function changeOf(what: ChangeName, fields: Partial<Change>): Change {
  return {
    what: numberOfChange(what),
    name: '',
    value: null,
    subject: null,
    validator: null,
    threshold: null,
    isLasting: null,
    losesData: null,
    ...fields,
  };
}

/** The application of a prospective operator. */
export interface Candidate {
  readonly name: string;
  readonly operator: string;
  readonly validator: string;
  readonly boot: number;
}

/** The requested changes, as typed on the command line. */
export interface ChangeOptions {
  readonly set?: readonly string[];
  readonly admit?: readonly Candidate[];
  readonly remove?: readonly string[];
  readonly removeNode?: readonly string[];
  readonly readmitNode?: readonly string[];
  readonly threshold?: number;
  readonly rule?: readonly string[];
  readonly modelExport?: readonly string[];
  readonly peering?: readonly string[];
  readonly modelVersion?: readonly string[];
  readonly join?: readonly string[];
  /** Node ids. */
  readonly attestor?: readonly string[];
  readonly publisher?: readonly string[];
  readonly auditor?: readonly string[];
  readonly requireAudits?: 'on' | 'off';
  readonly confirm?: readonly string[];
}

export function readChanges(wanted: ChangeOptions, log: DecisionLog): Change[] {
  const { ids } = log;
  return [
    ...(wanted.admit ?? []).map(({ name, operator, validator, boot }) =>
      changeOf('admit-operator', {
        name,
        subject: ids.peerOf(operator),
        validator: ids.peerOf(validator),
        value: boot,
      }),
    ),
    ...(wanted.remove ?? []).map((word) => changeOf('remove-operator', { subject: findOperator(log, word) })),
    ...(wanted.removeNode ?? []).map((id) => changeOf('node', { subject: ids.peerOf(id), value: 0 })),
    ...(wanted.readmitNode ?? []).map((id) => changeOf('node', { subject: ids.peerOf(id), value: 1 })),
    ...(wanted.threshold === undefined ? [] : [changeOf('threshold', { value: wanted.threshold })]),
    ...(wanted.set ?? []).map(readParameter),
    ...(wanted.rule ?? []).map((text) => {
      const { track, field, value } = readTrackRule(text);
      const isForGood = field === 'lastsUs' && value === 0;
      return changeOf('track', { name: `${track}.${field}`, value: isForGood ? NEVER_US : value });
    }),
    ...(wanted.modelExport ?? []).map((text) => readSwitch('export', text)),
    ...(wanted.peering ?? []).map((text) => readSwitch('peering', text)),
    ...(wanted.modelVersion ?? []).map((text) => readSwitch('model', text)),
    ...(wanted.join ?? []).map((text) => readSwitch('join', text)),
    ...(['attestor', 'publisher', 'auditor'] as const).flatMap((role) =>
      (wanted[role] ?? []).map((text) => readRole(role, text, log)),
    ),
    ...(wanted.requireAudits === undefined
      ? []
      : [changeOf('audits', { value: Number(wanted.requireAudits === 'on') })]),
    ...(wanted.confirm ?? []).map((word) => {
      const step = log.steps.find(({ height }) => height === Number(word));
      if (step === undefined) throw new RangeError(`there is no decision ${word}`);
      return changeOf('confirm', { name: log.archive!.chain.names[step.height]! });
    }),
  ];
}

export function findOperator(log: DecisionLog, word: string): number {
  const found = log.findOperator(word);
  if (found !== undefined) return found;
  const names = [...new Set(log.operators.map((one) => log.callOperator(one)))];
  throw new RangeError(`there is no operator ${word}; the operators are ${names.join(', ')}`);
}

export function readParameter(text: string): Change {
  const [word, value] = splitAt(text, 'e.g. retries=5');
  const names = Object.keys(PARAMETERS) as ParameterName[];
  const name = names.find((one) => one === word || keyOfParameter(one) === word);
  if (name === undefined) {
    const near = nearestSpelling(word, names.map(keyOfParameter));
    throw new RangeError(
      `there is no parameter ${word}${near === null ? '; settings --all lists them' : `: do you mean ${near}?`}`,
    );
  }
  // `default` restores each node's configured value.
  if (value === 'default') return changeOf('parameter', { name });
  return changeOf('parameter', { name, value: readNumber(value, PARAMETERS[name].unit, word) });
}

export function readSwitch(what: ChangeName, text: string): Change {
  const [name, value] = splitAt(text, 'so add =on or =off');
  const place = ['off', 'on'].indexOf(value);
  if (place < 0) throw new RangeError(`${text}: expected on or off`);
  return changeOf(what, { name, value: place });
}

function readRole(role: ChangeName, text: string, { ids }: DecisionLog): Change {
  const { name, value } = readSwitch(role, text);
  if (!/^[0-9a-f]{64}$/.test(name))
    throw new RangeError(`--${role} ${text}: expected the id of a key, which has 64 hexadecimal digits`);
  return changeOf(role, { subject: ids.peerOf(name), value });
}

function splitAt(text: string, example: string): [string, string] {
  const at = text.lastIndexOf('=');
  if (at <= 0) throw new RangeError(`${text}: expected NAME=VALUE, ${example}`);
  return [text.slice(0, at), text.slice(at + 1)];
}

export function formatChangeValue({ what, name, value }: Change): string {
  const change = CHANGES[what]!;
  if (value === null) return 'as configured on each node';
  if (change === 'parameter') return formatParameter(name, value);
  if (change === 'track') return formatNumber(value, unitOf(name.split('.')[1]!));
  return change === 'threshold' ? String(value) : value === 1 ? 'on' : 'off';
}

export function describeChange(change: Change, log: DecisionLog): string {
  const { what, name, value, subject, validator } = change;
  const whom = subject === null ? '' : name || log.callOperator(subject);
  const isAppointed = Boolean(log.archive?.charter.council);
  const key = subject === null ? '' : `the key ${fingerprintOf(log.ids.idOf(subject))}`;
  const phrases: Record<ChangeName, () => string> = {
    'admit-operator': () =>
      validator === subject
        ? `${whom} becomes an operator with the key ${fingerprintOf(log.ids.idOf(subject!))}`
        : `${whom} becomes an operator; its validator is ${log.callNode(validator!)}`,
    'remove-operator': () => `${whom} is no longer an operator`,
    threshold: () => `${value} of the operators must sign the admission of a node`,
    node: () =>
      `${name || log.callNode(subject!)} ${value === 1 ? 'may be a member again' : 'is no longer a member'}`,
    attestor: () => `the key ${log.ids.idOf(subject!)} may ${value === 1 ? '' : 'not '}attest trust levels`,
    publisher: () => `the key ${log.ids.idOf(subject!)} may ${value === 1 ? '' : 'not '}publish models`,
    auditor: () => `the key ${log.ids.idOf(subject!)} may ${value === 1 ? '' : 'not '}audit nodes`,
    audits: () => `a node needs ${value === 1 ? 'an' : 'no'} audit to be attested as verified`,
    parameter: () => `${keyOfParameter(name)} is ${formatChangeValue(change)}`,
    track: () => {
      const [track = '', field = ''] = name.split('.');
      return `${keyOfField(field)} of the track ${track} is ${formatNumber(value ?? 0, unitOf(field))}`;
    },
    export: () =>
      `the model ${name} is ${value === 1 ? 'exported according to the peerings' : 'not exported'}`,
    peering: () => `the peering with ${name} is ${value === 1 ? 'in force' : 'suspended'}`,
    model: () => `${shortVersion(name)} may ${value === 1 ? '' : 'not '}run`,
    join: () =>
      `the decisions of ${shortVersion(name)} are ${value === 1 ? '' : 'no longer '}followed${subject === null ? '' : `, and ${log.callOperator(subject)} holds the cluster's seat`}`,
    limit: () => {
      const [parameter = '', end = ''] = name.split('.');
      const bound = value === null ? 'any' : `at ${end} ${formatParameter(parameter, value)}`;
      return `${keyOfParameter(parameter)} is ${bound}, unless a cluster has decided otherwise`;
    },
    stand: () => `${log.callOperator(subject!)} is a candidate for a council seat`,
    seat: () =>
      isAppointed
        ? `${placeOfSeat(name)} has appointed ${key}`
        : `${log.callOperator(subject!)} holds council seat ${placeOfSeat(name)}`,
    recall: () =>
      isAppointed
        ? `${placeOfSeat(name)} has left the council`
        : `the holder of council seat ${placeOfSeat(name)} is recalled`,
    release: () => `${shortVersion(name.split(' ')[1]!)} may run, starting in ${name.split(' ')[0]}`,
    election: () =>
      `the council election setting "${name}" is ${name === 'method' ? METHODS[value ?? 0] : value}`,
    protocol: () =>
      value === 1
        ? `protocol feature ${name} is enabled once it has enough implementations and most clusters are ready`
        : `protocol feature ${name} is disabled`,
    cluster: () => {
      if (isAppointed) return value === 1 ? `${name} has a seat, held by ${key}` : `${name} loses its seat`;
      return value === 1
        ? `cluster ${name} counts in readiness checks for protocol changes, and is represented by ${log.callNode(validator!)}`
        : `cluster ${name} no longer counts in readiness checks for protocol changes`;
    },
    ready: () => {
      const [protocol, cluster = 'the cluster'] = name.split(' ');
      return `${cluster} is ${value === 1 ? '' : 'not '}ready for ${protocol}`;
    },
    implementation: () => {
      const [protocol, program] = name.split(' ');
      return `${program} implements ${protocol}, according to its author ${log.callOperator(subject!)}`;
    },
    objection: () => `the proposer ${value === 1 ? 'objects' : 'no longer objects'} to ${name}`,
    tariff: () => `tariff ${name.slice(0, 12)} applies from its start date`,
    confirm: () => `decision ${log.archive?.chain.names.indexOf(name)} becomes permanent`,
  };
  return phrases[CHANGES[what]!]();
}

function shortVersion(id: string): string {
  return id.replace(/(@(sha256:)?[0-9a-f]{8})[0-9a-f]+$/, '$1…');
}
