/** `watershed cluster peer`: invites another cluster, offers or changes a peering, lists the peerings, or ends one. */
import type { PeeringTerms } from '../../core/schema/border-documents.ts';
import { MAX_MODELS, MAX_NAME_BYTES } from '../../core/schema/manifest.ts';
import { LiveIds, type Identity } from '../../live/base/identity.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { parseInvitation } from '../../live/cluster/invitations.ts';
import { batchHash } from '../../core/board/batches.ts';
import { relationsOf, type Relation } from '../../core/board/relations.ts';
import { ClusterError, DAY_US, fingerprintOf } from '../../core/board/shapes.ts';
import { parseAmount } from '../../formats/amounts.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE, UsageError } from '../terminal/usage.ts';
import { findAnsweringGateway } from '../connection/answering-gateway.ts';
import { boardAccessOf, BoardView, type AccessOptions, type Call } from './board-access.ts';
import { describePeering, printItem } from './item-text.ts';
import { readLine } from './membership.ts';
import { confirmEndings } from './peer-ending.ts';
import { operatorKey, signItems } from './sign.ts';
import { isoTime, printJson, refuseJson, type JsonOption } from '../terminal/json.ts';
import { PEER } from '../../core/trust/attestation.ts';
import { requireConfirmation, type YesOption } from '../terminal/confirm.ts';

export interface PeerOptions extends AccessOptions, JsonOption, YesOption {
  readonly invite?: boolean;
  readonly end?: boolean;
  readonly export?: readonly string[];
  readonly import?: readonly string[];
  readonly price?: string;
  readonly importPrice?: string;
  readonly maxInFlight?: number;
  readonly validFor?: number;
}

const MAX_PRICE_MICROS = 1e12;

/** `other` is an invitation, or the name of a known cluster. */
export async function peer(other: string | undefined, options: PeerOptions): Promise<number> {
  const { price, importPrice, maxInFlight, validFor } = options;
  const hasTerms = [options.export, options.import, price, importPrice, maxInFlight, validFor].some(
    (one) => one !== undefined,
  );
  if (other === undefined && (hasTerms || options.end === true))
    throw new UsageError("give the other cluster's invitation or name first, before the options");
  if ((options.invite === true && other !== undefined) || (options.end === true && hasTerms))
    throw new UsageError('do not give a cluster with --invite, or terms such as --price with --end');
  if (other !== undefined || options.invite === true) refuseJson(options, 'a cluster or --invite');
  const ids = new LiveIds([]);
  const call = boardAccessOf(options);
  let view = new BoardView(await call(''), ids, 'the node');
  if (options.invite === true) return inviteCluster(view, options);
  if (other === undefined) return listRelations(view, options);
  const terms = options.end === true ? null : readTerms(options);
  const key = operatorKey(view, options);
  let relation = relationsOf(view.board).find(({ name }) => name === other);
  if (relation === undefined) {
    if (other !== '-' && !other.includes(':'))
      throw new ClusterError(
        `no cluster named ${other} is known here; its operator must send you the line from \`watershed cluster peer --invite\``,
      );
    const line = await readLine(other);
    const { genesis } = parseInvitation(line, 'peer');
    view = new BoardView(await callBridge(view, options, '/partners', { line }), ids, 'the bridge');
    relation = relationsOf(view.board).find((one) => one.genesis === genesis)!;
  }
  if (terms === null) return endPeering(view, relation, key, options);
  const { agenda, board } = view;
  const draft = agenda.draftPeering(
    relation,
    {
      left: { cluster: board.authority.cluster, genesis: board.genesis, exports: terms.exports },
      right: { cluster: relation.name, genesis: relation.genesis, exports: terms.imports },
      maxInFlight: maxInFlight ?? 0,
      price: terms.price,
    },
    validFor ?? 365 * DAY_US,
  );
  const item = agenda.itemOf(draft, []);
  printItem(view, item);
  await signItems(view, [item], key, call);
  printLine(
    `The operators of ${escapeControls(relation.name)} can then see the offer with \`watershed cluster sign\`. The peering takes effect once they have signed too.`,
  );
  return 0;
}

/** Returns 0 only once the partner has confirmed the end. If the end is already signed, it is only delivered again. */
async function endPeering(
  view: BoardView,
  relation: Relation,
  key: Identity,
  options: PeerOptions,
): Promise<number> {
  const { agenda } = view;
  const { ownRevocations, peering, revocation, open } = relation;
  const latest = ownRevocations.findLast((one) => peering === null || one.peering === revocation?.peering);
  if (latest !== undefined && open === null) return confirmEndings(view, [latest.peering], key, options);
  const draft = agenda.draftEnding(relation);
  const waiting = agenda
    .list({ trust: PEER, runBy: '' })
    .find((one) => one.kind === 'ending' && one.terms.revocations.join() === draft.revocations.join());
  const item = waiting ?? agenda.itemOf(draft, []);
  printItem(view, item);
  await requireConfirmation({ question: 'Sign', yes: options.yes });
  const after = await signItems(view, [item], key, boardAccessOf(options));
  if (after.board.batches.get(batchHash(item.terms, view.board.ids))?.isComplete === true)
    return confirmEndings(after, draft.revocations, key, options);
  printError('Nothing has ended yet, because signatures are missing.');
  return EXIT_TEMPORARY_FAILURE;
}

