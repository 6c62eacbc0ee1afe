import { NO_REFUSALS, REFUSAL_LATE, REFUSALS } from '../../../core/base/refusals.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { ERROR_CODES, REJECTION_CODES } from '../../../core/schema/outcomes.ts';
import { because, explain, type Reason } from '../../../core/wording/reason.ts';
import { nameAccount } from '../../base/names.ts';
import type { Machine } from '../../world/machine.ts';
import type { Watcher, World } from '../../world/world.ts';

/** A node's decision or refusal. If the node repeated it, this is the last of `count` occurrences. */
export interface Activity {
  readonly atUs: number;
  readonly text: string;
  readonly count: number;
}

/**
 * The number of entries shown for each category. Separate quotas keep frequent entries from hiding rare ones. An entry is
 * also in `peer` if it mentions a node that the failure names, and in `subject` if it mentions another keyword.
 */
const QUOTAS = { subject: 4, peer: 2, refusal: 2, discard: 1, vote: 2, decision: 3, routing: 1 };
type Category = keyof typeof QUOTAS;

interface Entry extends Activity {
  readonly node: string;
  readonly event: number;
  readonly categories: readonly Category[];
  /** Equal for repetitions, even if they belong to different requests. */
  readonly key: string;
}

const VOTE_NOTES: readonly number[] = [
  kinds.NOTE_DECIDED,
  kinds.NOTE_CONTESTED,
  kinds.NOTE_SETTING,
  kinds.NOTE_DIVERGED,
];

/** Splits a text into words, and keeps names such as `france/pod-3` whole. */
export function wordsOf(text: string): string[] {
  return text.match(/\w(?:[\w./-]*\w)?/g) ?? [];
}

/** Collects the nodes' decisions and refusals. It formats text for each one, so only the replay of a failure uses it. */
export class ActivityLog implements Watcher {
  private readonly keywords: ReadonlySet<string>;
  /** Ordered by last occurrence. */
  private readonly entries = new Map<string, Entry>();
  private readonly pending: Entry[] = [];
  private readonly discards = new Map<Machine, readonly number[]>();
  private handled = { event: -1, kind: 0, from: 0 };

  /** @param keywords an entry that mentions one of these is related to the failure */
  constructor(keywords: readonly string[]) {
    this.keywords = new Set(keywords);
  }

  onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    const { note, model, chosen, code, why } = envelope.body;
    const isRouting = note <= kinds.NOTE_OUTCOME;
    // A failed request also appears as a refusal, which has the reason.
    if (note === kinds.NOTE_OPENED || (note === kinds.NOTE_OUTCOME && code !== 0)) return;
    const subject = isRouting ? '' : (world.podOwners.podOf(model)?.name ?? model);
    const peer = chosen === envelope.from && !isRouting ? '' : (world.identities.names[chosen] ?? '');
    const parts = [verbOf(envelope.body), subject, subject !== '' && peer !== '' ? `(${peer})` : peer];
    const text = parts.filter((part) => part !== '').join(' ') + describeReasons([why]);
    const category = isRouting ? 'routing' : VOTE_NOTES.includes(note) ? 'vote' : 'decision';
    this.add(world, envelope.from, category, text, nameAccount(world, envelope));
  }

  onSent(world: World, envelope: Envelope): void {
    if (envelope.kind !== kinds.REFUSED || world.machines[envelope.from] === undefined) return;
    const { code, detail, rejected } = envelope.body;
    // A failed search has no reason of its own, but one for each rejected candidate.
    const reasons = detail === '' ? rejected.map(({ reason }) => because(REJECTION_CODES[reason])) : [detail];
    const caller = world.machines[envelope.to]?.spec.name ?? 'a client';
    const text = `refused ${caller} with ${ERROR_CODES[code]}${describeReasons(reasons)}`;
    this.add(world, envelope.from, 'refusal', text, nameAccount(world, envelope));
  }

  onHandled(_world: World, { kind, from }: Envelope, event: number): void {
    this.handled = { event, kind, from };
  }

  /** Detects the input that a node rejects without a reply, which only its counters show. */
  onStep(world: World, machine: Machine): void {
    const { refusals } = machine.node;
    const before = this.discards.get(machine) ?? NO_REFUSALS;
    if (refusals.every((count, i) => count === before[i])) return;
    this.discards.set(machine, [...refusals]);
    const { event, kind, from } = this.handled;
    // Late replies are normal after every retry.
    const reason = REFUSALS.find((_, i) => i !== REFUSAL_LATE && refusals[i] > before[i]);
    if (reason === undefined || event !== world.events) return;
    const sender = world.identities.names[from] ?? 'a device';
    this.add(world, machine.peer, 'discard', `rejected ${nameOfKind(kind)} from ${sender}: ${reason}`, null);
  }

  /** Keeps the entries since the last call, except those after the given time or event. */
  commit(untilUs = Infinity, lastEvent = Infinity): void {
    for (const entry of this.pending.splice(0)) {
      if (entry.atUs > untilUs || entry.event > lastEvent) break;
      const count = (this.entries.get(entry.key)?.count ?? 0) + 1;
      this.entries.delete(entry.key);
      this.entries.set(entry.key, { ...entry, count });
    }
  }

  /** Returns the nodes that have an entry of this category, most recent first. */
  listNodes(category: Category): string[] {
    const entries = [...this.entries.values()].filter((entry) => entry.categories.includes(category));
    return [...new Set(entries.map(({ node }) => node).toReversed())];
  }

  /** Returns a node's last entries in each category, oldest first. */
  listLast(node: string): Activity[] {
    const left = { ...QUOTAS };
    return [...this.entries.values()]
      .toReversed()
      .filter((entry) => entry.node === node && entry.categories.filter((one) => left[one]-- > 0).length > 0)
      .map(({ atUs, text, count }) => ({ atUs, text, count }))
      .toReversed();
  }

  private add(world: World, peer: number, category: Category, what: string, account: string | null): void {
    const node = world.identities.names[peer];
    const text = account === null ? what : `${account}: ${what}`;
    // Routing mentions the same nodes all the time, so only its request can relate it to the failure.
    const words = wordsOf(category === 'routing' ? (account ?? '') : text);
    const relations = words
      .filter((word) => word !== node && this.keywords.has(word))
      .map((word) => (world.scenario.nodes.some(({ name }) => name === word) ? 'peer' : 'subject'));
    const categories = [category, ...new Set(relations)];
    const key = `${node} ${categories.join()} ${what}`;
    this.pending.push({ node, categories, key, text, atUs: world.nowUs, event: world.events, count: 1 });
  }
}

/** Returns the note's name, as in the witnesses `noted-NAME`, or a phrase if that name is unclear or omits the result. */
function verbOf({ note, code }: kinds.Noted): string {
  switch (note) {
    case kinds.NOTE_REJECTED:
      return code === 0 ? 'timed out waiting for' : `got ${ERROR_CODES[code]} from`;
    case kinds.NOTE_OUTCOME:
      return 'returned the answer of';
    case kinds.NOTE_LEVEL:
      return `trust level ${code}`;
    case kinds.NOTE_DEAD:
      return 'declared dead';
    default:
      return kinds.NOTES[note];
  }
}

function describeReasons(reasons: readonly Reason[]): string {
  const texts = reasons.map((reason) =>
    typeof reason === 'string' ? reason : `${explain(reason)} [${reason.code}]`,
  );
  const text = [...new Set(texts)].join('; ');
  return text === '' ? '' : `: ${text}`;
}
