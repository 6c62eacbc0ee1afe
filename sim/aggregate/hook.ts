import { keyOfName } from '../engine/seeds.ts';
import type { ResolvedUse } from '../extensions/definition.ts';
import { guard, type ResultCheck, type RunPosition } from '../extensions/guard.ts';
import type { Definitions, Kind } from '../extensions/kinds.ts';
import { KeyedRandom, randomRoot } from '../extensions/random.ts';
import { findDefinition, type Found } from '../extensions/registry.ts';
import type { AggregateContext } from './definitions.ts';

/** The cluster and the person that a call concerns. */
export type Subject = Pick<AggregateContext, 'cluster' | 'person'>;
export const FEDERATION: Subject = { cluster: null, person: null };

/** `month` counts the completed months. */
type Run = RunPosition & { readonly month: number };

/** A definition together with its parameters, its state and its random streams in one run. */
export class Hook<K extends Kind> {
  readonly name: string;
  readonly definition: Definitions[K];
  readonly parameters: ResolvedUse['parameters'];
  private readonly found: Found<K>;
  private readonly run: Run;
  private readonly root: number;
  private readonly state = {};
  /** Built-in definitions read only their parameters, so all their calls share one context. */
  private readonly builtInContext: AggregateContext;

  constructor(run: Run, kind: K, { name, parameters }: Pick<ResolvedUse, 'name'> & Partial<ResolvedUse>) {
    this.name = name;
    this.found = findDefinition(run.scenario, kind, name);
    this.definition = this.found.definition;
    this.run = run;
    this.parameters = Object.freeze({ ...this.found.definition.parameters, ...parameters });
    this.root = randomRoot(run.scenario.seed, kind);
    this.builtInContext = {
      parameters: this.parameters,
      random: new KeyedRandom(this.root, 0),
      state: this.state,
      month: 0,
      ...FEDERATION,
    };
  }

  /** Calls the definition with the random stream of two keys, and checks the result if it comes from an extension. */
  call<View, Result>(
    invoke: (definition: Definitions[K], view: View, context: AggregateContext) => Result,
    view: View,
    subject: Subject,
    first: number,
    second: number,
    check?: ResultCheck,
  ): Result {
    const { found } = this;
    if (found.extension === null) return invoke(found.definition, view, this.builtInContext);
    return this.callExtension(invoke, view, subject, new KeyedRandom(this.root, first, second), check);
  }

  /** Makes a cluster's monthly call. */
  callFor<View, Result>(
    cluster: string,
    invoke: (definition: Definitions[K], view: View, context: AggregateContext) => Result,
    view: View,
    check: ResultCheck,
  ): Result {
    return this.call(invoke, view, { cluster, person: null }, keyOfName(cluster), this.run.month, check);
  }

  /** This is a separate method because its closure would make every call of a built-in definition allocate. */
  private callExtension<View, Result>(
    invoke: (definition: Definitions[K], view: View, context: AggregateContext) => Result,
    view: View,
    subject: Subject,
    random: KeyedRandom,
    check?: ResultCheck,
  ): Result {
    const { found, parameters, state } = this;
    const { cluster, person } = subject;
    const context = { parameters, random, state, month: this.run.month + 1, cluster, person };
    return guard(found, this.run, () => invoke(found.definition, view, context), check);
  }
}
