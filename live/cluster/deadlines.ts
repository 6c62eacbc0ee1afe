/** The one list of a cluster's deadlines, for `node status`, the log, the metrics and `cluster sign`. */
import type { Grant } from '../../core/board/batches.ts';
import type { Board } from '../../core/board/board.ts';
import { relationsOf } from '../../core/board/relations.ts';
import { nodeNamesOf } from '../../core/board/supply.ts';
import { findJoinedCouncil } from '../../core/governance/councils/following.ts';
import { CLUSTER } from '../../core/governance/documents/documents.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Node } from '../../core/node/node-state.ts';
import { resolveRulings } from '../../core/rulings/ruling.ts';
import type { Vouch } from '../../core/schema/standing-documents.ts';
import { COMMUNITY, EXPERIMENTAL, TRUST_LEVELS, VERIFIED } from '../../core/trust/attestation.ts';
import { isAttestor } from '../../core/trust/authority.ts';
import { presentSinceWallUs } from '../../core/trust/genesis.ts';
import { attestationsInForce, trustCeilingOf } from '../../core/trust/ruled-levels.ts';
import {
  DAY_MS,
  dayOf,
  expiryOf,
  listUnconfirmed,
  WARN_DAYS,
  type Expiry,
  type Validity,
} from '../client/expiry.ts';
import { agendaAt, offersSameTerms, rulingsOf, type RenewalAgenda } from '../../core/board/renewal.ts';

export const RENEW_COMMAND = 'watershed cluster sign --approve renewal';
export const RENEW = `the operators run \`${RENEW_COMMAND}\``;
const MAX_NAMED = 4;
/** Stands for the names of the nodes in an entry's `what`, until similar entries are merged. */
const NODES = '{nodes}';

/** Returns the deadlines, earliest first. The documents of `self` are listed apart, without a name. */
export function listDeadlines(node: Node, board: Board, self: Peer | null): Expiry[] {
  const state = node.features.governance;
  const [archive = null, council = null] = [CLUSTER, state && findJoinedCouncil(state)?.charter].map(
    (scope) => state?.scopes.get(scope ?? '')?.archive,
  );
  const agenda = agendaAt(node, board);
  const names = nodeNamesOf(board);
  const groups = new Map<string, { first: Expiry; names: string[] }>();
  for (const { grant } of board.members) {
    const name = names.get(grant.subject)!;
    for (const one of [
      ...listRenewable(node, agenda, grant, grant.subject === self),
      ...listUnrenewedPromotion(node, agenda, grant, name),
      ...listAudit(node, agenda, grant, grant.subject === self),
    ]) {
      const key = [one.what, one.remedy, dayOf(one.untilMs), one.warnDays, one.untilMs < Date.now()].join();
      const group = groups.get(key) ?? { first: one, names: [] };
      groups.set(key, {
        first: one.untilMs < group.first.untilMs ? one : group.first,
        names: [...group.names, name],
      });
    }
  }
  const members = new Set(board.members.map(({ grant }) => grant.subject));
  const vouches = [node.config, ...(node.index?.trustLog?.speakers.values() ?? [])]
    .flatMap((issued) => issued.vouches)
    .filter(({ voucher, subject }) => members.has(voucher) && members.has(subject));
  return [
    ...[...groups.values()].map((one) => ({
      ...one.first,
      what: one.first.what.replace(NODES, () => abridge(one.names)),
    })),
    ...listPeerings(board),
    ...listVouches(vouches, self, (peer) => board.ids.idOf(peer), names),
    ...[archive, council].flatMap((one) => listUnconfirmed(one, board.wallUs)),
  ].sort((left, right) => left.untilMs - right.untilMs);
}

export function abridge(texts: readonly string[], separator = ', '): string {
  const more = texts.length > MAX_NAMED ? `${separator}and ${texts.length - MAX_NAMED} more` : '';
  return texts.slice(0, MAX_NAMED).join(separator) + more;
}

function* listRenewable(
  { config }: Node,
  agenda: RenewalAgenda,
  grant: Grant,
  isOwn: boolean,
): Generator<Expiry> {
  const { subject, certificate, attestations } = grant;
  const { trust, promotion } = agenda.levelOf(subject);
  const whose = isOwn ? '' : ` of ${NODES}`;
  yield expiryOf(`the admission${whose}`, certificate, RENEW);
  if (trust === EXPERIMENTAL) return;
  const ruling = config.ruled?.get(subject)?.grant;
  const attested: Validity =
    promotion ??
    attestations.find(({ issuer }) => isAttestor(config, issuer)) ??
    (ruling && ruling.level >= trust
      ? ruling
      : { fromWallUs: 0, untilWallUs: presentSinceWallUs(config.genesis) });
  if (promotion !== null && !isOwn)
    yield expiryOf(`the promotion${whose} to ${TRUST_LEVELS[trust]}`, promotion, RENEW);
  else if (isOwn || attested.untilWallUs < certificate.untilWallUs - DAY_MS * 1_000)
    yield expiryOf(`the trust attestation${whose}`, attested, RENEW);
}

