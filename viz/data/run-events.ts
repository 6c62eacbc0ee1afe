import type { Decisions } from '../../sim/record/decisions.ts';
import type { Fact, FrameHeader } from '../../sim/record/frame.ts';
import type { NamedViolation } from '../../sim/checks/checker.ts';
import type { DebtReport } from '../../sim/people/economy/creditors.ts';
import { formatMoney } from '../words/money.ts';
import type { FailureGroup } from './failures.ts';
import { describeOutcome } from '../decisions/decision-text.ts';
import { Histories } from './histories.ts';
import { labelOfCluster } from '../words/sentences.ts';
import { describeViolation } from '../words/violations.ts';
import { TRUST_LEVELS } from '../words/trust.ts';

export type EventKind =
  | 'violation'
  | 'release'
  | 'rollback'
  | 'withdrawal'
  | 'deletion'
  | 'certificate'
  | 'trust'
  | 'decision'
  | 'contested'
  | 'removed'
  | 'readmitted'
  | 'bill'
  | 'payment'
  | 'debt';

export interface RunEvent {
  readonly atUs: number;
  readonly kind: EventKind;
  readonly text: string;
  /** The subject to open in the inspector, if any. */
  readonly subject: {
    readonly kind: Fact['sort'] | 'request' | 'proposal' | 'cluster' | 'violation';
    readonly name: string;
  } | null;
  /** For `trust` events, the new level (1 to 4). */
  readonly level?: number;
}

/** Returns a run's invariant violations and notable state changes, in time order. */
export function findEvents(
  facts: readonly Fact[],
  found: readonly NamedViolation[],
  header: FrameHeader,
): RunEvent[] {
  const validator = new EventFinder(header);
  const events = facts.flatMap((fact) => validator.take(fact) ?? []);
  const violations = found.map(({ atUs, invariant, tier, what, request }, i): RunEvent => {
    const subject =
      request === undefined
        ? { kind: 'violation' as const, name: String(i + 1) }
        : { kind: 'request' as const, name: request };
    const label = tier === undefined ? '' : ` (${tier === 'guarantee' ? tier : 'internal check'})`;
    return { atUs, kind: 'violation', text: `${invariant}${label}: ${describeViolation(what)}`, subject };
  });
  return [...violations, ...events].sort((left, right) => left.atUs - right.atUs);
}

/** Returns an event for each decision and for each conflict in a decision log. */
export function findDecisions({ proposals }: Decisions, header: FrameHeader): RunEvent[] {
  return proposals.flatMap((proposal) => {
    const { id, cluster, title, entries } = proposal;
    const label = labelOfCluster(header, cluster);
    const subject = { kind: 'proposal' as const, name: id };
    return entries.flatMap((entry): RunEvent[] => [
      {
        atUs: entry.atUs,
        kind: 'decision',
        text: `${label}, “${title}”: ${describeOutcome(proposal, entry)}`,
        subject,
      },
      ...(entry.contestedUs === null
        ? []
        : [{ atUs: entry.contestedUs, kind: 'contested' as const, text: `${label}, “${title}”`, subject }]),
    ]);
  });
}

/** Returns an event whenever a vote's removal of a node takes effect or ends. */
export function findRemovals({ rules }: Decisions): RunEvent[] {
  const removedIn = new Map<string, string[]>();
  return rules.flatMap(({ cluster, sinceUs: atUs, settings }) => {
    const before = removedIn.get(cluster) ?? [];
    const after = settings
      .filter(({ what, value }) => what === 'node' && value === 0)
      .map(({ name }) => name);
    removedIn.set(cluster, after);
    const tell = (kind: EventKind, name: string, text: string): RunEvent => {
      return { atUs, kind, text: `${name} ${text}`, subject: { kind: 'node', name } };
    };
    return [
      ...after.flatMap((name) =>
        before.includes(name) ? [] : tell('removed', name, 'was removed by a vote'),
      ),
      ...before.flatMap((name) =>
        after.includes(name) ? [] : tell('readmitted', name, 'may be a member again'),
      ),
    ];
  });
}

