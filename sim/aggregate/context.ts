import type { ResolvedUse } from '../extensions/definition.ts';
import type { ResolvedAggregate } from '../scenario/aggregate/resolved-aggregate.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { Hook } from './hook.ts';
import type { Warning } from '../base/warnings.ts';
import { warningOf, type AggregateWarningKind } from './warning-kinds.ts';

export const MICROS = 1_000_000;

/** The scenario, the calendar and the behaviours, which all parts of an aggregate run share. */
export class RunContext {
  readonly scenario: ResolvedScenario;
  readonly settings: ResolvedAggregate;
  readonly investment: Hook<'investmentBehaviours'>;
  readonly opinion: Hook<'opinionBehaviours'>;
  readonly divestment: Hook<'divestmentBehaviours'> | null;
  readonly insolvency: Hook<'insolvencyBehaviours'> | null;
  readonly exit: Hook<'exitBehaviours'> | null;
  /** Warnings about the run, by subject. Only the first one on each subject is kept. */
  readonly warnings = new Map<string, Warning>();
  /** The current month, counted from 0. */
  month = 0;
  private readonly hooks = new Map<string, unknown>();

  constructor(scenario: ResolvedScenario) {
    const { aggregate } = scenario;
    if (aggregate === undefined)
      throw new Error(
        `${scenario.name} is a message-level scenario; set "fidelity: aggregate", or use simulate()`,
      );
    this.scenario = scenario;
    this.settings = aggregate;
    this.investment = new Hook(this, 'investmentBehaviours', aggregate.investment);
    this.opinion = new Hook(this, 'opinionBehaviours', aggregate.opinion);
    const { divestment, insolvency, exit } = aggregate;
    this.divestment = divestment === undefined ? null : new Hook(this, 'divestmentBehaviours', divestment);
    this.insolvency = insolvency === undefined ? null : new Hook(this, 'insolvencyBehaviours', insolvency);
    this.exit = exit === undefined ? null : new Hook(this, 'exitBehaviours', exit);
  }

  /** The start of the current month. */
  get nowUs(): number {
    return this.month * this.settings.monthUs;
  }

  get endUs(): number {
    return this.nowUs + this.settings.monthUs;
  }

  /** Returns a behaviour of subscribers. Groups with the same behaviour and parameters share its state. */
  behaviourOf<K extends 'useBehaviours' | 'churnBehaviours'>(kind: K, use: ResolvedUse): Hook<K> {
    const key = JSON.stringify([kind, use]);
    if (!this.hooks.has(key)) this.hooks.set(key, new Hook(this, kind, use));
    return this.hooks.get(key) as Hook<K>;
  }

  warn(kind: AggregateWarningKind, subject: string, text: string): void {
    if (!this.warnings.has(subject)) this.warnings.set(subject, warningOf(kind, `${subject}: ${text}`));
  }

  /** Returns the month that contains a time. */
  monthAt(us: number): number {
    return Math.floor(us / this.settings.monthUs);
  }
}
