import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  CHUNK,
  CHUNK_WANTED,
  HOLDER,
  INFER,
  LOAD_MODEL,
  MODEL,
  MODEL_STATE,
  NOTE_LIED,
  PAGE_WANTED,
  STORE,
  type Infer,
  type Store,
  type NOTED,
} from '../../../core/schema/kinds.ts';
import type { ChunkReply, LoadModel, ModelState } from '../../../core/schema/model-bodies.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { parameterRangesOf } from '../support/node-conditions.ts';
import { Guarantee, type Handled, type Sent } from '../support/invariant.ts';
import { CHECK, REMOVE, UPDATE } from './expected-versions.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** Checks against the simulator's own chunks that an incomplete model is never used or offered (R7.2-1). */
export class ModelIntegrityCheck extends Guarantee {
  readonly name = 'models-whole';
  readonly holds = ALWAYS;
  override readonly subject = 'releases';
  readonly promise =
    'a model version is loaded or offered only with every signed chunk on disk, unsigned chunks are never kept or run, and a node that sends one is not asked again';
  readonly watches = {
    handled: [CHUNK, MODEL],
    sent: [CHUNK, CHUNK_WANTED, HOLDER, INFER, LOAD_MODEL, MODEL_STATE, PAGE_WANTED, STORE],
    notes: [NOTE_LIED],
  } as const;
  /** The last invalid chunk, and the event in which it arrived. */
  private lastInvalid: { readonly event: number; readonly reply: ChunkReply } | null = null;
  /** When each request for a chunk was sent to an adversary, keyed by node, boot and number. */
  private readonly askedUs = new Map<string, number>();
  /** When a sender's first invalid chunk arrived in time. Same keys as `liars`. */
  private readonly liedUs = new Map<string, number>();
  /** Versions that were complete when loaded, keyed by node, boot and id. */
  private readonly loaded = new Set<string>();
  /** Senders of invalid chunks, keyed by receiver, boot and sender. */
  private readonly adversaries = new Set<string>();
  /** Model orders, keyed by node, boot and request. */
  private readonly orders = new Map<string, number>();

  override onHandled(world: World, { kind, from, to, origin, n, body }: Handled<ModelIntegrityCheck>): void {
    const machine = world.machines[to];
    if (kind === MODEL) {
      this.orders.set(keyOf(machine, `${origin}/${n}`), body.order);
      return;
    }
    if (!isFalse(world, body)) return;
    this.checked++;
    this.lastInvalid = { event: world.events, reply: body };
    const key = keyOf(machine, `${from}`);
    const askedUs = this.askedUs.get(keyOf(machine, `${n}`)) ?? -Infinity;
    if (countedSinceUs(world, machine, askedUs) > parameterRangesOf(world)[0].chunkUs / 2) return;
    // A node that has just cancelled its download ignores the chunk, so without a report it gets a second chance.
    if (!this.liedUs.has(key)) this.liedUs.set(key, world.nowUs);
    else if (askedUs > this.liedUs.get(key)!) this.adversaries.add(key);
  }

  override onNoted({ machines }: World, { from, body }: Envelope<typeof NOTED>): void {
    this.adversaries.add(keyOf(machines[from], `${body.chosen}`));
  }

  /** Checks a write that an invalid chunk has caused. Another holder may already have delivered the valid chunk. */
  private checkStore(world: World, machine: Machine, { writes }: Store): void {
    const { id, page, place, chunk } = this.lastInvalid!.reply;
    const signed = world.library!.find(id)!.pages[page].hashes[place];
    const held = writes.find(({ key }) => key === `model/held/${id}/${page}`)?.record?.model?.held;
    if (
      !machine.disk.holds(signed) &&
      held?.chunks.some(({ hash }) => hash === signed || hash === chunk.hash)
    )
      this.violate(world, `${machine.spec.name} keeps a chunk that its publisher has not signed`);
  }

