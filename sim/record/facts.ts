import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { ownPeerOf } from '../invariants/support/node-conditions.ts';
import type { Fact } from './frame.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { World } from '../world/world.ts';
import { explain, reasonField } from '../../core/wording/reason.ts';

/** Many members report the same event, so at most `MAX_SIMILAR` similar facts are emitted per `SIMILAR_WINDOW_US`. */
const MAX_SIMILAR = 4;
const SIMILAR_WINDOW_US = 10_000_000;

const OF_NODES: readonly number[] = [
  kinds.NOTE_CORRUPT,
  kinds.NOTE_UNSTORED,
  kinds.NOTE_ALONE,
  kinds.NOTE_SUSPECTED,
  kinds.NOTE_DEAD,
  kinds.NOTE_LEFT,
  kinds.NOTE_REFUTED,
  kinds.NOTE_EJECTED,
  kinds.NOTE_QUARANTINED,
  kinds.NOTE_LIED,
  kinds.NOTE_LEVEL,
  kinds.NOTE_EXPIRED,
  kinds.NOTE_JOINED,
  kinds.NOTE_REMOVED,
];
/** Nodes repeat these notes, so they are emitted only when they change. */
const REPEATED: readonly number[] = [kinds.NOTE_POD_DECLINED, kinds.NOTE_POD_PENDING, kinds.NOTE_UNSTORED];

/** In the order of `PLACEMENTS`. */
const PLACEMENT_CODES = ['holder', 'region', 'away', 'left', 'later', 'unfit', 'idle'] as const;

/** Converts nodes' notes and their up and down events into facts. */
export class Facts {
  private readonly tell: (fact: Fact) => void;
  private readonly last = new Map<string, string>();
  private readonly alike = new Map<string, { sinceUs: number; count: number }>();

  constructor(tell: (fact: Fact) => void) {
    this.tell = tell;
  }

  onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    const noted = envelope.body;
    const sort = sortOf(noted.note);
    if (sort === null) return;
    const fact = factOf(world, envelope.from, noted, sort);
    if ((sort === 'node' || sort === 'decision') && this.isOneOfMany(world.nowUs, fact)) return;
    if (REPEATED.includes(noted.note) && this.isAsBefore(fact)) return;
    this.tell(fact);
  }

  onAnnounced(world: World, event: WorldEvent, subject: string): void {
    if (event !== 'node.down' && event !== 'node.ready') return;
    // Read `offBy` only for a stopped node, because reading it allocates state.
    const machine = event === 'node.down' ? world.machines.find(({ spec }) => spec.name === subject) : null;
    const faults = [...(machine?.offBy ?? [])];
    this.tell({
      timeUs: world.nowUs,
      node: subject,
      sort: 'node',
      what: event === 'node.down' ? 'down' : 'ready',
      subject,
      about: null,
      level: 0,
      why: faults.map(({ label }) => label).join('; '),
      ...(event === 'node.down' && { isWiped: faults.some(({ kind }) => kind === 'wipe') }),
      others: [],
    });
  }

  private isOneOfMany(nowUs: number, { sort, what, subject, why }: Fact): boolean {
    // These facts are specific to the reporting index node, so they are never throttled.
    if (what === 'level' || what === 'joined' || what === 'removed') return false;
    // The key includes the outcome, because an extended proposal is counted twice.
    const key = `${what} ${subject} ${sort === 'decision' ? why : ''}`;
    const known = this.alike.get(key);
    if (known === undefined || nowUs - known.sinceUs >= SIMILAR_WINDOW_US) {
      this.alike.set(key, { sinceUs: nowUs, count: 1 });
      return false;
    }
    return ++known.count > MAX_SIMILAR;
  }

  private isAsBefore({ node, what, subject, about, why, others }: Fact): boolean {
    const key = `${node} ${what} ${subject} ${about ?? ''}`;
    const text = JSON.stringify([why, others]);
    if (this.last.get(key) === text) return true;
    this.last.set(key, text);
    return false;
  }
}

function sortOf(note: number): Fact['sort'] | null {
  if (note >= kinds.NOTE_POD_PLACED && note <= kinds.NOTE_POD_DELETED) return 'pod';
  if (note >= kinds.NOTE_MODEL_RUNS && note <= kinds.NOTE_MODEL_REFUSED) return 'model';
  if (note === kinds.NOTE_MODEL_WAITS) return 'model';
  if (note === kinds.NOTE_DECIDED || note === kinds.NOTE_CONTESTED) return 'decision';
  if (note === kinds.NOTE_SETTING || note === kinds.NOTE_DIVERGED) return 'setting';
  return OF_NODES.includes(note) ? 'node' : null;
}

function factOf(world: World, from: Peer, noted: kinds.Noted, sort: Fact['sort']): Fact {
  const nameOf = (peer: Peer): string => world.identities.names[peer] ?? 'nobody';
  const { note, model, chosen, code, rejected, why } = noted;
  const reasons =
    note === kinds.NOTE_POD_PLACED ? kinds.PLACEMENTS : note === kinds.NOTE_POD_PENDING ? kinds.ABSENCES : [];
  return {
    timeUs: world.nowUs,
    node: nameOf(from),
    sort,
    what: kinds.NOTES[note],
    subject: sort === 'node' ? nameOf(chosen) : sort === 'pod' ? nameOfPod(world, model) : model,
    about: sort === 'node' || chosen === from ? null : nameOf(chosen),
    level: note === kinds.NOTE_LEVEL || note === kinds.NOTE_DECIDED ? code : 0,
    why: note === kinds.NOTE_EXPIRED ? explainExpulsion(world, from, chosen) : explain(why),
    ...reasonField(why),
    others: rejected.map(({ peer, cluster, reason }) => ({
      node: nameOf(peer),
      region: cluster,
      reason: reasons[reason] ?? '',
      ...(note === kinds.NOTE_POD_PLACED ? { code: PLACEMENT_CODES[reason] } : {}),
    })),
  };
}

/** A node reports the end of an admission without its cause. */
function explainExpulsion(world: World, from: Peer, member: Peer): string {
  const machine = world.machines[from];
  const isVotedOut = isRemoved(machine.node.config.genesis, ownPeerOf(world, machine, member));
  return isVotedOut ? 'the operators voted to remove it' : '';
}

function nameOfPod(world: World, id: string): string {
  return world.podOwners.podOf(id)?.name ?? id;
}
