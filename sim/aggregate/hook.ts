import type { HookContext, ResolvedUse } from '../extensions/definition.ts';
import { guard, type ResultCheck, type RunPosition } from '../extensions/guard.ts';
import type { Definitions, Kind } from '../extensions/kinds.ts';
import { KeyedRandom, randomRoot } from '../extensions/random.ts';
import { findDefinition, type Found } from '../extensions/registry.ts';

/** A definition together with its parameters and its random streams in one run. */
export class Hook<K extends Kind> {
  readonly name: string;
  readonly definition: Definitions[K];
  private readonly found: Found<K>;
  private readonly run: RunPosition;
  private readonly parameters: ResolvedUse['parameters'];
  private readonly root: number;
  /** Built-in definitions take no random samples, so all their calls share one context. */
  private readonly builtInContext: HookContext;

  constructor(
    run: RunPosition,
    kind: K,
    { name, parameters }: Pick<ResolvedUse, 'name'> & Partial<ResolvedUse>,
  ) {
    this.name = name;
    this.found = findDefinition(run.scenario, kind, name);
    this.definition = this.found.definition;
    this.run = run;
    this.parameters = Object.freeze({ ...this.found.definition.parameters, ...parameters });
    this.root = randomRoot(run.scenario.seed, kind);
    this.builtInContext = { parameters: this.parameters, random: new KeyedRandom(this.root, 0) };
  }

  /** Calls the definition with the random stream of two keys, and checks the result if it comes from an extension. */
  call<View, Result>(
    invoke: (definition: Definitions[K], view: View, context: HookContext) => Result,
    view: View,
    first: number,
    second: number,
    check?: ResultCheck,
  ): Result {
    const { found } = this;
    if (found.extension === null) return invoke(found.definition, view, this.builtInContext);
    return this.callExtension(invoke, view, new KeyedRandom(this.root, first, second), check);
  }

  /** This is a separate method because its closure would make every call of a built-in definition allocate. */
  private callExtension<View, Result>(
    invoke: (definition: Definitions[K], view: View, context: HookContext) => Result,
    view: View,
    random: KeyedRandom,
    check?: ResultCheck,
  ): Result {
    const { found, parameters } = this;
    return guard(found, this.run, () => invoke(found.definition, view, { parameters, random }), check);
  }
}
