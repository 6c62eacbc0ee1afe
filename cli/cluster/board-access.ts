/** How a command reaches a cluster's board: through a gateway, or through a node's folder on this machine. */
import { list } from '../../core/kernel/shape.ts';
import { genesisShape } from '../../core/schema/admission-documents.ts';
import { LiveIds, type Identity } from '../../live/base/identity.ts';
import { fieldsOf, fromJson, JsonError } from '../../live/base/json-shape.ts';
import { CallFailed, callSigned, outcomeOf } from '../../live/client/caller.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import { hashRuling, rulingShape, type Ruling } from '../../core/rulings/ruling.ts';
import type { Expiry } from '../../live/client/expiry.ts';
import { RenewalAgenda } from '../../core/board/renewal.ts';
import { detailOf } from '../../live/cluster/peer-calls.ts';
import {
  batchShape,
  boardShape,
  ClusterError,
  draftsShape,
  draftStatesShape,
  fingerprintOf,
  jsonOf,
  MAX_BATCHES,
  type Batch,
  type Draft,
  type DraftState,
  type DraftTerms,
} from '../../core/board/shapes.ts';
import { readState, writeState } from '../../live/cluster/state-file.ts';
import { callAdmin, NodeNotRunning } from '../../live/folder/admin-socket.ts';
import { readDocuments } from '../../live/folder/documents.ts';
import { findAnsweringGateway } from '../connection/answering-gateway.ts';
import { fillKeyFolder, syncKeyFolder } from '../connection/key-folder.ts';
import { UsageError } from '../terminal/usage.ts';
import { readKey } from './operator-keys.ts';
import { type LiveBoard, liveBoard } from '../../live/cluster/live-board.ts';
import { explain } from '../../core/wording/reason.ts';
import { draftHash } from '../../core/board/drafts.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { draftFactsShape, type EntryFacts } from '../../live/client/entry-facts.ts';

const CALL_MS = 45_000;

export interface AccessOptions {
  readonly gateway?: string;
  readonly folder?: string;
  readonly key?: string;
}

type Fields = Record<string, unknown>;
/** Calls a route below /v1/cluster. A call without a body is a GET. */
export type Call = (
  route: '' | '/invitations' | '/partners' | '/partners/revocations',
  body?: object,
) => Promise<Fields>;

/** --folder wins, because --gateway may come from the environment. */
export function boardAccessOf({ gateway, folder, key }: AccessOptions): Call {
  if (folder !== undefined)
    return async (route, body) => {
      const answer = await callFolder(folder, route, body);
      await fillKeyFolder(key ?? null, folder);
      return answer;
    };
  if (gateway === undefined) {
    // A missing key folder is the likelier cause, because it may hold a saved gateway.
    if (key !== undefined) readKey(key);
    throw new UsageError("give a gateway of the cluster with --gateway, or a node's folder on this machine");
  }
  const identity = readKey(key);
  let chosen: string | undefined;
  let synced: Promise<unknown> | undefined;
  return async (route, body) => {
    chosen ??= await findAnsweringGateway(gateway);
    await (synced ??= syncKeyFolder(key!, chosen));
    return callGateway(chosen, identity, `/v1/cluster${route}`, body);
  };
}

async function callGateway(url: string, key: Identity, path: string, body?: object): Promise<Fields> {
  const response = await callSigned(url, key, path, body, CALL_MS);
  const fields = fieldsOf(await response.json().catch(() => ({})), url);
  if (response.ok) return fields;
  if (fields['code'] === 'NOT_ADMITTED' && response.status === 403)
    throw new CallFailed(`${url} refused: this key does not belong to a current operator; check --key`);
  throw new CallFailed(
    `${url} refused the request: ${detailOf(fields)}`,
    outcomeOf(fields['code'], body === undefined ? 'GET' : 'POST'),
  );
}

async function callFolder(folder: string, route: string, body?: object): Promise<Fields> {
  try {
    return await callAdmin<Fields>(
      folder,
      body === undefined ? 'GET' : 'POST',
      `/v1/cluster${route}`,
      body,
      CALL_MS,
    );
  } catch (error) {
    const view = error instanceof NodeNotRunning && route === '' ? callFounder(folder, body) : null;
    if (view === null) throw error;
    return view;
  }
}

/** Serves the board from the folder of a founding node that has never been a member. Returns null for other nodes. */
function callFounder(folder: string, body?: object): Fields | null {
  const ids = new LiveIds([]);
  const documents = readDocuments(folder, ids);
  const state = readState(folder, ids);
  if (state === null || documents?.certificate !== null || documents.seeds.length > 0) return null;
  const { genesis, parameters } = documents;
  const board = liveBoard(ids, () => genesis).adopt(state.board);
  const { batches = [] } = (body ?? {}) as Fields;
  const errors = fromJson(batchesShape, batches, ids, 'batches')
    .flatMap((one) => board.mergeBatch(one) ?? [])
    .map(explain);
  if (body !== undefined) writeState(folder, { ...state, board: board.contents }, ids);
  const log = { genesis: jsonOf(genesisShape, genesis, ids), names: {}, documents: [] };
  const decisions = { format: 1, node: folder, wallMs: Date.now(), ...log };
  return {
    format: 1,
    decisions,
    admissionUs: parameters.admissionUs,
    board: board.toJson(),
    deadlines: [],
    faults: errors,
  };
}

