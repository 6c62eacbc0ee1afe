/**
 * Changes of trust on running nodes (R8.1-5). An attestor signs a ruling that promotes, demotes or revokes a node
 * (ruling.ts). Every member stores it (replication.ts) and enforces it, so the node itself need not cooperate. Bridges
 * tell peered clusters about demoted bridges (bridge-reports.ts). A node's owner can also make the node vouch for another.
 * An auditor's audit (R8.1-4) is a kind of ruling, and is stored and replicated in the same way.
 */
import { replyAddressOf, replyTo } from '../base/reply-address.ts';
import type { Feature } from '../feature/feature.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { record, type Of } from '../kernel/shape.ts';
import { NEVER_US } from '../kernel/time.ts';
import { kindOf } from '../schema/kinds.ts';
import { CONTROL } from '../schema/message-classes.ts';
import { MAX_SUBJECTS, vouchShape, type Vouch } from '../schema/standing-documents.ts';
import { ownTrust, TRUST_LEVELS } from '../trust/attestation.ts';
import { isAdmin, isOperatorInOffice } from '../trust/authority.ts';
import { isPermitted } from '../trust/permissions.ts';
import { hashVouch } from '../trust/standing-hashes.ts';
import { DEMOTED_BRIDGES, onBridgeReport, reportBridges } from './bridge-reports.ts';
import {
  currentRulings,
  findMergeError,
  gossipShape,
  onGossip,
  onSync,
  pushRulings,
  RULINGS_GOSSIP,
  RULINGS_SYNC,
  startSync,
  storeRuling,
  syncShape,
  type Gossip,
  type Sync,
} from './replication.ts';
import { auditsIn, isAuthorised, MAX_GRANT_US, resolveRulings, rulingShape, type Ruling } from './ruling.ts';
import {
  bridgeReportShape,
  NO_RECORD,
  putRuling,
  ROUND_US,
  rulingsRecordShape,
  rulingsShape,
  updateRulings,
  type BridgeReport,
  type Rulings,
  type RulingsRecord,
  type RulingsStep,
} from './state.ts';
import { because, type Reason } from '../wording/reason.ts';
import { reasonShape } from '../wording/reason-shape.ts';

export const RULE = kindOf('REQUEST', 29);
export const VOUCH = kindOf('REQUEST', 28);
/** The reply to a submitted ruling or vouch: an error, or '' once the document is on disk. */
export const TRUST_RESULT = kindOf('ANNOUNCE', 12);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [RULE]: Of<typeof ruleShape>;
    [VOUCH]: Of<typeof vouchBodyShape>;
    [TRUST_RESULT]: TrustResult;
  }
}

const ruleShape = record({ ruling: rulingShape });
const vouchBodyShape = record({ vouch: vouchShape });
const resultShape = record({ fault: reasonShape(256) });
export type TrustResult = Readonly<Of<typeof resultShape>>;

/** The number of members to which a submitted ruling is sent directly. */
const FIRST_PUSH = 64;
const MAX_WAITING = 64;
const common = { section: 'R8.1-5', class: CONTROL } as const;

declare module '../feature/node.ts' {
  interface FeatureStates {
    rulings: Rulings;
  }
}

