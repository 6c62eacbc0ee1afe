import type { Step } from '../feature/feature.ts';
import { addNews, newsShape } from '../kernel/gossip-queue.ts';
import {
  added,
  derived,
  integer,
  late,
  optional,
  record,
  shared,
  table,
  text,
  type Of,
} from '../kernel/shape.ts';
import {
  archiveShape,
  documentOf,
  nameOfDocument,
  openArchive,
  type Archive,
  type Keeper,
} from './documents/archive.ts';
import { closingShape } from './consensus/consensus.ts';
import {
  CLUSTER,
  documentShape,
  type Charter,
  type Entry,
  type GovernanceDocument,
} from './documents/documents.ts';
import { findInForce, inForceShape } from './effects.ts';
import { noteEntries } from './notes.ts';
import { isOfCluster } from './rules/scopes.ts';
import { takeDocument } from './documents/intake.ts';

/** What a node knows of the decisions about one scope. There is nothing until it has a charter. */
export const governanceShape = record({
  archive: archiveShape,
  inForce: inForceShape,
  /** Of a teller: where it is at the next height. */
  closing: optional(closingShape),
  /** In which epoch of the node the disk has kept that, see `keptShape`. */
  epoch: integer,
  /** Under which number the disk has been asked to keep that; null: it is there. */
  storing: optional(integer),
  /** What KEYS is signing, by the number under which it was asked. */
  signing: table(integer, shared(documentShape)),
  fresh: newsShape,
  /** By the steady clock: when it passes them on, compares what it has with another node, and looks what is due. */
  nextPassUs: integer,
  nextRoundUs: integer,
  nextLookUs: integer,
  /** Of a teller that may have forgotten something: when it asks others again. */
  nextAskUs: integer,
  /** Whether entries that were offered may come next, by name; forgotten with each new entry. */
  verdicts: derived<ReadonlyMap<string, boolean>>(),
  /** The entry that this teller would have next, null for none; undefined: it is to be made anew. */
  next: derived<Entry | null | undefined>(),
  /** After a start: in which boot the disk was first told of this chain; null: it does not say. */
  sinceBoot: added(integer),
});
export type Governance = Of<typeof governanceShape>;

/** By `placeOf`. */
export const scopesShape = record({ scopes: table(text(64), governanceShape) });
export type Scopes = Of<typeof scopesShape>;

/** What lies on the disk: a document, or what a teller must not forget. */
export const keptShape = record({
  document: optional(shared(documentShape)),
  /** When the node first heard of it. */
  wallUs: integer,
  closing: optional(closingShape),
  /**
   * Of the node, when it had the charter, or a teller wrote what it remembers: a backup brings that back, but no epoch, and the node begins
   * another. Else 0.
   */
  epoch: integer,
  /** With a charter: in which boot the node had it first. */
  boot: late(integer),
});
export type Kept = Readonly<Of<typeof keptShape>>;
export type GovernanceStep = Step<Scopes>;

export function begin(step: GovernanceStep, charter: Charter): Governance {
  const { node, now } = step;
  const archive = openArchive(node.pure, node.given.genesis, charter);
  const state: Governance = {
    archive,
    inForce: findInForce(archive.chain, now.wallUs),
    closing: null,
    epoch: 0,
    storing: null,
    signing: new Map(),
    fresh: [],
    verdicts: new Map(),
    next: undefined,
    sinceBoot: null,
    nextPassUs: now.monoUs,
    nextRoundUs: now.monoUs,
    nextLookUs: now.monoUs,
    nextAskUs: 0,
  };
  step.state = { scopes: new Map(step.state?.scopes).set(placeOf(archive), state) };
  return state;
}

/** Under which name a node keeps a chain: that of its own cluster, or one that it follows. */
export function placeOf({ charter, chain }: Archive): string {
  return isOfCluster(charter) ? CLUSTER : chain.id;
}

export function keeperOf(step: GovernanceStep, { archive }: Governance): Keeper {
  const { node, now } = step;
  const place = placeOf(archive);
  const keep = (key: string, document: GovernanceDocument | null): void => {
    step.keep(`${place}/${key}`, document === null ? null : keptOf({ document, wallUs: now.wallUs }));
  };
  return { pure: node.pure, now, archive, keep };
}

export function keptOf(one: Partial<Kept>): Kept {
  return { document: null, wallUs: 0, closing: null, epoch: 0, boot: null, ...one };
}

/** What comes together, such as the votes of a round, is passed on together. */
const GATHER_US = 50_000;

export function passOn({ now }: GovernanceStep, state: Governance, name: string): void {
  addNews(state.fresh, name);
  state.nextPassUs = Math.min(state.nextPassUs, now.monoUs + GATHER_US);
}

/** Takes in a document, passes it on, and sees what follows. Null, or why it is not taken. */
export function take(step: GovernanceStep, state: Governance, document: GovernanceDocument): string | null {
  const keeper = keeperOf(step, state);
  const { height, head } = state.archive.chain;
  const fault = takeDocument(keeper, document);
  if (fault !== null) return fault;
  const { chain } = state.archive;
  passOn(step, state, nameOfDocument(keeper.pure, document));
  state.nextLookUs = step.now.monoUs;
  // Entries are made of all but these.
  if (document.offer === null && document.vote === null && document.comment === null) state.next = undefined;
  if (chain.height !== height || chain.head !== head) {
    state.verdicts = new Map();
    state.inForce = { ...state.inForce, untilWallUs: 0 };
    noteEntries(step, state, height);
    // A council may have waited for what a region has decided.
    for (const other of step.state!.scopes.values()) {
      other.nextLookUs = step.now.monoUs;
      other.next = undefined;
    }
  }
  return null;
}

/** Has KEYS sign a document; `onSigned` goes on with it. */
export function sign(step: GovernanceStep, state: Governance, one: Partial<GovernanceDocument>): void {
  const document = documentOf(one);
  const name = nameOfDocument(step.node.pure, document);
  const isUnderWay = [...state.signing.values()].some(
    (other) => nameOfDocument(step.node.pure, other) === name,
  );
  if (!isUnderWay) state.signing.set(step.sign(name), document);
}

/** Finds a document by its name, wherever it is. */
export function findDocument({ archive }: Governance, name: string): GovernanceDocument | null {
  const { chain, charter, decisions, open } = archive;
  const found = open.get(name);
  if (found !== undefined) return found;
  const height = chain.names.indexOf(name);
  if (height < 0) return null;
  return height === 0 ? documentOf({ charter }) : documentOf({ decision: decisions[height - 1] });
}
