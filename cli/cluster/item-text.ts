/** Describes what an operator is about to sign. The text is derived from the signed terms, and covers all of them. */
import { peeringHash } from '../../core/peering/peering.ts';
import type { PeeringTerms } from '../../core/schema/border-documents.ts';
import { TRUST_LEVELS, VERIFIED } from '../../core/trust/attestation.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import type { AgendaItem } from '../../core/board/agenda.ts';
import type { Board } from '../../core/board/board.ts';
import { relationsOf } from '../../core/board/relations.ts';
import { fingerprintOf, PENDING_US, type Admission, type BatchTerms } from '../../core/board/shapes.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { describeAdmissionWaits } from '../terminal/next-steps.ts';
import type { BoardView, DraftItem } from './board-access.ts';
import { countNeeded } from '../../core/board/drafts.ts';
import { announcedUntil } from '../../core/economy/ledger/validation.ts';
import type { Charter } from '../../core/governance/documents/documents.ts';
import { findShareWarnings } from '../../formats/vote-shares.ts';
import { describeAct } from '../billing/act-text.ts';
import { describeTrack } from '../governance/format.ts';
import { describeVotesNeeded } from '../governance/vote-counts.ts';
import { beginChain } from '../../core/governance/log/chain.ts';
import { findRuleWarnings } from '../../live/client/governance-warnings.ts';
import { describeCouncil } from './council.ts';
import { printJoinCommand } from '../governance/council-text.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { describeExpiry } from '../../live/client/expiry.ts';
import { RENEW } from '../../live/cluster/deadlines.ts';
import { findBatchWarnings } from './batch-warnings.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';

const TITLES: Readonly<Record<AgendaItem['kind'], string>> = {
  admission: 'Admit a node',
  renewal: 'Renew all documents',
  record: "Update the cluster's list of bridges",
  peering: 'Peer with another cluster',
  ending: 'End a peering',
  other: 'Unusual batch: read every line',
};

