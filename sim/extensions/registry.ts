import { didYouMean, nearestSpelling } from '../../core/kernel/did-you-mean.ts';
import { BUILT_INS } from './built-ins.ts';
import type { ExtensionId } from './definition.ts';
import { ExtensionError } from './extension-error.ts';
import { KINDS, type Definitions, type Extension, type Kind } from './kinds.ts';

/** An extension whose module has been evaluated. */
export interface LoadedExtension extends ExtensionId {
  /** The entry file. */
  readonly path: string;
  readonly definitions: Extension;
  /** Evaluates the module again. It is absent if the module has a top-level `await`, because runs start synchronously. */
  readonly instantiate?: () => Extension;
  /** Returns the source position at which an error was thrown, e.g. `my-rules.ts:12`, or '' if it is unknown. */
  locate(error: unknown): string;
}

/** A definition and its origin. It is frozen, so checkpoints share it instead of copying it. */
export interface Found<K extends Kind = Kind> {
  readonly kind: K;
  readonly name: string;
  /** Null for a built-in definition. */
  readonly extension: LoadedExtension | null;
  readonly definition: Definitions[K];
}

/** A resolved scenario, or anything else that lists extensions. */
export interface UsesExtensions {
  readonly extensions?: readonly ExtensionId[];
}

/** The extensions that this thread has loaded, by hash. A run sees only those that its scenario lists. */
const loaded = new Map<string, LoadedExtension>();

export function registerExtension(extension: LoadedExtension): void {
  loaded.set(extension.hash, extension);
}

/** Returns what a resolved scenario records of its extensions. The order of the argument does not matter. */
export function identifyExtensions(extensions: readonly ExtensionId[]): ExtensionId[] {
  return extensions
    .map(({ name, hash }) => ({ name, hash }))
    .sort((left, right) => (left.name + left.hash < right.name + right.hash ? -1 : 1));
}

/** The module instances of each run, by the `extensions` of the run's own copy of its scenario. */
const instances = new WeakMap<readonly ExtensionId[], LoadedExtension[]>();

/** Returns a copy of the scenario whose extensions have fresh module state. Every run calls this when it starts. */
export function withFreshExtensions<Scenario extends UsesExtensions>(scenario: Scenario): Scenario {
  if (scenario.extensions === undefined) return scenario;
  const extensions = [...scenario.extensions];
  const fresh = extensionsOf({ extensions }).map((one) => ({
    ...one,
    definitions: one.instantiate?.() ?? one.definitions,
  }));
  instances.set(extensions, fresh);
  return { ...scenario, extensions };
}

/** Returns a scenario's extensions. Throws ExtensionError if one has not been loaded. */
export function extensionsOf({ extensions = [] }: UsesExtensions): LoadedExtension[] {
  if (instances.has(extensions)) return instances.get(extensions)!;
  return extensions.map((id) => {
    const other = findLoaded(id);
    if (other?.hash === id.hash) return other;
    const found = other === undefined ? 'it is not loaded' : `the loaded one has hash ${shortHash(other)}`;
    throw new ExtensionError(
      `the scenario needs the extension ${describeExtension(id)}, but ${found}; pass that version with --extension`,
    );
  });
}

/** Returns the loaded extension with this hash, or else one with the same name. */
export function findLoaded(id: ExtensionId): LoadedExtension | undefined {
  return loaded.get(id.hash) ?? [...loaded.values()].find(({ name }) => name === id.name);
}

function shortHash({ hash }: ExtensionId): string {
  return hash.slice(0, 12);
}

export function describeExtension(id: ExtensionId): string {
  return `${id.name} (hash ${shortHash(id)})`;
}

/** Lists the definitions of one kind that a scenario can use: the built-in ones, then those of its extensions. */
export function listDefinitions<K extends Kind>(scenario: UsesExtensions, kind: K): Found<K>[] {
  const added = listAdded(scenario, kind);
  const builtIn = describeAll(kind, null, BUILT_INS[kind]);
  return [...builtIn.filter((one) => added.every(({ name }) => name !== one.name)), ...added];
}

function listAdded<K extends Kind>(scenario: UsesExtensions, kind: K): Found<K>[] {
  return extensionsOf(scenario).flatMap((one) => describeAll(kind, one, one.definitions[kind] ?? {}));
}

function describeAll<K extends Kind>(kind: K, extension: Found<K>['extension'], named: object): Found<K>[] {
  return Object.entries(named as Record<string, Definitions[K]>).map(([name, definition]) =>
    Object.freeze({ kind, name, extension, definition }),
  );
}

/** Looks up a definition. Call it once per run. Throws ExtensionError if there is none with this name. */
export function findDefinition<K extends Kind>(scenario: UsesExtensions, kind: K, name: string): Found<K> {
  return findAmong(listDefinitions(scenario, kind), kind, name);
}

/** Like `findDefinition`, for invariants, which only extensions define. */
export function findInvariant(scenario: UsesExtensions, name: string): Found<'invariants'> {
  return findAmong(listAdded(scenario, 'invariants'), 'invariants', name);
}

function findAmong<K extends Kind>(all: readonly Found<K>[], kind: K, name: string): Found<K> {
  const found = all.find((one) => one.name === name);
  if (found !== undefined) return found;
  const names = all.map((one) => one.name);
  throw new ExtensionError(`there is no ${KINDS[kind].label} "${name}"; ${hintForUnknown(name, names)}`);
}

export function hintForUnknown(name: string, known: readonly string[]): string {
  const guess = didYouMean(nearestSpelling(name, known));
  return guess === ''
    ? 'if an extension defines it, pass its file with --extension'
    : `${guess} If an extension defines it, pass its file with --extension`;
}
