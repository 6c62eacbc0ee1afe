import { NOTE_CONTESTED, NOTE_DECIDED, NOTE_DIVERGED, NOTE_SETTING } from '../schema/notes.ts';
import { mark } from '../kernel/marks.ts';
import { PARAMETERS, type ParameterName } from '../schema/parameters.ts';
import { noteDecision } from '../base/send.ts';
import { CHANGES } from './documents/changes.ts';
import type { Governance, GovernanceStep } from './state.ts';
import { doesCouncilApply, type Divergence } from './councils/guidance.ts';
import type { ActiveEffects, DecidedSetting } from './rules/effects.ts';
import { isOfCluster } from './rules/scopes.ts';
import type { Track } from './documents/tracks.ts';
import { because, type Reason } from '../wording/reason.ts';
import { findJoinedCouncil } from './councils/following.ts';

/** Consensus and gossip take a few seconds. A decision that arrives later than this is reported as late. */
const LATE_US = 10_000_000;

/** Reports to the observer the entries added since `height`, or a fork. */
export function noteEntries(step: GovernanceStep, { archive }: Governance, height: number): void {
  const { chain, decisions } = archive;
  if (mark('decision-forked', chain.height < height))
    noteDecision(step, NOTE_CONTESTED, `decision ${height}`, step.node.self, '');
  for (const { entry } of decisions.slice(height)) {
    const { proposal, count } = entry;
    if (proposal === null || count === null) continue;
    const { yes, no, abstained, electorate, outcome } = count;
    const why = because('vote-count', entry.height, yes, no, abstained, electorate);
    noteDecision(step, NOTE_DECIDED, proposal.title, proposal.author, why, [], outcome);
  }
}

/** Reports each setting that changed since `before`, with the decision that caused it (R8.2-6). */
export function noteSettings(step: GovernanceStep, state: Governance, before: ActiveEffects): void {
  const { id, rules } = state.archive.chain;
  if (rules.council !== null && findJoinedCouncil(step.state!)?.charter !== id) return;
  const find = ({ settled }: ActiveEffects, { what, name }: DecidedSetting): DecidedSetting | undefined =>
    settled.find((one) => one.what === what && one.name === name);
  const heightOf = ({ decision }: DecidedSetting): number => state.archive.chain.names.indexOf(decision);
  const isGoneBy = (one: DecidedSetting): boolean =>
    isOfCluster(state.archive.charter) || doesCouncilApply(step.state!, one);
  for (const one of state.inForce.settled.filter(isGoneBy)) {
    const last = find(before, one);
    if (last?.decision === one.decision) continue;
    const lateUs = step.now.wallUs - one.fromWallUs;
    const decision = nameDecision(state, one);
    const cause =
      lateUs < LATE_US
        ? because('by-decision', decision)
        : because('by-late-decision', decision, Math.round(lateUs / 1_000_000));
    const isBack = last !== undefined && (isRolledBack(state, last) || heightOf(last) > heightOf(one));
    const why = isBack ? endOf(state, last) : cause;
    noteSetting(step, state, one, last, why);
  }
  for (const last of before.settled.filter(isGoneBy))
    if (find(state.inForce, last) === undefined)
      noteSetting(step, state, { ...last, value: isOffByDefault(last) ? 0 : null }, last, endOf(state, last));
}

/** Reports each new difference between the cluster's decisions and its council's (R8.2-4). */
export function noteDivergences(
  step: GovernanceStep,
  before: readonly Divergence[],
  now: readonly Divergence[],
): void {
  const isKnown = ({ own, council }: Divergence): boolean =>
    before.some((one) => one.own.decision === own.decision && one.council.decision === council.decision);
  const sayBy = (one: DecidedSetting): Reason => {
    const state = [...step.state!.scopes.values()].find(({ archive }) =>
      archive.chain.names.includes(one.decision),
    )!;
    return because('value-by', formatValue(one, one.value!), nameDecision(state, one));
  };
  const { node } = step;
  for (const { own, council } of now.filter((one) => !isKnown(one))) {
    const why = because('council-overridden', sayBy(own), sayBy(council));
    noteDecision(step, NOTE_DIVERGED, subjectOf(own), node.self, why);
  }
}

function endOf(state: Governance, last: DecidedSetting): Reason {
  if (isRolledBack(state, last)) return because('decision-rolled-back');
  return because('decision-expired', nameDecision(state, last));
}

function isRolledBack({ archive }: Governance, { decision }: DecidedSetting): boolean {
  return !archive.chain.names.includes(decision);
}

/** Returns true for a switch that only a decision turns on. */
function isOffByDefault({ what }: DecidedSetting): boolean {
  return ['join', 'protocol', 'ready', 'tariff', 'audits'].includes(CHANGES[what]);
}

function noteSetting(
  step: GovernanceStep,
  state: Governance,
  now: DecidedSetting,
  before: DecidedSetting | undefined,
  why: Reason,
): void {
  const { node } = step;
  const what = CHANGES[now.what];
  // A confirmation is not a setting of its own.
  if (what === 'confirm') return;
  const [is, was] = [now, before].map((one) => one?.value ?? defaultOf(step, state, now));
  const values = isNumber(now)
    ? because('instead-of', formatValue(now, is), formatValue(now, was))
    : formatValue(now, is);
  noteDecision(step, NOTE_SETTING, subjectOf(now), node.self, because('setting-changed', values, why));
}

function subjectOf({ what, name }: DecidedSetting): string {
  return CHANGES[what] === 'parameter' ? name : `${CHANGES[what]} ${name}`.trim();
}

function isNumber({ what }: DecidedSetting): boolean {
  return ['parameter', 'limit', 'track', 'threshold'].includes(CHANGES[what]);
}

function formatValue(of: DecidedSetting, value: number): Reason {
  if (isNumber(of)) return formatNumber(value, of.name);
  return value === 0 ? because('suspended') : because('in-force');
}

function defaultOf(
  { node }: GovernanceStep,
  { archive }: Governance,
  { what, name }: DecidedSetting,
): number {
  const { parameters, genesis } = node.given;
  if (CHANGES[what] === 'parameter') return parameters[name as ParameterName];
  if (CHANGES[what] === 'threshold') return genesis.threshold;
  const [track, field] = name.split('.');
  if (CHANGES[what] === 'limit') return PARAMETERS[track as ParameterName][field as 'least' | 'most'];
  if (CHANGES[what] !== 'track') return 1;
  return Number(archive.charter.tracks.find((one) => one.name === track)?.[field as keyof Track] ?? 0);
}

/** Formats a value in the unit that its name's suffix implies. */
function formatNumber(value: number, name: string): Reason {
  if (name.endsWith('Us')) return because('seconds', value);
  return name.endsWith('Ppm') ? because('percent', value) : String(value);
}

function nameDecision({ archive }: Governance, { decision }: DecidedSetting): Reason {
  const height = archive.chain.names.indexOf(decision);
  return because('decision', archive.decisions[height - 1]?.entry.proposal?.title ?? '', height);
}