export const rulings: Feature<Rulings, RulingsRecord> = {
  name: 'rulings',
  state: rulingsShape,
  disk: rulingsRecordShape,
  messages: [
    {
      ...common,
      kind: RULE,
      operation: 'ruling',
      direction: 'attestor → node',
      body: ruleShape,
      costUs: 200,
      sentBy: 'anybody',
      on: (step, { ruling }: Of<typeof ruleShape>, envelope) => onRule(step, ruling, envelope),
    },
    {
      ...common,
      kind: VOUCH,
      operation: 'vouch',
      direction: 'operator → own node',
      body: vouchBodyShape,
      costUs: 200,
      sentBy: 'operators',
      on: (step, { vouch }: Of<typeof vouchBodyShape>, envelope) => onVouch(step, vouch, envelope),
    },
    {
      ...common,
      kind: TRUST_RESULT,
      operation: 'trust',
      direction: 'node → attestor or operator',
      body: resultShape,
      costUs: 10,
    },
    {
      ...common,
      kind: RULINGS_GOSSIP,
      operation: 'rulings',
      direction: 'member → member',
      body: gossipShape,
      costUs: 200,
      sentBy: 'members',
      on: (step, gossip: Gossip) => {
        if (onGossip(step, gossip)) reportBridges(step);
      },
    },
    {
      ...common,
      kind: RULINGS_SYNC,
      operation: 'rulings-sum',
      direction: 'member → member',
      body: syncShape,
      costUs: 30,
      sentBy: 'members',
      on: (step, sync: Sync, { from }) => onSync(step, from, sync),
    },
    {
      ...common,
      kind: DEMOTED_BRIDGES,
      operation: 'demoted',
      direction: 'bridge → peered bridge',
      body: bridgeReportShape,
      costUs: 20,
      sentBy: 'bridges',
      on: (step, report: BridgeReport, { from }) => onBridgeReport(step, from, report),
    },
  ],
  onRestored(step, _, { ruling, vouch, report }) {
    updateRulings(step, (state) => {
      if (ruling !== null) putRuling(state, ruling);
      if (vouch !== null) state.vouches.set(vouch.subject, vouch);
      if (report !== null) state.reports.set(report.reporter, report.report);
    });
  },
  nextWakeUs: (state) => (state.rulings.size === 0 ? NEVER_US : state.nextRoundUs),
  onWake(step) {
    step.state!.nextRoundUs = step.now.monoUs + ROUND_US;
    startSync(step);
    reportBridges(step);
  },
  onKept(step, n, isKept) {
    const { state } = step;
    const sender = state!.waiting.get(n);
    if (sender === undefined) return;
    state!.waiting.delete(n);
    const error = isKept ? '' : because('applied-not-stored');
    replyTo(step, sender, TRUST_RESULT, { fault: error });
  },
  holdings: (_, node) => [
    {
      what: because('unmoved-rulings'),
      claims: currentRulings(node).map(({ signature }) => [`ruling ${signature}`]),
    },
  ],
  configure(state, config) {
    const ruled = [...state.rulings].map(([peer, all]) => {
      const accredited = all.filter((one) => isAuthorised(config, one));
      return [
        peer,
        { ...resolveRulings(config, peer, all), audits: auditsIn(accredited, config.parameters) },
      ] as const;
    });
    const made = [...state.vouches.values()].sort((left, right) =>
      left.signature < right.signature ? -1 : 1,
    );
    const configured = config.vouches.filter(({ subject }) => !state.vouches.has(subject));
    return { ruled: new Map(ruled), vouches: [...configured, ...made] };
  },
};

function onRule(step: RulingsStep, ruling: Ruling, envelope: Envelope): void {
  // A stranger must not cause disk writes by replaying a ruling.
  const { config } = step.node;
  const { from } = envelope;
  const isOwn = from === ruling.issuer || isOperatorInOffice(config, from) || isAdmin(config, from);
  const error = isOwn ? (findMergeError(step, ruling) ?? findBusyError(step)) : because('signer-only');
  if (error !== null) return step.reply(envelope, TRUST_RESULT, { fault: error });
  const n = storeRuling(step, ruling);
  step.state!.waiting.set(n, replyAddressOf(envelope));
  pushRulings(step, [ruling], FIRST_PUSH);
  reportBridges(step);
}

function onVouch(step: RulingsStep, vouch: Vouch, envelope: Envelope): void {
  const error = findVouchError(step, vouch) ?? findBusyError(step);
  if (error !== null) return step.reply(envelope, TRUST_RESULT, { fault: error });
  const { node } = step;
  updateRulings(step, ({ vouches }) => vouches.set(vouch.subject, vouch));
  const n = step.keep(`vouch/${node.pure.idOf(vouch.subject)}`, { ...NO_RECORD, vouch });
  step.state!.waiting.set(n, replyAddressOf(envelope));
  // Make the next heartbeat send the node's vouches to the index nodes.
  node.presence.vouched = 0;
}

function findBusyError({ state }: RulingsStep): Reason | null {
  return (state?.waiting.size ?? 0) >= MAX_WAITING ? because('waiting-for-disk') : null;
}

function findVouchError({ node, now }: RulingsStep, vouch: Vouch): Reason | null {
  const { pure, self, config } = node;
  if (vouch.voucher !== self || !pure.verify(self, hashVouch(pure, vouch), vouch.signature))
    return because('vouch-unsigned');
  if (vouch.subject === self || vouch.subject < 0) return because('vouch-for-self');
  const level = ownTrust(node, now);
  if (!isPermitted(level, 'vouch')) return because('voucher-trust', TRUST_LEVELS[level]);
  if (config.vouches.some((one) => one.subject === vouch.subject && one.version > vouch.version))
    return because('later-vouch');
  if (vouch.untilWallUs > now.wallUs + MAX_GRANT_US) return because('vouch-too-long');
  const others = config.vouches.filter(({ subject }) => subject !== vouch.subject);
  if (others.length >= MAX_SUBJECTS) return because('vouch-subject-limit', MAX_SUBJECTS);
  // A node that vouches for more than `maxVouches` nodes loses its own trust level.
  const { maxVouches } = config.parameters;
  const inForce = others.filter((one) => one.level > 0 && now.wallUs < one.untilWallUs).length;
  const isOver = vouch.level > 0 && inForce >= maxVouches;
  return isOver ? because('vouch-limit', maxVouches) : null;
}
