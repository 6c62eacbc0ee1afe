/** `watershed trust attest`, `revoke` and `renew`: signs rulings, and checks that the members have stored them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { hashRuling, type Ruling, type RulingTerms } from '../../core/rulings/ruling.ts';
import { RULE, TRUST_RESULT } from '../../core/rulings/rulings.ts';
import { COMMUNITY, EXPERIMENTAL, TRUST_LEVELS, VERIFIED } from '../../core/trust/attestation.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { signHash } from '../../live/base/identity.ts';
import { findNode } from '../../live/base/node-names.ts';
import { Caller, CallFailed } from '../../live/client/caller.ts';
import { findOperator } from '../../live/client/change-text.ts';
import { appointedAttestors, effectsAt } from '../../core/governance/rules/effects.ts';
import type { NodeTrust, TrustView } from '../../live/client/trust-view.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { quoteForShell } from '../../formats/shell.ts';
import { UsageError } from '../terminal/usage.ts';
import { KEY_ID_PATTERN, openTrust, readReportOf, readTrust, type TrustContext } from './session.ts';
import { formatDay } from './show.ts';
import { explain } from '../../core/wording/reason.ts';
import { counted } from '../../formats/quantity-text.ts';

interface GrantOptions extends ClusterOptions {
  /** The lifetime in microseconds. */
  readonly expires: number;
}

interface Wanted extends Pick<RulingTerms, 'level' | 'ceiling' | 'runBy' | 'audit'> {
  readonly node: NodeTrust;
}

/** How long to wait for the members to store a ruling. */
const CONFIRM_MS = 5_000;
const POLL_MS = 250;

export async function attest(
  word: string,
  options: GrantOptions & { level: string; runBy?: string },
): Promise<number> {
  const context = await openTrust(options);
  const view = await readTrust(context);
  const node = findNode(view.nodes, word);
  if (typeof node === 'string') throw new UsageError(node);
  const level = (TRUST_LEVELS as readonly string[]).indexOf(options.level);
  if (level === VERIFIED && view.needsAudit(node))
    throw new CallFailed(
      `the cluster requires an audit for the level verified, and ${node.name} has none; ask an auditor to run watershed trust audit first`,
    );
  const runBy = options.runBy ?? view.attestedOf(node).runBy;
  await rule(context, view, [{ node, level, ceiling: level, runBy }], options.expires);
  const claimed = node.listed?.claimed ?? VERIFIED;
  if (claimed < level)
    warn(
      `${node.name} claims only ${TRUST_LEVELS[claimed]}, so it stays at that level until its owner raises the trust in its configuration`,
    );
  return 0;
}

export async function revoke(word: string, options: ClusterOptions): Promise<number> {
  const context = await openTrust(options);
  const view = await readTrust(context);
  const found = findNode(view.nodes, word);
  if (typeof found === 'string' && !KEY_ID_PATTERN.test(word)) throw new UsageError(found);
  const foreign = {
    id: word,
    name: word.slice(0, 12),
    types: [],
    listed: null,
    rulings: [],
    attestations: [],
  };
  const node = typeof found === 'string' ? foreign : found;
  await rule(context, view, [{ node, level: EXPERIMENTAL, ceiling: EXPERIMENTAL, runBy: '' }], 0);
  if (node === foreign)
    warn(`${word} is not a member of this cluster; check the id unless it is a peered cluster's bridge`);
  return 0;
}

export async function renewTrust(options: GrantOptions & { from?: string }): Promise<number> {
  const context = await openTrust(options);
  const { log } = context;
  const { from } = options;
  const former =
    from === undefined ? [] : [KEY_ID_PATTERN.test(from) ? log.ids.peerOf(from) : findOperator(log, from)];
  const view = await readTrust(context);
  const temporary = appointedAttestors(effectsAt(log.archive, log.wallUs), 'temporary');
  const own = log.ids.peerOf(context.identity.id);
  const lasting = view.attestors.filter(
    (key) => key === own || log.authority.operators.includes(key) || !temporary.includes(key),
  );
  const attested = view.nodes
    .map((node) => ({ node, ...view.renewableOf(node, [...view.attestors, ...former]) }))
    .filter(({ level, ceiling }) => level > EXPERIMENTAL || ceiling < VERIFIED);
  const wanted = attested.flatMap((one) => {
    if (view.renewableOf(one.node, [...lasting, ...former]).level < one.level) {
      warn(
        `${one.node.name} is not renewed, because the decision that appointed its attestor is unconfirmed`,
      );
      return [];
    }
    const given = view.renewableOf(
      one.node,
      one.node.rulings.map(({ issuer }) => issuer),
    ).level;
    if (given > one.level)
      warn(
        `a former attestor's promotion is not renewed; to restore it, run watershed trust attest ${one.node.name} --level ${TRUST_LEVELS[given]}`,
      );
    if (one.level < VERIFIED || !view.needsAudit(one.node)) return one;
    // A new ruling would replace an earlier one that still keeps the node verified.
    const isExempt = view.attestedOf({ ...one.node, attestations: [] }).unauditedUntilWallUs !== null;
    warn(
      `${one.node.name} needs an audit, so it is ${isExempt ? 'not renewed' : 'renewed only as community'}`,
    );
    return isExempt ? [] : { ...one, level: COMMUNITY };
  });
  if (wanted.length === 0) printLine('No node has an attested level to renew.');
  else await rule(context, view, wanted, options.expires);
  const missed = view.nodes.filter(
    (node) => node.types.length > 0 && node.listed === null && node.attestations.length === 0,
  );
  if (missed.length > 0)
    warn(
      `the attestations of ${missed.map(({ name }) => name).join(', ')} are unknown, because no index node lists them now; run this again when those nodes are up`,
    );
  return 0;
}