function readTerms(options: PeerOptions): {
  exports: string[];
  imports: string[];
  price: PeeringTerms['price'];
} {
  const named = [options.export, options.import].map((names = []) =>
    [...new Set(names.flatMap((one) => one.split(/[\s,]+/)))]
      .filter((one) => one !== '')
      .map((one) => (one === 'all' ? '*' : one)),
  );
  if (named.flat().length === 0)
    throw new UsageError('name the models with --export, --import or both; "all" stands for every model');
  // A peering without models still carries a council's votes.
  const [exports = [], imports = []] = named.map((names) => (names.join() === 'none' ? [] : names));
  for (const names of [exports, imports])
    if (names.length > MAX_MODELS || names.some((one) => Buffer.byteLength(one) > MAX_NAME_BYTES))
      throw new UsageError(
        `each side can export ${MAX_MODELS} models, with names of up to ${MAX_NAME_BYTES} bytes`,
      );
  const [ours, theirs] = [options.price, options.importPrice ?? options.price].map((text) =>
    text === undefined ? null : parseAmount(text),
  );
  const currencies = new Set([ours, theirs].flatMap((one) => (one ? [one.currency] : [])));
  if (currencies.size > 1 || currencies.has(''))
    throw new UsageError('both prices need the same currency, e.g. --price 0.002EUR');
  const leftMicros = ours?.micros ?? 0;
  const rightMicros = theirs?.micros ?? 0;
  if ([leftMicros, rightMicros].some((micros) => micros < 0 || micros > MAX_PRICE_MICROS))
    throw new UsageError('a price must be between 0 and 1,000,000 per 1,000 tokens');
  const [currency] = currencies;
  return { exports, imports, price: currency === undefined ? null : { currency, leftMicros, rightMicros } };
}

/** Calls the first of the cluster's bridges that answers. A gateway relays the call. */
async function callBridge(
  { board }: BoardView,
  options: AccessOptions,
  ...call: Parameters<Call>
): ReturnType<Call> {
  if (options.folder !== undefined) return boardAccessOf(options)(...call);
  let problem: unknown = new ClusterError(
    'the cluster has no bridge; add the bridge role to a node, and then run `watershed cluster sign`',
  );
  const relay = await findAnsweringGateway(options.gateway!);
  for (const bridge of board.record?.bridges ?? []) {
    const gateway = `${relay.replace(/\/+$/, '')}/v1/members/${board.ids.idOf(bridge.peer)}`;
    try {
      return await boardAccessOf({ ...options, gateway })(...call);
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      problem = error;
    }
  }
  throw problem;
}

async function inviteCluster(view: BoardView, options: PeerOptions): Promise<number> {
  const { line } = await callBridge(view, options, '/invitations', { purpose: 'peer' });
  console.log(String(line));
  printError(
    `This cluster's fingerprint is ${fingerprintOf(view.board.genesis)}. Within an hour, an operator of the other cluster runs:`,
  );
  printError('  watershed cluster peer LINE --import MODEL --export MODEL');
  return 0;
}

function listRelations({ board }: BoardView, { json }: JsonOption): number {
  const relations = relationsOf(board);
  if (json) {
    printJson({ peerings: relations.map(relationToJson) });
    return 0;
  }
  if (relations.length === 0)
    printLine('This cluster knows no other cluster. `watershed cluster peer --invite` invites one.');
  for (const relation of relations) {
    printLine(escapeControls(`${relation.name}: ${describeState(relation)}`));
    const terms = relation.isPeered ? relation.peering : relation.open?.terms;
    for (const line of terms ? describePeering(terms, board.genesis) : [])
      printLine(`  ${escapeControls(line)}`);
  }
  return 0;
}

/** Omits the signatures, which name operators by numbers that are local to this process. */
function sideToJson({ cluster, genesis, exports }: PeeringTerms['left']): object {
  return { cluster, genesis, exports };
}

function relationToJson(relation: Relation): object {
  const { name, genesis, peering, open } = relation;
  const termsOf = ({ left, right, price, maxInFlight, untilWallUs }: PeeringTerms): object => ({
    left: sideToJson(left),
    right: sideToJson(right),
    price,
    maxInFlight,
    expires: isoTime(untilWallUs),
  });
  return {
    cluster: name,
    fingerprint: fingerprintOf(genesis),
    state: stateOf(relation),
    terms: peering && termsOf(peering),
    offer: open && { isOurs: open.isOurs, terms: termsOf(open.terms) },
  };
}

function stateOf({ peering, revocation, isPeered }: Relation): string {
  return peering === null ? 'no peering' : revocation !== null ? 'ended' : isPeered ? 'in force' : 'expired';
}

function describeState(relation: Relation): string {
  const { open, name } = relation;
  const state = stateOf(relation);
  return open === null
    ? state
    : `${state}; an offer waits for the operators of ${open.isOurs ? name : 'this cluster'}`;
}
