import { didYouMean, nearestSpelling } from '../../core/kernel/did-you-mean.ts';
import { INVARIANT_NAMES } from '../invariants/names.ts';
import { BUILT_INS, REPLACEABLE } from './built-ins.ts';
import { ExtensionError } from './extension-error.ts';
import { describeValue, isPromise } from './guard.ts';
import { KINDS, type Extension, type Kind } from './kinds.ts';
import type { LoadedExtension } from './registry.ts';

const NAME = /^[a-z][a-z0-9-]{0,63}$/;
const KIND_NAMES = Object.keys(KINDS) as Kind[];

/** The names of built-in metrics and invariants, which are not in `BUILT_INS`. Other metrics have spaces or capitals. */
const RESERVED: Partial<Record<Kind, readonly string[]>> = {
  metrics: ['requests', 'answered', 'messages', 'decisions', 'captured', 'blocked', 'served'],
  invariants: INVARIANT_NAMES,
};

type Fields = Readonly<Record<string, unknown>>;

function isMap(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isPromise(value);
}

/** Checks a module's default export. Throws ExtensionError with every mistake. */
export function checkExtension(file: string, exported: unknown): Extension {
  const mistakes = findMistakes(exported);
  if (mistakes.length === 0) return exported as Extension;
  throw new ExtensionError(mistakes.map((mistake) => `${file}: ${mistake}`).join('\n'));
}

function findMistakes(exported: unknown): string[] {
  if (!isMap(exported)) {
    const found =
      exported === undefined
        ? 'there is no default export'
        : `the default export is ${describeExport(exported)}`;
    return [`${found}; write "export default defineExtension({ ... })"`];
  }
  if (Object.keys(exported).length === 0)
    return [`the extension is empty; define one of ${KIND_NAMES.join(', ')}`];
  return Object.entries(exported).flatMap(([key, named]) => {
    const kind = KIND_NAMES.find((one) => one === key);
    if (kind === undefined) return [describeUnknown(key, KIND_NAMES)];
    if (!isMap(named))
      return [`${kind} is ${describeValue(named)}; expected an object of definitions by name`];
    return Object.entries(named).flatMap(([name, definition]) =>
      checkDefinition(kind, name, definition).map((mistake) => `${KINDS[kind].label} "${name}": ${mistake}`),
    );
  });
}

function describeExport(exported: unknown): string {
  return isPromise(exported) ? 'a promise' : describeValue(exported);
}

function describeUnknown(key: string, known: readonly string[]): string {
  return `unknown key "${key}"; ${didYouMean(nearestSpelling(key, known)) || `expected one of ${known.join(', ')}`}`;
}

function checkDefinition(kind: Kind, name: string, definition: unknown): string[] {
  const { required, optional, fields = [] } = KINDS[kind];
  const functions = [...required, ...optional];
  if (!NAME.test(name))
    return ['a name must have at most 64 lower-case letters, digits and hyphens, e.g. my-rule'];
  const isBuiltIn = Object.hasOwn(BUILT_INS[kind], name) && REPLACEABLE[kind]?.includes(name) !== true;
  if (isBuiltIn || RESERVED[kind]?.includes(name) === true)
    return ['this is the name of a built-in definition; choose another name'];
  if (!isMap(definition))
    return [
      `the definition is ${describeValue(definition)}; expected an object such as { ${functions[0]}(view) { ... } }`,
    ];
  const known = [...functions, ...fields, 'parameters'];
  const unknown = Object.keys(definition).filter((key) => !known.includes(key));
  if (unknown.length > 0) return unknown.map((key) => describeUnknown(key, known));
  if (required.length === 0 && optional.length > 0 && optional.every((key) => definition[key] === undefined))
    return [`it has no function; add ${optional.join(' or ')}`];
  return [
    ...functions.flatMap((key) => checkFunction(key, definition[key], required.includes(key))),
    ...TEXT_FIELDS.filter((key) => !['undefined', 'string'].includes(typeof definition[key])).map(
      (key) => `${key} is ${describeValue(definition[key])}; expected a string`,
    ),
    ...checkParameters(definition['parameters']),
  ];
}

const TEXT_FIELDS = ['meaning', 'unit', 'statement'];

function checkFunction(key: string, value: unknown, isRequired: boolean): string[] {
  if (value === undefined) return isRequired ? [`the function "${key}" is missing`] : [];
  if (typeof value !== 'function') return [`${key} is ${describeValue(value)}; expected a function`];
  return value.constructor.name === 'AsyncFunction'
    ? [`${key} is async, but a simulation cannot wait; remove "async"`]
    : [];
}

function checkParameters(parameters: unknown = {}): string[] {
  if (!isMap(parameters))
    return [`parameters is ${describeValue(parameters)}; expected an object of defaults`];
  return Object.entries(parameters).flatMap(([key, value]) => {
    if (key === 'name')
      return ['a parameter cannot be called "name", because scenarios select the definition with that key'];
    if (Number.isFinite(value) || typeof value === 'string' || typeof value === 'boolean') return [];
    return [
      `the default of ${key} is ${describeValue(value)}; expected a finite number, a string, true or false`,
    ];
  });
}

/** Throws ExtensionError if two extensions define the same name. */
export function checkDistinctNames(extensions: readonly LoadedExtension[]): void {
  for (const kind of KIND_NAMES) {
    const owners = new Map<string, string>();
    for (const { name: file, definitions } of extensions)
      for (const name of Object.keys(definitions[kind] ?? {})) {
        if (owners.has(name))
          throw new ExtensionError(
            `${owners.get(name)} and ${file} both define the ${KINDS[kind].label} "${name}"; rename one of them`,
          );
        owners.set(name, file);
      }
  }
}