export async function rule(
  context: TrustContext,
  view: TrustView,
  wanted: readonly Wanted[],
  lastsUs: number,
): Promise<void> {
  const { url, identity, log } = context;
  const { ids } = log;
  const rulings: Ruling[] = [];
  const caller = await Caller.open(url, identity, ids);
  try {
    for (const { node, level, ceiling, runBy, audit = null } of wanted) {
      // Use the node's clock, because the local one may be wrong. The time must be later than every known ruling.
      const wallUs = Math.max(view.wallUs, ...node.rulings.map((one) => one.wallUs + 1));
      const terms = {
        genesis: genesisHash(ids, log.genesis),
        subject: ids.peerOf(node.id),
        issuer: ids.peerOf(identity.id),
        wallUs,
        level,
        untilWallUs: wallUs + lastsUs,
        ceiling,
        runBy,
        audit,
      };
      const ruling = { ...terms, signature: signHash(identity, hashRuling(ids, terms)) };
      const { fault: error } = await caller.ask(RULE, { ruling }, TRUST_RESULT);
      if (error !== '')
        throw new CallFailed(`${caller.card.name} reports a problem with the change: ${explain(error)}`);
      rulings.push(ruling);
      printLine(escapeControls(`${node.name} is ${describeEffect(ruling)}.`));
    }
  } finally {
    caller.close();
  }
  await confirm(context, view, rulings);
  for (const warning of listBridgeWarnings(view, wanted)) warn(warning);
}

function describeEffect({ audit, level, ceiling, wallUs, untilWallUs }: Ruling): string {
  if (audit)
    return untilWallUs > wallUs ? `audited until ${formatDay(untilWallUs)}` : 'no longer audited by you';
  if (level > EXPERIMENTAL) return `${TRUST_LEVELS[level]} until ${formatDay(untilWallUs)}`;
  return ceiling === EXPERIMENTAL ? 'revoked' : `limited to ${TRUST_LEVELS[ceiling]}`;
}

/** Reports which members have stored the rulings, because a node that they demote might not forward them. */
async function confirm(context: TrustContext, view: TrustView, rulings: readonly Ruling[]): Promise<void> {
  const members = view.nodes.filter(({ types }) => types.length > 0);
  const untilMs = performance.now() + CONFIRM_MS;
  const hasAll = async (member: NodeTrust): Promise<boolean> => {
    for (;;) {
      const report = await readReportOf(context, member);
      if (report === null) return false;
      const stored = new Set(
        report.nodes.flatMap((node) => node.rulings).map((one) => (one as Ruling).signature),
      );
      if (rulings.every(({ signature }) => stored.has(signature))) return true;
      if (performance.now() > untilMs) return false;
      await sleep(POLL_MS);
    }
  };
  const results = await Promise.all(members.map(hasAll));
  const lacking = members.filter((_, i) => !results[i]).map(({ name }) => name);
  printLine(`In force on ${members.length - lacking.length} of ${counted(members.length, 'node')}.`);
  if (lacking.length > 0)
    warn(
      `not confirmed by ${lacking.join(', ')}. A node learns of the change within seconds of contacting any node that has stored it.`,
    );
}

/** Returns the warnings for the bridges that the rulings demote. */
function listBridgeWarnings(view: TrustView, wanted: readonly Wanted[]): string[] {
  if (!view.hasPartners) return [];
  const bridges = view.nodes.filter(({ types }) => types.includes('bridge'));
  const demoted = wanted.filter(({ node, ceiling }) => ceiling < COMMUNITY && bridges.includes(node));
  return demoted.map(
    ({ node: { name } }) =>
      `this only lowers the trust level of ${name}, which can still send requests to peered clusters at this cluster's expense. To stop that, remove it by vote: watershed propose ${quoteForShell(`Remove ${name}`)} --remove-node ${quoteForShell(name)}`,
  );
}

export function warn(text: string): void {
  printError(escapeControls(`warning: ${text}`));
}