const batchesShape = list(batchShape, MAX_BATCHES);

/** A charter or a ledger entry, as `cluster sign` lists it. */
export interface DraftItem extends DraftState {
  readonly code: string;
  readonly terms: DraftTerms;
  readonly signers: readonly Peer[];
}

/** A board received from a node, verified against the decision log that came with it. */
export class BoardView {
  readonly log: DecisionLog;
  readonly board: LiveBoard;
  readonly agenda: RenewalAgenda;
  /** The node's list of deadlines. */
  readonly deadlines: readonly Expiry[];
  /** What each waiting ledger entry affects, by the draft's hash. */
  readonly facts: Map<string, EntryFacts>;
  private readonly fields: Fields;
  private readonly states: readonly DraftState[];

  /** Throws JsonError. `what` names the source in errors. */
  constructor(json: unknown, ids: LiveIds, what: string) {
    const {
      format,
      decisions,
      admissionUs,
      board,
      draftStates = [],
      draftFacts = [],
      rulings = [],
      deadlines,
    } = fieldsOf(json, what);
    if (format !== 1 || board === undefined || !Number.isSafeInteger(admissionUs) || !Array.isArray(rulings))
      throw new JsonError(`${what}: expected a file from \`watershed cluster sign --export\``);
    this.fields = { format, decisions, admissionUs, draftStates, rulings, deadlines };
    this.deadlines = Array.isArray(deadlines) ? deadlines.map((one) => readExpiry(one, what)) : [];
    this.states = fromJson(draftStatesShape, draftStates, ids, what);
    this.facts = new Map(
      fromJson(draftFactsShape, draftFacts, ids, what).map(({ hash, facts }) => [hash, facts]),
    );
    this.log = new DecisionLog(decisions, ids, what);
    const { authority } = this.log;
    this.board = liveBoard(ids, () => authority).review(fromJson(boardShape, board, ids, what));
    const verified = new Map<Peer, Ruling[]>();
    for (const one of rulings.map((ruling) => fromJson(rulingShape, ruling, ids, what)))
      if (one.genesis === this.board.genesis && ids.verify(one.issuer, hashRuling(ids, one), one.signature))
        verified.set(one.subject, [...(verified.get(one.subject) ?? []), one]);
    this.agenda = new RenewalAgenda(this.board, this.log, admissionUs as number, verified);
  }

  /** The drafts that have not taken effect, oldest first. */
  get drafts(): DraftItem[] {
    return this.states
      .flatMap((state) => {
        const draft = this.board.drafts.get(state.hash);
        return draft === undefined ? [] : [{ ...this.draftItemOf(draft), ...state }];
      })
      .sort((left, right) => left.terms.draftedWallUs - right.terms.draftedWallUs);
  }

  /** Returns the trust level that an admitted node has from its admission and later rulings. */
  levelOf(node: Peer): number {
    const { trust, promotion } = this.agenda.levelOf(node);
    const hasLapsed = promotion !== null && promotion.untilWallUs <= this.board.wallUs;
    return hasLapsed ? Math.min(trust, this.board.grants.get(node)!.trust) : trust;
  }

  draftItemOf({ terms, endorsements }: Draft): DraftItem {
    const hash = draftHash(terms, this.board.ids);
    const signers = endorsements.map(({ operator }) => operator);
    return { hash, code: fingerprintOf(hash), terms, signers, fault: '', reverses: null };
  }

  toJson(): object {
    const facts = [...this.facts].map(([hash, one]) => ({ hash, facts: one }));
    return {
      ...this.fields,
      draftFacts: jsonOf(draftFactsShape, facts, this.board.ids),
      board: this.board.toJson(),
    };
  }
}

function readExpiry(json: unknown, source: string): Expiry {
  const { what, untilMs, remedy } = fieldsOf(json, source);
  if (typeof untilMs !== 'number' || Number.isNaN(new Date(untilMs).getTime()))
    throw new JsonError(`${source}: a deadline has no valid date`);
  return { what: String(what), untilMs, remedy: String(remedy) };
}

/** Sends batches and drafts to a node. Returns the node's updated board, and the reason for each rejection. */
export async function submitSigned(
  call: Call,
  batches: Batch[],
  drafts: Draft[],
  ids: LiveIds,
): Promise<{ view: BoardView; faults: string[] }> {
  const answer = await call('', {
    batches: jsonOf(batchesShape, batches, ids),
    drafts: jsonOf(draftsShape, drafts, ids),
  });
  if (drafts.length > 0 && answer['draftStates'] === undefined)
    throw new ClusterError('only a running node takes signatures for charters and ledger entries');
  const errors = Array.isArray(answer['faults']) ? answer['faults'].map(String) : [];
  return { view: new BoardView(answer, ids, 'the node'), faults: errors };
}
