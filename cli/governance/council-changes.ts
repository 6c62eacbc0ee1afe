/** Reads the options of `propose` that concern a council: its seats, limits, RFCs and model reviews. */
import { CHANGES, type Change, type ChangeName } from '../../core/governance/documents/changes.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { mayDecide } from '../../core/governance/documents/tracks.ts';
import { rulesAt, type Rules } from '../../core/governance/rules/rules.ts';
import { keyOfJoinTarget } from '../../core/governance/rules/scopes.ts';
import { CAPABILITIES, isCapability } from '../../core/schema/capabilities.ts';
import { readIdentity, signHash, type Identity } from '../../live/base/identity.ts';
import { changeOf, findOperator, readParameter, readSwitch } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { UsageError } from '../terminal/usage.ts';

export interface CouncilOptions {
  readonly seat?: string;
  readonly ready?: string;
  readonly limit?: readonly string[];
  readonly release?: string;
  readonly rfc?: string;
  readonly object?: string;
  readonly implements?: string;
  readonly maintainer?: string;
}

const OF_COUNCIL = ['limit', 'release', 'rfc', 'object', 'implements'] as const;
const OF_CLUSTER = ['seat', 'ready', 'join', 'replaceKey', 'removeNode'] as const;

/** Throws UsageError if an option belongs to the other scope. */
export function checkScope(options: CouncilOptions, isCouncil: boolean): void {
  const stray = (isCouncil ? OF_CLUSTER : OF_COUNCIL).find((name) => name in options);
  const flag = stray?.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`);
  if (flag !== undefined)
    throw new UsageError(
      `--${flag} is decided by ${isCouncil ? 'each cluster; omit' : 'a council; add'} --scope council`,
    );
  if (options.maintainer !== undefined && options.implements === undefined)
    throw new UsageError('--maintainer requires --implements');
}

/** Adds the changes of the council options. `releases` holds the value of --release as `VERSION=REGION`, by hash. */
export function withCouncilChanges(
  given: readonly Change[],
  options: CouncilOptions,
  releases: readonly string[],
  log: DecisionLog,
  identity: Identity,
): Change[] {
  if (!log.isCouncil)
    return [...withMembership(given, options.seat, log), ...readRfc('ready', options.ready)];
  const maker = options.maintainer === undefined ? identity : readIdentity(options.maintainer);
  const changes = [
    ...given.map((change) => asSeatChange(change, log)),
    ...(options.limit ?? []).map(readLimit),
    ...releases.map((text) => readRelease(text, log)),
    ...readRfc('protocol', options.rfc),
    ...readRfc('objection', options.object),
    ...(options.implements === undefined ? [] : [readImplementation(options.implements, log, maker)]),
  ];
  const { tracks } = rulesOf(log);
  const stray = changes.find(({ what }) => !tracks.some((track) => mayDecide(track, what)));
  if (stray !== undefined)
    throw new UsageError(
      `the change "${CHANGES[stray.what]}" is decided by each cluster; omit --scope council`,
    );
  return changes;
}

function rulesOf({ archive, wallUs }: DecisionLog): Rules {
  return rulesAt(archive!.chain, archive!.chain.effects, wallUs);
}

/** Expands `--join council=off`, and names the seat holder in the decision to follow the council. */
function withMembership(given: readonly Change[], seat: string | undefined, log: DecisionLog): Change[] {
  const current = (): string => {
    const joined = rulesOf(log).effects.get('join council')?.change;
    if (joined?.value === 1) return joined.name;
    throw new UsageError(
      `${log.name} belongs to no council; to join one, give --join 'council NAME@HASH=on'`,
    );
  };
  const changes = given.map((one) =>
    CHANGES[one.what] === 'join' && one.name === 'council' ? { ...one, name: current() } : one,
  );
  if (seat === undefined) return changes;
  const subject = findOperator(log, seat);
  if (!log.authority.operators.includes(subject)) throw new UsageError(`${seat} is no longer an operator`);
  const joining = changes.findLast(
    ({ what, name }) => CHANGES[what] === 'join' && keyOfJoinTarget(name) === 'council',
  );
  if (joining?.value === 0)
    throw new UsageError('a cluster that leaves its council has no seat; omit --seat');
  const name = joining?.name ?? current();
  return [...changes.filter((one) => one !== joining), changeOf('join', { name, value: 1, subject })];
}

/** In a council, --admit and --remove name a cluster, so a change of its seat holder does not affect the proposal. */
function asSeatChange(change: Change, log: DecisionLog): Change {
  const { what, name, subject, validator } = change;
  if (CHANGES[what] === 'admit-operator') return changeOf('cluster', { name, subject, validator, value: 1 });
  if (CHANGES[what] !== 'remove-operator') return change;
  const { seats } = rulesOf(log);
  const cluster = log.callOperator(subject!);
  if (seats.every(({ place }) => place !== cluster)) throw new UsageError(`${cluster} has no seat to remove`);
  if (seats.length === 1)
    throw new UsageError('the last seat cannot be removed; leave with --join council=off');
  return changeOf('cluster', { name: cluster, value: 0 });
}

function readLimit(text: string): Change {
  const [, parameter, end, bound] = /^(\w+)\.(least|most)=(.+)$/.exec(text) ?? [];
  if (parameter === undefined)
    throw new UsageError(`--limit ${text}: expected PARAMETER.least=VALUE or PARAMETER.most=VALUE`);
  const { name, value } = readParameter(`${parameter}=${bound}`);
  return changeOf('limit', { name: `${name}.${end}`, value });
}

/** Opening a review stops nothing, or one seat could stop any model. A majority must first require approval. */
function readRelease(text: string, log: DecisionLog): Change {
  const [, version, region] = /^(.*)=([a-z0-9-]+)$/.exec(text) ?? [];
  if (region === undefined || ['on', 'off'].includes(region))
    throw new UsageError('--release: expected VERSION, or VERSION=REGION with a top-level region such as eu');
  const { effects, seats } = rulesOf(log);
  const required =
    effects.get('parameter modelApproval')?.change.value ??
    effects.get('limit modelApproval.least')?.change.value;
  if (required !== 1)
    throw new UsageError(
      'models run without review until the council requires it; first pass --scope council --set modelApproval=1, and wait until that is in force',
    );
  if (effects.get(`model ${version}`)?.change.value === 1)
    throw new UsageError(`${version} is already approved; to ban it, use --model-version VERSION=off`);
  if (seats.length === 1)
    throw new UsageError('the council has no other seat to review the model; use --model-version');
  return changeOf('release', { name: `${region} ${version}`, value: 1 });
}

function readRfc(what: ChangeName, text: string | undefined): Change[] {
  return text === undefined ? [] : [readSwitch(what, text.includes('=') ? text : `${text}=on`)];
}

function readImplementation(text: string, { ids, archive }: DecisionLog, identity: Identity): Change {
  const [, protocol, program] = /^([a-z0-9-]{1,32})=([!-~]{1,64})$/.exec(text) ?? [];
  if (protocol === undefined || program === undefined)
    throw new UsageError(
      `--implements ${text}: expected RFC=PROGRAM without spaces, e.g. overflow=watershed`,
    );
  const maker = ids.peerOf(identity.id);
  const hash = nameOf(ids, 'implementation', { chain: archive!.chain.id, protocol, program, maker });
  return changeOf('implementation', {
    name: `${protocol} ${program} ${signHash(identity, hash)}`,
    subject: maker,
    value: 1,
  });
}

/** Warns about RFCs that this release does not implement. */
export function findCouncilWarnings(changes: readonly Change[]): string[] {
  return changes.flatMap(({ what, name, value }) => {
    if (value !== 1) return [];
    if (!['protocol', 'ready'].includes(CHANGES[what]!) || isCapability(name)) return [];
    return [
      `warning: this release implements ${Object.keys(CAPABILITIES).join(', ')}, but not ${name}; a cluster counts as ready only once its council validator implements it`,
    ];
  });
}
