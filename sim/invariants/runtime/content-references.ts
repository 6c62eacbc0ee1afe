import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import { NOTED, NOTES, VERIFIED, VERIFY } from '../../../core/schema/kinds.ts';
import { KINDS } from '../../../core/node/protocol.ts';
import { type Ref, type Shape, caseOf } from '../../../core/kernel/shape.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck } from '../support/invariant.ts';

const ALL_KINDS: readonly Kind[] = KINDS.flatMap((entry) => (entry === undefined ? [] : [entry.kind]));

/**
 * Checks that blobs stay out of the core: only declared reference fields may name a blob, and the blob must exist. This
 * scans every message, note and node state, so it runs only with `isChecking`.
 */
export class ContentReferencesCheck extends InternalCheck {
  readonly name = 'contents-declared';
  readonly holds = ALWAYS;
  readonly promise = 'only declared references name a content, and only contents that exist';
  readonly watches = { handled: ALL_KINDS, notes: NOTES.map((_, note) => note), ticks: true } as const;
  private nextUs = 0;
  private readonly clean = new Set<string>();

  override onHandled(world: World, envelope: Envelope): void {
    // An adversary may send anything. If honest nodes keep any of it, the scan of their state finds it.
    if ((world.machines[envelope.from]?.adversary ?? null) === null)
      this.walk(world, envelope.kind, envelope.body);
  }

  override onNoted(world: World, { body }: Envelope<typeof NOTED>): void {
    this.walk(world, NOTED, body);
  }

  override onTick(world: World): void {
    if (world.nowUs < this.nextUs) return;
    this.nextUs = world.nowUs + PERIOD_US;
    for (const { node, spec, isUp } of world.machines) {
      if (!isUp) continue;
      this.checked++;
      const seen = new Set<object>();
      for (const [field, value] of Object.entries(node)) {
        if (LENT.includes(field)) continue;
        this.search(world, value, seen, (found) => this.violate(world, `the state of ${spec.name} ${found}`));
      }
    }
  }

  private walk(world: World, kind: number, body: unknown): void {
    const entry = KINDS[kind];
    if (entry === undefined) return;
    this.checked++;
    this.compare(world, entry.body, body, (found) => this.violate(world, `${entry.name} ${found}`));
  }

  private compare(world: World, shape: Shape, value: unknown, say: (found: string) => void): void {
    // Pod hosts name chunks without sending them.
    if (shape === CHUNK_NAME || shape === CHUNK_HASH) {
      const hash = shape === CHUNK_HASH ? (value as string) : (value as Ref).hash;
      if (!this.isThere(world, hash)) say(`names ${hash}, which does not exist`);
      return;
    }
    switch (shape.tag) {
      case 'ref': {
        const { hash } = value as Ref;
        if (!this.isThere(world, hash)) say(`names ${hash}, which does not exist`);
        return;
      }
      case 'optional':
        if (value !== null && value !== undefined) this.compare(world, shape.item, value, say);
        return;
      case 'list':
        for (const item of value as unknown[]) this.compare(world, shape.item, item, say);
        return;
      case 'variant': {
        const { kind: _, ...fields } = value as { kind: string };
        return this.compare(world, caseOf(shape, value), fields, say);
      }
      case 'record': {
        const fields = value as Readonly<Record<string, unknown>>;
        // An added field may be absent.
        for (const [i, name] of shape.names.entries())
          if (name in fields) this.compare(world, shape.shapes[i], fields[name], say);
        if (Object.keys(fields).some((name) => !shape.names.includes(name)))
          say('has a field that is not declared');
        return;
      }
      default:
        if (typeof value === 'string' && this.namesContent(value))
          say(`names a content in a string: ${value}`);
    }
  }

  /** Scans node state, which has no declared shape. */
  private search(world: World, value: unknown, seen: Set<object>, say: (found: string) => void): void {
    if (typeof value === 'string') {
      if (this.namesContent(value)) say(`names a content in a string: ${value}`);
      return;
    }
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || seen.has(value)) return;
    seen.add(value);
    if (isRef(value)) {
      if (!this.isThere(world, value.hash)) say(`names ${value.hash}, which does not exist`);
      return;
    }
    if (value instanceof Map) {
      for (const [key, item] of value) {
        this.search(world, key, seen, say);
        this.search(world, item, seen, say);
      }
      return;
    }
    // Skip the shape descriptors that data structures carry, and the declared names of damaged and requested chunks.
    for (const [field, item] of Object.entries(value))
      if (field !== 'shape' && field !== 'damaged' && field !== 'options')
        this.search(world, item, seen, say);
  }

  private isThere({ library }: World, hash: string): boolean {
    return this.lineage.isMinted(hash) || library?.hasChunk(hash) === true;
  }

  private namesContent(text: string): boolean {
    // A string cannot name a blob that does not exist yet, so a string that named no blob never will.
    if (this.clean.has(text)) return false;
    const isNamed =
      this.lineage.isMinted(text) || text.split(BETWEEN_HASHES).some((word) => this.lineage.isMinted(word));
    if (!isNamed && this.clean.size < MAX_CLEAN) this.clean.add(text);
    return isNamed;
  }
}

/** Maximum number of cached clean strings, which are mostly names of models, regions and clusters. */
const MAX_CLEAN = 65_536;

/** A prompt's hash ends in `>` and the length of its answer. */
const BETWEEN_HASHES = /[^\w>-]+/;

function fieldShapeOf(kind: number, name: string): Shape {
  const { names, shapes } = KINDS[kind]!.body as Extract<Shape, { tag: 'record' }>;
  return shapes[names.indexOf(name)];
}

const CHUNK_NAME = fieldShapeOf(VERIFY, 'chunk');
const CHUNK_HASH = fieldShapeOf(VERIFIED, 'hash');

const PERIOD_US = 60_000_000;

/** Fields that a node shares with its driver. */
const LENT: readonly string[] = ['config', 'pure', 'self'];

function isRef(value: object): value is Ref {
  return 'hash' in value && 'sizeBytes' in value && 'keyId' in value;
}