function dateOf(wallUs: number): string {
  const date = new Date(wallUs / 1_000);
  return `${date.toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

export function printItem(view: BoardView, { kind, code, terms, signers }: AgendaItem): void {
  const { board, log, agenda } = view;
  const reason = kind === 'renewal' ? agenda.renewalReason : null;
  const signed = signers.map((one) => log.callOperator(one)).join(', ');
  const lines = [
    ...terms.admissions.flatMap((admission) => describeAdmission(view, admission)),
    ...(terms.admissions.length > 0 ? [`valid until ${dateOf(terms.untilWallUs)}`] : []),
    ...describeRecord(board, terms),
    ...listUnended(board, terms).flatMap((peering) => describePeering(peering, board.genesis)),
    ...new Set(terms.revocations.map((hash) => describeRevocation(board, hash))),
    `${signers.length} of ${board.authority.threshold} signatures${signed === '' ? '' : ` (${signed})`}`,
    ...(signers.length === 0 ? [] : [`signatures are due by ${dateOf(terms.fromWallUs + PENDING_US)}`]),
  ];
  printLine(
    `${code}  ${agenda.isPeeringRenewal({ kind, code, terms, signers }) ? 'Renew a peering on the same terms' : TITLES[kind]}${reason === null ? '' : `, because ${reason}`}`,
  );
  for (const line of lines) printLine(`    ${escapeControls(line)}`);
  if (kind === 'renewal') printRenewalNotes(view, terms);
  for (const warning of findBatchWarnings(agenda, terms)) printError(escapeControls(`warning: ${warning}`));
}

function printRenewalNotes(view: BoardView, terms: BatchTerms): void {
  const { board } = view;
  for (const { left, right } of listUnended(board, terms))
    printLine(
      `The operators of ${escapeControls((left.genesis === board.genesis ? right : left).cluster)} must sign the peering too.`,
    );
  printUnrenewed(view);
}

/** Prints the next deadline that a renewal would extend, and all those that it would not. */
export function printDeadlines(view: BoardView): void {
  const next = view.deadlines?.find(({ remedy }) => remedy === RENEW);
  if (next !== undefined)
    printLine(escapeControls(`The first document expires on ${dateOf(next.untilMs * 1_000)}: ${next.what}.`));
  printUnrenewed(view);
}

function printUnrenewed({ deadlines }: BoardView): void {
  const others = deadlines.filter(({ remedy }) => remedy !== RENEW);
  if (others.length > 0) printLine('A renewal does not extend these:');
  for (const one of others) printLine(`    ${escapeControls(describeExpiry(one).join(' '))}`);
}

export function printDraft(view: BoardView, draft: DraftItem): void {
  const { code, terms, signers } = draft;
  if (terms.charter?.council) return printCouncilDraft(view, draft, terms.charter);
  const needed = countNeeded(terms, view.board.authority);
  const signed = signers.map((one) => view.log.callOperator(one)).join(', ');
  const lines = [
    ...(terms.charter === null ? describeEntry(view, draft) : describeCharter(view, terms.charter)),
    `${signers.length} of ${needed} signatures${signed === '' ? '' : ` (${signed})`}`,
    ...(signers.length < needed
      ? []
      : [
          `not in effect yet: one operator must approve it again${terms.entry?.kind === 'refund' ? ', through a gateway' : ''}`,
        ]),
  ];
  printLine(`${code}  ${terms.charter === null ? 'Make a ledger entry' : 'Adopt a charter'}`);
  for (const line of lines) printLine(`    ${escapeControls(line)}`);
}

function printCouncilDraft(view: BoardView, { code, signers }: DraftItem, charter: Charter): void {
  const { scope, validators, council } = charter;
  const signed = council!.clusters.filter((_, i) => signers.includes(validators[i]!.operator)).join(', ');
  const count = `${signers.length} of ${validators.length} signatures${signed === '' ? '' : ` (${signed})`}`;
  printLine(`${code}  Found the ${escapeControls(scope)}`);
  for (const line of [...describeCouncil(view, charter), count]) printLine(`    ${escapeControls(line)}`);
  printLine("The council binds a cluster only after that cluster's own vote:");
  printJoinCommand(charter, nameOf(view.board.ids, 'charter', charter));
}

export function describeEntry({ log, facts }: BoardView, { hash, terms, reverses }: DraftItem): string[] {
  const { ids, wallUs, adoptedTariffs: tariffs } = log;
  const documents = new Map(reverses === null ? [] : [[nameOfDocument(ids, reverses), reverses]]);
  const known = facts.get(hash) ?? { names: [], balanceMicros: null, pods: null };
  const tariff = terms.entry!.kind === 'tariff' ? terms.entry : null;
  return [
    ...describeAct({ ids, ledger: { documents, tariffs, wallUs } }, terms.entry!, known),
    ...(tariff === null
      ? []
      : [`signatures are due by ${dateOf(announcedUntil(tariff, tariffs.length === 0))}`]),
  ];
}

function describeCharter({ board: { cards, ids }, log }: BoardView, charter: Charter): string[] {
  const { tracks, validators, wallUs } = charter;
  const warnings = findRuleWarnings(beginChain(ids, log.genesis, charter).rules, wallUs);
  const waits = validators.length === 1 ? describeAdmissionWaits(tracks) : null;
  return [
    ...tracks.flatMap((track) => [
      `${track.name}: ${describeTrack(track)}`,
      `  ${describeVotesNeeded(track, validators.length)}`,
      ...findShareWarnings(track).map((warning) => `  warning: ${warning}`),
    ]),
    ...validators.map(
      ({ operator, validator }) =>
        `validator of ${log.callOperator(operator)}: ${cards.get(validator)?.name ?? 'unknown'} (${fingerprintOf(ids.idOf(validator))})`,
    ),
    'tariffs that are drafted after the charter need a vote',
    ...(waits === null ? [] : [`note: ${waits}`]),
    ...warnings.map(({ message }) => `warning: ${message}`),
  ];
}

/** Explains a member's level in a renewal, unless it simply continues. */
function* explainLevel({ board, log, agenda }: BoardView, subject: Peer, trust: number): Generator<string> {
  const held = board.grants.get(subject)!;
  const { promotion, trust: due } = agenda.levelOf(subject);
  if (trust < due) yield `  its promotion to ${TRUST_LEVELS[due]} needs another renewal`;
  else if (promotion !== null)
    yield `  ${promotion.untilWallUs > board.wallUs ? 'extends' : 'restores'} the promotion by ${log.callOperator(promotion.issuer)} (until ${dateOf(promotion.untilWallUs)})`;
  else if (trust < held.trust) yield `  no longer ${TRUST_LEVELS[held.trust]}`;
  else if (!agenda.hasCurrentSigner(held)) yield '  admitted at this level by former operators';
  if (trust === VERIFIED && agenda.auditsSinceWallUs !== null)
    yield '  counts as community while the node has no audit';
}

function describeAdmission(view: BoardView, { subject, name, trust, runBy }: Admission): string[] {
  const { board } = view;
  const line = `${name}: trust level ${TRUST_LEVELS[trust]}${runBy === '' ? '' : `, run by ${runBy}`}`;
  if (board.grants.has(subject)) return [line, ...explainLevel(view, subject, trust)];
  const card = board.cards.get(subject);
  const fingerprint = `fingerprint ${fingerprintOf(board.ids.idOf(subject))}`;
  if (card === undefined) return [line, `  ${fingerprint}; this node has not applied`];
  return [line, `  ${fingerprint}`, `  ${card.roles.join(', ')} in ${card.region}; address ${card.address}`];
}

function describeRecord({ cards, ids }: Board, { record }: BatchTerms): string[] {
  if (record === null) return [];
  const bridges = record.bridges.map(
    ({ peer, region, address }) =>
      `bridge ${cards.get(peer)?.name ?? fingerprintOf(ids.idOf(peer))} in ${region} at ${address}`,
  );
  return bridges.length === 0 ? ['the cluster has no bridge'] : bridges;
}

export function describePeering(terms: PeeringTerms, own: string): string[] {
  const { left, right, price, maxInFlight, untilWallUs } = terms;
  const other = left.genesis === own ? right : left;
  const sides = [
    [left, price?.leftMicros],
    [right, price?.rightMicros],
  ] as const;
  return [
    `peering with ${other.cluster}, whose fingerprint is ${fingerprintOf(other.genesis)}`,
    ...sides.map(([{ cluster, exports }, micros = 0]) => {
      if (exports.length === 0) return `  ${cluster} exports nothing`;
      const models = exports.includes('*') ? 'all its models' : exports.join(', ');
      const cost =
        micros === 0 ? 'free of charge' : `at ${formatAmount(micros, price!.currency)} per 1,000 tokens`;
      return `  ${cluster} exports ${models}, ${cost}`;
    }),
    `  ${maxInFlight === 0 ? 'no limit on open requests' : `at most ${maxInFlight} open requests each way`}`,
    `  valid until ${dateOf(untilWallUs)}`,
  ];
}

function describeRevocation(board: Board, hash: string): string {
  const relation = relationsOf(board).find(({ ownOffers, partner }) =>
    [...ownOffers, ...partner.offers].some(({ terms }) => peeringHash(board.ids, terms) === hash),
  );
  if (relation?.ownRevocations.some(({ peering }) => peering === hash))
    return `an earlier peering with ${relation.name} stays ended`;
  return `the peering with ${relation?.name ?? `the hash ${fingerprintOf(hash)}`} ends`;
}

/** A renewal repeats an ended peering together with its end. */
function listUnended({ ids }: Board, { peerings, revocations }: BatchTerms): BatchTerms['peerings'] {
  return peerings.filter((one) => !revocations.includes(peeringHash(ids, one)));
}