  override onSent(world: World, { kind, from, to, origin, n, body }: Sent<ModelIntegrityCheck>): void {
    const machine = world.machines[from];
    const { name } = machine.spec;
    if (kind === CHUNK_WANTED && world.machines[to].adversary !== null)
      this.askedUs.set(keyOf(machine, `${n}`), world.nowUs);
    if (kind === STORE) {
      if (this.lastInvalid?.event === world.events) this.checkStore(world, machine, body);
    } else if (kind === LOAD_MODEL) this.checkLoad(world, machine, body);
    else if (kind === INFER) this.checkRun(world, machine, body);
    else if (machine.adversary !== null) return;
    else if (kind === HOLDER) {
      if (body.isWhole) this.checkClaim(world, machine, body.id);
    } else if (kind === MODEL_STATE) {
      const order = this.orders.get(keyOf(machine, `${origin}/${n}`));
      this.checkState(world, machine, order ?? CHECK, body);
    } else if (kind === CHUNK) {
      this.checked++;
      if (isFalse(world, body)) this.violate(world, `${name} sends the wrong chunk`);
    } else if (this.adversaries.has(keyOf(machine, `${to}`)))
      this.violate(
        world,
        `${name} requests a model from ${world.machines[to].spec.name}, which has sent an invalid chunk`,
      );
  }

  /** Checks a node's claim to have a version, which other nodes and its operator rely on. */
  private checkClaim(world: World, machine: Machine, id: string): void {
    const published = world.library?.find(id);
    if (published === undefined) return;
    this.checked++;
    const hasAll = published.pages.every(({ hashes }) => hashes.every((hash) => machine.disk.holds(hash)));
    if (!hasAll)
      this.violate(
        world,
        `${machine.spec.name} claims to have ${published.model}, but part of it is not on its disk`,
      );
  }

  /** Checks that an order is confirmed only once it is complete. */
  private checkState(
    world: World,
    machine: Machine,
    order: number,
    { model, installed, latest }: ModelState,
  ): void {
    this.checked++;
    if (installed !== null) this.checkClaim(world, machine, installed.id);
    const isDone =
      order === CHECK ||
      ((order === REMOVE ? installed === null : installed !== null) &&
        (order !== UPDATE || installed?.id === latest?.id));
    if (!isDone)
      this.violate(world, `${machine.spec.name} confirms an order for ${model} that it has not completed`);
  }

  private checkLoad(world: World, machine: Machine, { id, chunks }: LoadModel): void {
    this.checked++;
    const { name } = machine.spec;
    const published = world.library?.find(id);
    if (published === undefined) {
      this.violate(world, `${name} loads an unpublished version`);
      return;
    }
    const label = `version ${published.version} of ${published.model}`;
    const wanted = published.pages.flatMap(({ hashes }) => hashes);
    const missing = wanted.filter((hash) => !machine.disk.holds(hash)).length;
    if (missing > 0)
      this.violate(world, `${name} loads ${label}, of which ${missing} chunks are not on its disk`);
    const isTrue = chunks.length === wanted.length && wanted.every((hash, i) => chunks[i].hash === hash);
    if (!isTrue) this.violate(world, `${name} loads ${label} from the wrong chunks`);
    if (missing === 0 && isTrue) this.loaded.add(keyOf(machine, id));
  }

  private checkRun(world: World, machine: Machine, { model, version }: Infer): void {
    if (version === '') return;
    this.checked++;
    if (!this.loaded.has(keyOf(machine, version)))
      this.violate(
        world,
        `${machine.spec.name} runs a version of ${model} that it has not loaded completely`,
      );
  }
}

/** Returns true if the chunk is not the one that the publisher signed for that position. */
function isFalse({ library }: World, { id, page, place, chunk }: ChunkReply): boolean {
  const hashes = library?.find(id)?.pages[page]?.hashes;
  return hashes !== undefined && hashes[place] !== chunk.hash;
}

function keyOf({ index, startCount }: Machine, id: string): string {
  return `${index}/${startCount}/${id}`;
}
