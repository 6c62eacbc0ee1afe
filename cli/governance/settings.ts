/** `watershed settings`: prints a node's effective settings, and the decision behind each change. */
import { keyOf, rulesAt, type Effect } from '../../core/governance/rules/rules.ts';
import { CHANGES } from '../../core/governance/documents/changes.ts';
import { type Divergence, isActing } from '../../core/governance/councils/guidance.ts';
import type { DecidedSetting } from '../../core/governance/rules/effects.ts';
import type { Track } from '../../core/governance/documents/tracks.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { PARAMETERS, type ParameterName, type Parameters } from '../../core/schema/parameters.ts';
import { LiveIds } from '../../live/base/identity.ts';
import {
  describeChange,
  formatParameter,
  formatChangeValue,
  keyOfParameter,
} from '../../live/client/change-text.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import { ClusterClient, type ClusterOptions, selectCouncil } from '../connection/cluster-client.ts';
import { printUnconfirmed } from './unconfirmed.ts';
import { formatTime } from './format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { CAPABILITIES } from '../../core/schema/capabilities.ts';
import { isoTime, printJson, type JsonOption } from '../terminal/json.ts';
import { effectsToJson, operatorsToJson } from './log-json.ts';

export async function showSettings(
  node: string | undefined,
  options: ClusterOptions & JsonOption & { readonly all?: boolean },
): Promise<number> {
  const where = node === undefined ? options : { ...options, node };
  const { log, json } = await new ClusterClient(where).read(new LiveIds([]));
  const configured = json['configured'] as Parameters;
  const inForce = json['inForce'] as Parameters;
  if (options.json) {
    const council = readCouncilLog(json, log);
    printJson({
      node: log.node,
      asOf: isoTime(log.wallUs),
      operators: operatorsToJson(log),
      threshold: log.authority.threshold,
      decided: [...effectsToJson(log), ...(council === null ? [] : effectsToJson(council))],
      divergences: json['divergences'] ?? [],
      parameters: inForce,
      configured,
    });
    return 0;
  }
  printLine(`${escapeControls(log.node)} at ${formatTime(log.wallUs)}`);
  const decided = log.archive === null ? [] : describeDecided(log, configured, inForce);
  printUnconfirmed(log);
  decided.push(...describeCouncil(json, log));
  const sayThat = (one: DecidedSetting): string =>
    describeChange({ ...one, subject: null, validator: null }, log);
  const others = (Object.keys(PARAMETERS) as ParameterName[]).filter(
    (name) => !decided.includes(name) && (options.all === true || inForce[name] !== configured[name]),
  );
  for (const name of others) {
    const isOwn = inForce[name] === configured[name];
    const why = isOwn
      ? 'as configured'
      : `overridden by the node's operator; configured ${formatParameter(name, configured[name])}`;
    printLine(`  ${keyOfParameter(name)} is ${formatParameter(name, inForce[name])}: ${why}`);
  }
  for (const { council, own } of (json['divergences'] ?? []) as Divergence[])
    printLine(
      `  the council decided: ${sayThat(council)}; this cluster has not accepted that decision, and uses its own: ${sayThat(own)}`,
    );
  if (log.archive === null && others.length === 0)
    printLine('  all settings are as configured; --all lists them');
  return 0;
}

function readCouncilLog(json: Record<string, unknown>, { ids, node }: DecisionLog): DecisionLog | null {
  const council = json['council'] as { documents?: unknown[] } | null | undefined;
  return council?.documents?.length ? new DecisionLog(selectCouncil(json), ids, node) : null;
}

