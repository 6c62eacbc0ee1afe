import type { Feature, Step } from '../feature/feature.ts';
import { check } from '../kernel/check.ts';
import { kindOf } from '../schema/kinds.ts';
import { CONTROL } from '../schema/message-classes.ts';
import { PARAMETERS, type ParameterName } from '../schema/parameters.ts';
import { countRefusal, REFUSAL_MALFORMED } from '../base/refusals.ts';
import { integer, list, optional, record, text, type Of } from '../kernel/shape.ts';

/** A node's operator overrides protocol parameters at run time. The reply lists all current overrides. */
export const SET = kindOf('REQUEST', 9);
export const SETTINGS = kindOf('RESPONSE', 13);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [SET]: Wanted;
    [SETTINGS]: Settings;
  }
}

const MAX_SETTINGS = Object.keys(PARAMETERS).length;
const name = text(32);
const settingShape = record({ name, value: integer });
const settingsShape = record({ changed: list(settingShape, MAX_SETTINGS) });
export type Settings = Of<typeof settingsShape>;

/** A null value restores the configured one. */
const setBody = record({ wanted: list(record({ name, value: optional(integer) }), MAX_SETTINGS) });
type Wanted = Of<typeof setBody>;

declare module '../feature/node.ts' {
  interface FeatureStates {
    settings: Settings;
  }
}

/** The settings feature. Parameter overrides are stored on disk and included in the node's digest (R8.2-3). */
export const settings: Feature<Settings, Settings> = {
  name: 'settings',
  state: settingsShape,
  disk: settingsShape,
  messages: [
    {
      kind: SET,
      operation: 'set',
      direction: 'operator → own node',
      section: 'R8.2-3',
      body: setBody,
      class: CONTROL,
      costUs: 80,
      sentBy: 'operators',
      on: (step, { wanted }: Wanted, envelope) => {
        if (wanted.every(isInRange)) {
          const before = step.state?.changed ?? [];
          set(step, wanted);
          check?.(
            'state-consistent',
            areApplied(step, [...before, ...wanted]),
            'an operator’s setting is not applied',
          );
          step.reply(envelope, SETTINGS, { changed: step.state?.changed ?? [] });
        } else countRefusal(step.node, REFUSAL_MALFORMED);
      },
    },
    {
      kind: SETTINGS,
      operation: 'settings',
      direction: 'node → operator',
      section: 'R8.2-3',
      body: settingsShape,
      class: CONTROL,
      costUs: 20,
    },
  ],
  onRestored: (step, _, { changed }) => apply(step, changed.filter(isInRange)),
  configure: ({ changed }, { parameters }) => ({
    parameters: { ...parameters, ...Object.fromEntries(changed.map(({ name, value }) => [name, value])) },
  }),
};

function isInRange({ name, value }: Wanted['wanted'][number]): boolean {
  if (!Object.hasOwn(PARAMETERS, name)) return false;
  const { least, most } = PARAMETERS[name as ParameterName];
  return value === null || (value >= least && value <= most);
}

function set(step: Step<Settings>, wanted: Wanted['wanted']): void {
  const values = new Map((step.state?.changed ?? []).map(({ name, value }) => [name, value]));
  for (const { name, value } of wanted)
    if (value === null || value === step.node.given.parameters[name as ParameterName]) values.delete(name);
    else values.set(name, value);
  const changed = [...values]
    .map(([name, value]) => ({ name, value }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
  apply(step, changed);
  step.keep('changed', changed.length === 0 ? null : { changed });
}

function apply(step: Step<Settings>, changed: Settings['changed']): void {
  step.state = changed.length === 0 ? null : { changed };
}

/** Returns true if each parameter has the last of its listed values. Decisions may override a stored value. */
function areApplied({ node, state }: Step<Settings>, all: Wanted['wanted']): boolean {
  return [...new Map(all.map((one) => [one.name as ParameterName, one.value]))].every(([key, value]) => {
    const given = node.given.parameters[key];
    const stored = state?.changed.find((one) => one.name === key)?.value ?? given;
    return (
      stored === (value ?? given) &&
      (node.config.decided !== undefined || node.config.parameters[key] === stored)
    );
  });
}