/** Returns an event for each bill between clusters, for each payment, and for the first refusal because of debt. */
export function findDebts(
  debts: readonly DebtReport[],
  refusals: FailureGroup | undefined,
  header: FrameHeader,
): RunEvent[] {
  const events = debts.flatMap(
    ({ creditor, debtor, currency, micros, issuedUs, paidUs, paidMicros }): RunEvent[] => {
      const [to, from] = [creditor, debtor].map((name) => labelOfCluster(header, name));
      const subject = { kind: 'cluster' as const, name: debtor };
      const paid = `${to} received ${formatMoney(paidMicros)} ${currency} for its bill to ${from}`;
      return [
        {
          atUs: issuedUs,
          kind: 'bill',
          text: `${from} owes ${to} ${formatMoney(micros)} ${currency}`,
          subject,
        },
        ...(paidUs === null ? [] : [{ atUs: paidUs, kind: 'payment' as const, text: paid, subject }]),
      ];
    },
  );
  if (refusals === undefined) return events;
  const { firstUs, example, clusters } = refusals;
  const text = `requests from ${labelOfCluster(header, clusters[0])} are refused because of unpaid bills`;
  return [...events, { atUs: firstUs, kind: 'debt', text, subject: { kind: 'request', name: example } }];
}

export function trustEvent(atUs: number, name: string, level: number, why: string): RunEvent {
  const text = `${name} now has trust level ${TRUST_LEVELS[level]}${why === '' ? '' : `: ${why}`}`;
  return { atUs, kind: 'trust', text, subject: { kind: 'node', name }, level };
}

class EventFinder {
  private readonly histories = new Histories();
  private readonly levels: Map<string, number>;
  private readonly versions = new Set<string>();

  constructor({ nodes }: FrameHeader) {
    this.levels = new Map(nodes.map(({ name, trust }) => [name, trust]));
  }

  /** Returns the event for a fact, or null if the fact is not notable. */
  take(fact: Fact): RunEvent | null {
    const isAsked = this.isDeletionRequested(fact);
    this.histories.take(fact);
    const { what, subject: name, node, timeUs: atUs, why } = fact;
    const tell = (kind: EventKind, text: string): RunEvent => {
      return { atUs, kind, text, subject: { kind: fact.sort, name } };
    };
    if (what === 'level') return this.takeLevel(fact);
    if (what === 'model-runs')
      return this.isFirstOfVersion(fact) ? tell('release', `${name} on ${node}: ${why}`) : null;
    if (what === 'model-proven') return tell('release', `${name} passed its canary trial on ${node}: ${why}`);
    if (what === 'model-back') return tell('rollback', `${name} rolled back on ${node}: ${why}`);
    if (what === 'pod-deleted')
      return this.histories.pods.get(name)?.deletedUs === atUs
        ? tell('certificate', `pod ${name} was deleted, and the deletion is certified`)
        : null;
    if (what === 'pod-pending' && !isAsked)
      return tell('deletion', `pod ${name} is pending deletion: ${why}`);
    return null;
  }

  private isDeletionRequested({ subject }: Fact): boolean {
    return (this.histories.pods.get(subject)?.deletionSinceUs ?? null) !== null;
  }

  private takeLevel({ subject: name, level, timeUs: atUs, why }: Fact): RunEvent | null {
    if (this.levels.get(name) === level) return null;
    this.levels.set(name, level);
    return trustEvent(atUs, name, level, why);
  }

  /** Returns true the first time a version runs, unless it was already installed when the run started. */
  private isFirstOfVersion({ subject, node, timeUs }: Fact): boolean {
    const key = `${subject} ${this.histories.models.get(subject)?.get(node)?.version ?? ''}`;
    if (this.versions.has(key)) return false;
    this.versions.add(key);
    return timeUs > STARTED_US;
  }
}

/** By this time, all initial nodes have reported their installed models. */
const STARTED_US = 1_000_000;