/** Lists a promotion that a renewal leaves out, because its issuer is no attestor any more, or no permanent one. */
function* listUnrenewedPromotion(
  node: Node,
  agenda: RenewalAgenda,
  { subject }: Grant,
  name: string,
): Generator<Expiry> {
  const { config } = node;
  const rulings = rulingsOf(node).get(subject) ?? [];
  const anyIssuer = {
    genesis: { ...config.genesis, operators: rulings.map(({ issuer }) => issuer) },
    attestors: [],
  };
  const { grant, grantedWallUs } = resolveRulings(anyIssuer, subject, rulings);
  const kept = agenda.levelOf(subject).trust;
  if (grant === null || grant.level <= kept) return;
  const isCurrent = isAttestor(config, grant.issuer);
  const untilWallUs = Math.min(
    grant.untilWallUs,
    isCurrent ? Infinity : dismissalOf(node, grant.issuer, agenda.board.wallUs),
  );
  const commandOf = (level: number): string =>
    `\`watershed trust ${level === EXPERIMENTAL ? `revoke ${name}` : `attest ${name} --level ${TRUST_LEVELS[level]}`}\``;
  yield expiryOf(
    `the promotion of ${NODES} to ${TRUST_LEVELS[grant.level]} by ${isCurrent ? 'an unconfirmed' : 'a former'} attestor`,
    { fromWallUs: grantedWallUs!, untilWallUs },
    `if the node should have that level, an operator runs ${commandOf(grant.level)}, and otherwise ${commandOf(kept)}`,
  );
}

/** Returns the time at which a decision about the key last began or ended. */
function dismissalOf({ features }: Node, key: Peer, wallUs: number): number {
  const effects = features.governance?.scopes.get(CLUSTER)?.archive.chain.effects ?? [];
  const dates = effects.flatMap((one) =>
    one.change.subject === key ? [one.fromWallUs, one.untilWallUs] : [],
  );
  return Math.max(0, ...dates.filter((date) => date <= wallUs));
}

/** Lists a node's audit while it is valid. An expired or missing audit is listed if the node's level depends on it. */
function* listAudit(
  { config }: Node,
  agenda: RenewalAgenda,
  { subject, attestations }: Grant,
  isOwn: boolean,
): Generator<Expiry> {
  const { auditsSinceWallUs, board } = agenda;
  const { trust } = agenda.levelOf(subject);
  // A withdrawn audit has no lifetime, and is not in this list.
  const [audit] = (config.ruled?.get(subject)?.audits ?? []).toSorted(
    (left, right) => right.untilWallUs - left.untilWallUs,
  );
  const isRequired = trust === VERIFIED && auditsSinceWallUs !== null;
  const canRaise = trust === COMMUNITY && trustCeilingOf(config, subject) === VERIFIED;
  const byAuditor = 'an auditor runs `watershed trust audit NODE`';
  const remedy = `${byAuditor}, or an operator accepts the lower level with \`watershed trust attest NODE --level community\``;
  if (audit !== undefined) {
    const isValid = board.wallUs < audit.untilWallUs;
    const expiry = expiryOf(
      isOwn ? 'the audit' : `the audit of ${NODES}`,
      audit,
      isValid ? byAuditor : remedy,
    );
    if (isValid || isRequired || canRaise)
      yield { ...expiry, warnDays: Math.min(WARN_DAYS, expiry.warnDays!) };
  } else if (isRequired) {
    const exempt = attestationsInForce(config, subject, attestations).filter(
      ({ level }) => level === VERIFIED,
    );
    const ends = [
      auditsSinceWallUs,
      attestations[0]?.fromWallUs ?? 0,
      ...exempt.map((one) => one.untilWallUs),
    ];
    // Warn at once, because a renewal can end the exemption before this date.
    yield {
      what: `the audit exemption of ${NODES}`,
      untilMs: Math.floor(Math.max(...ends) / 1_000),
      remedy: `a renewal does not keep an unaudited node verified. Either ${remedy}`,
      warnDays: 367,
    };
  }
}

function* listPeerings(board: Board): Generator<Expiry> {
  for (const relation of relationsOf(board)) {
    const { name, peering, revocation, open } = relation;
    if (peering === null || revocation !== null) continue;
    const waiting = open?.isOurs
      ? `this cluster has signed. Ask the operators of ${name} to run \`watershed cluster sign\`, or end the peering with \`watershed cluster peer ${name} --end\``
      : `the operators of ${name} offer new terms. Review them with \`watershed cluster sign\``;
    yield expiryOf(
      `the peering with ${name}`,
      peering,
      open === null || offersSameTerms(board, relation) ? RENEW : waiting,
    );
  }
}

/** A vouch that was withdrawn or left to expire is not listed. */
export function listVouches(
  vouches: readonly Vouch[],
  self: Peer | null,
  idOf: (peer: Peer) => string,
  names: ReadonlyMap<Peer, string> = new Map(),
): Expiry[] {
  const byVersion = vouches.toSorted((left, right) => left.version - right.version);
  return [...new Map(byVersion.map((one) => [`${one.voucher} ${one.subject}`, one])).values()]
    .filter(({ level, untilWallUs }) => level > 0 && untilWallUs > Date.now() * 1_000)
    .map((vouch) => {
      const [voucher, subject] = [vouch.voucher, vouch.subject].map(
        (peer) => names.get(peer) ?? idOf(peer).slice(0, 12),
      );
      return expiryOf(
        vouch.voucher === self
          ? `the vouch for node ${idOf(vouch.subject).slice(0, 12)}`
          : `the vouch of ${voucher} for ${subject}`,
        vouch,
        `the owner of ${voucher} runs \`watershed trust vouch FOLDER ${subject} --level ${TRUST_LEVELS[vouch.level]}\``,
      );
    });
}
