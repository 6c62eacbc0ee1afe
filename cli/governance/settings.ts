/** `watershed settings`: what is in force at a node, by which decision, since when, and what it was before. */
import { keyOf, rulesAt, type Effect } from '../../core/governance/rules/rules.ts';
import { CHANGES } from '../../core/governance/rules/changes.ts';
import type { Divergence } from '../../core/governance/councils/guidance.ts';
import type { Settled } from '../../core/governance/effects.ts';
import type { Track } from '../../core/governance/rules/tracks.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { PARAMETERS, type ParameterName, type Parameters } from '../../core/schema/parameters.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { sayChange, sayParameter, sayValue, wordOfParameter } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { ClusterAt, type ClusterWhere } from './cluster-client.ts';
import { sayTime } from './format.ts';
import { quoted, say } from '../terminal/lines.ts';

export async function showSettings(
  node: string | undefined,
  options: ClusterWhere & { readonly all?: boolean },
): Promise<number> {
  const where = node === undefined ? options : { ...options, node };
  const { log, told } = await new ClusterAt(where).read(new LiveIds([]));
  const configured = told['configured'] as Parameters;
  const inForce = told['inForce'] as Parameters;
  say(`${quoted(log.node)} at ${sayTime(log.wallUs)}`);
  const decided = log.archive === null ? [] : describeDecided(log, configured, inForce);
  const sayThat = (one: Settled): string => sayChange({ ...one, subject: null, teller: null }, log);
  const others = (Object.keys(PARAMETERS) as ParameterName[]).filter(
    (name) => !decided.includes(name) && (options.all === true || inForce[name] !== configured[name]),
  );
  for (const name of others) {
    const isOwn = inForce[name] === configured[name];
    const why = isOwn
      ? 'as configured'
      : `set by whoever runs it; configured ${sayParameter(name, configured[name])}`;
    say(`  ${wordOfParameter(name)} is ${sayParameter(name, inForce[name])}: ${why}`);
  }
  for (const { council, own } of (told['divergences'] ?? []) as Divergence[])
    say(
      `  the council has decided: ${sayThat(council)}; this cluster has not accepted that: ${sayThat(own)}`,
    );
  if (log.archive === null && others.length === 0)
    say('  goes by all that it was configured with; --all lists that');
  return 0;
}

/** Who decides, and what has been decided. Returns the parameters that are among it. */
function describeDecided(log: DecisionLog, configured: Parameters, inForce: Parameters): string[] {
  const { chain } = log.archive!;
  const { effects, seats, threshold } = rulesAt(chain, chain.effects, log.wallUs);
  const names: string[] = [];
  for (const { operator, teller, votesFromWallUs } of seats)
    say(
      `  ${quoted(log.callOperator(operator))} is an operator; ${sayVote(quoted(log.callNode(teller)), votesFromWallUs, log.wallUs)}`,
    );
  if (![...effects.values()].some(({ change }) => CHANGES[change.what] === 'threshold'))
    say(`  ${threshold} of them must sign the admission of a node`);
  for (const effect of effects.values()) {
    const { change, height, fromWallUs } = effect;
    const name = change.name as ParameterName;
    if (change.subject !== null || CHANGES[change.what] === 'confirm') continue;
    const by = `by decision ${height} since ${sayTime(fromWallUs, log.wallUs)}; ${sayBefore(log, effect, configured)} before`;
    say(`  ${quoted(sayChange(change, log))}: ${by}`);
    if (CHANGES[change.what] !== 'parameter') continue;
    names.push(name);
    if (inForce[name] !== (change.value ?? configured[name]))
      say(`    this node still goes by ${sayParameter(name, inForce[name])}`);
  }
  return names;
}

/** Which node counts for an operator, and whether it may vote yet. */
export function sayVote(teller: string, votesFromWallUs: number, nowUs: number): string {
  if (votesFromWallUs === NEVER_US) return `${teller} counts for another by now, so it has no vote`;
  const isNew = votesFromWallUs > nowUs;
  return `${teller} counts for it${isNew ? `; it votes from ${sayTime(votesFromWallUs, nowUs)} on` : ''}`;
}

/** What held when a change took effect. */
function sayBefore(log: DecisionLog, effect: Effect, configured: Parameters): string {
  const { effects, charter } = log.archive!.chain;
  const { change, fromWallUs } = effect;
  const earlier = effects
    .slice(0, effects.indexOf(effect))
    .findLast((one) => keyOf(one.change) === keyOf(change) && one.untilWallUs > fromWallUs);
  if (earlier !== undefined) return sayValue(earlier.change);
  const [track, field] = change.name.split('.');
  const founding: Partial<Record<(typeof CHANGES)[number], () => number | boolean>> = {
    parameter: () => configured[change.name as ParameterName],
    track: () => charter.tracks.find((one) => one.name === track)![field as keyof Track] as number | boolean,
    threshold: () => log.genesis.threshold,
  };
  const value = founding[CHANGES[change.what]!]?.();
  return value === undefined ? 'as configured' : sayValue({ ...change, value: Number(value) });
}