/** Prints the council's decisions that the cluster has not overridden. Returns the names of the parameters that they set. */
function describeCouncil(json: Record<string, unknown>, own: DecisionLog): string[] {
  const { wallUs } = own;
  const log = readCouncilLog(json, own);
  if (!log?.archive) return [];
  printUnconfirmed(log);
  const { chain } = log.archive;
  const overridden = (json['divergences'] as Divergence[]).map(({ council }) => council);
  return [...rulesAt(chain, chain.effects, wallUs).effects.values()].flatMap(
    ({ change, height, decision, fromWallUs }) => {
      const isOverridden = overridden.some(
        (one) => one.decision === decision && one.name === change.name.split(' ').at(-1),
      );
      if (isOverridden || !isActing(change)) return [];
      const isAdopted = CHANGES[change.what] === 'protocol' && change.value === 1;
      const values = isAdopted
        ? (CAPABILITIES[change.name]?.usual ?? {})
        : { [change.name.split('.')[0]!]: change.value };
      const inForce = json['inForce'] as Record<string, number>;
      const names = Object.entries(values).flatMap(([name, value]) =>
        inForce[name] === value ? [name] : [],
      );
      const defaults = names.map(
        (name) => `, so ${keyOfParameter(name)} is ${formatParameter(name, inForce[name]!)}`,
      );
      const text = isAdopted
        ? `RFC ${change.name} is adopted${defaults.join('')}`
        : describeChange(change, log);
      printLine(
        escapeControls(
          `  ${text}: by decision ${height} of ${log.name} since ${formatTime(fromWallUs, wallUs)}`,
        ),
      );
      return names;
    },
  );
}

/** Prints the operators and the decided settings. Returns the names of the decided parameters. */
function describeDecided(log: DecisionLog, configured: Parameters, inForce: Parameters): string[] {
  const { chain } = log.archive!;
  const { effects, seats, threshold } = rulesAt(chain, chain.effects, log.wallUs);
  const names: string[] = [];
  for (const { operator, validator, votesFromWallUs } of seats)
    printLine(
      `  ${escapeControls(log.callOperator(operator))} is an operator; ${describeValidator(escapeControls(log.callNode(validator)), votesFromWallUs, log.wallUs)}`,
    );
  if (![...effects.values()].some(({ change }) => CHANGES[change.what] === 'threshold'))
    printLine(`  ${threshold} of them must sign the admission of a node`);
  for (const effect of effects.values()) {
    const { change, height, fromWallUs } = effect;
    const name = change.name as ParameterName;
    if ((change.subject !== null && CHANGES[change.what] !== 'join') || CHANGES[change.what] === 'confirm')
      continue;
    const by = `by decision ${height} since ${formatTime(fromWallUs, log.wallUs)}; previously ${formatPreviousValue(log, effect, configured)}`;
    printLine(`  ${escapeControls(describeChange(change, log))}: ${by}`);
    if (CHANGES[change.what] !== 'parameter') continue;
    names.push(name);
    if (inForce[name] !== (change.value ?? configured[name]))
      printLine(`    this node still uses ${formatParameter(name, inForce[name])}`);
  }
  return names;
}

/** Describes an operator's validator, and says so if the operator cannot vote. */
export function describeValidator(validator: string, votesFromWallUs: number, nowUs: number): string {
  if (votesFromWallUs === NEVER_US)
    return `no vote, because validator ${validator} now belongs to another operator`;
  const isNew = votesFromWallUs > nowUs;
  return `validator ${validator}${isNew ? `; may vote from ${formatTime(votesFromWallUs, nowUs)}` : ''}`;
}

/** Formats the value that a change replaced. */
function formatPreviousValue(log: DecisionLog, effect: Effect, configured: Parameters): string {
  const { effects, charter } = log.archive!.chain;
  const { change, fromWallUs } = effect;
  const earlier = effects
    .slice(0, effects.indexOf(effect))
    .findLast((one) => keyOf(one.change) === keyOf(change) && one.untilWallUs > fromWallUs);
  if (earlier !== undefined) return formatChangeValue(earlier.change);
  const [track, field] = change.name.split('.');
  const founding: Partial<Record<(typeof CHANGES)[number], () => number | boolean>> = {
    parameter: () => configured[change.name as ParameterName],
    track: () => charter.tracks.find((one) => one.name === track)![field as keyof Track] as number | boolean,
    threshold: () => log.genesis.threshold,
  };
  const value = founding[CHANGES[change.what]!]?.();
  return value === undefined ? 'as configured' : formatChangeValue({ ...change, value: Number(value) });
}
