import type { Peer } from '../../../core/kernel/peers.ts';
import { expectBody } from '../../../core/kernel/payload.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { REFUSED, POD_CONSENTED } from '../../../core/schema/kinds.ts';
import {
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
  EXPLICIT,
  FIRST_LOCK,
  SECOND_LOCK,
  type ConsentLog,
  type ConsentRequest,
  type Permission,
  type Withdrawal,
} from '../../../core/schema/consent-documents.ts';
import { patternHash, proposedHash } from '../../../core/consent/consent-hashes.ts';
import { acknowledgeReceipts } from '../../../core/pods/base/receipts.ts';
import type { PodConsented, Receipt } from '../../../core/schema/pod-records.ts';
import { CONSENT_REQUIRED, NO_ELIGIBLE_NODE } from '../../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { signProposal, signWithdrawal, signConsentReply } from './signed-consent.ts';
import {
  authoriseInAdvance,
  authorisationOf,
  endOf,
  remainingLocks,
  permissionUnder,
  delegateReplyTerms,
} from './consent-patterns.ts';
import { sampleIntentions } from './consent-intentions.ts';
import { ConsentRequests, type ConsentAction } from './consent-requests.ts';
import type { ConsentFlow, Fate, ConsentRound } from './consent-flow.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';
import type { ResolvedConsent } from '../../scenario/pods/resolved-pods.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import type { Actor } from '../population.ts';
import type { World } from '../../world/world.ts';
import { isGone } from './pod-expiry.ts';
import { earlyConfirmationUs } from '../../invariants/fault-model/clock-jumps.ts';

const POLL_US = 2_000_000;
const DEFERRED_US = 5_000_000;
const TIMEOUT_US = 60_000_000;

/** Wire value of a rejection at the second lock (the decision). */
const REJECTED = 3;

/** Every third proposer asks only for data that already exists. `CLOCKS_APART_US` allows for wall-clock skew. */
const ASKS_FOR_PRESENT = 3;
const CLOCKS_APART_US = 16_000_000;

const OWNER_LOOKS = 0;
const PROPOSER_LOOKS = 1;
const WITHDRAWS = 2;
const DECIDES = 3;
const VETOES = 4;

/**
 * Simulates consent negotiations between proposers and pod owners, who communicate only through pod hosts (R6.2-4).
 *
 * Consent has two "locks": the owner first confirms understanding and then decides. Even schedule slots advance a flow,
 * and odd ones poll a request.
 */
export class ConsentFlows implements Actor {
  readonly all: ConsentFlow[] = [];
  open = 0;
  readonly requests: ConsentRequests;
  private readonly world: World;
  private readonly bySignature = new Map<string, ConsentFlow>();

  constructor(world: World) {
    this.world = world;
    this.requests = new ConsentRequests(world);
  }

  /** Returns the flow that created the proposal with this signature, if any. */
  flowOf(signature: string): ConsentFlow | undefined {
    return this.bySignature.get(signature);
  }

  begin(
    pod: OwnedPod,
    proposer: Peer,
    consent: ResolvedConsent,
    wanted: Pick<ConsentFlow['wanted'], 'use' | 'plan' | 'untilWallUs'>,
  ): ConsentFlow {
    const number = 1 + this.all.filter((other) => other.proposer === proposer).length;
    const root = this.rootOf(pod, proposer, number);
    const { fate, lastsUs, noticesAfterUs, ...intentions } = sampleIntentions(consent, root);
    // Request twice the authorised duration, so that the proposer keeps trying after the consent expires.
    const untilWallUs = Math.min(wanted.untilWallUs, WALL_EPOCH_US + this.world.nowUs + 2 * lastsUs);
    const isDelegated = fate === 'delegated' || fate === 'emergency';
    const flow: ConsentFlow = {
      index: this.all.length,
      pod,
      proposer,
      wanted: { ...wanted, untilWallUs, uses: consent.uses ?? 0, number, purpose: 'care' },
      fate,
      delegate: isDelegated ? this.world.podOwners.delegateOf(pod, proposer) : pod.owner,
      pattern: null,
      lastsUs,
      ...intentions,
      begunUs: this.world.nowUs,
      rounds: [],
      state: 'open',
      permission: null,
      withdrawAskedUs: Infinity,
      withdrawnUs: Infinity,
      withdrawn: [],
      withdrawnWith: null,
    };
    this.all.push(flow);
    this.open++;
    this.propose(flow);
    if (authorisationOf(flow) !== EXPLICIT) {
      this.allow(flow);
      return flow;
    }
    this.schedule(flow, OWNER_LOOKS, noticesAfterUs);
    return flow;
  }

  /** Repeats an advance authorisation that has timed out. A new flow would take more room in the pod's consent log. */
  resume(flow: ConsentFlow): void {
    flow.state = 'open';
    flow.begunUs = this.world.nowUs;
    this.open++;
    this.propose(flow, false);
    this.allow(flow);
  }

  act(slot: number): void {
    if ((slot & 1) === 1) {
      const unanswered = this.requests.lookAfter(slot >> 1);
      // Retry after a timeout.
      if (unanswered !== null && unanswered.flow !== null) this.retry(unanswered.flow, unanswered.act);
      return;
    }
    const flow = this.all[slot >> 4];
    const what = (slot >> 1) & 7;
    if (what === OWNER_LOOKS) this.requests.say(flow, 'look', flow.delegate, {});
    else if (what === PROPOSER_LOOKS) this.requests.say(flow, 'ask', flow.proposer, {});
    else if (what === WITHDRAWS) this.withdraw(flow);
    else if (what === VETOES) this.veto(flow);
    else this.decideLater(flow);
  }

  receive(envelope: Envelope): void {
    const request = this.requests.close(envelope);
    if (request === null) return;
    const { kind, body } = envelope;
    const { pod, flow, act } = request;
    const code = kind === REFUSED ? body.code : null;
    if (flow === null) {
      if (code === null && act === 'receipts') this.takeOver(pod, expectBody(envelope, POD_CONSENTED));
    } else if (kind !== REFUSED) this.onReply(flow, act, expectBody(envelope, POD_CONSENTED).consentLog);
    else if (code === CONSENT_REQUIRED && act === 'ask') this.learn(flow, EMPTY_CONSENT_LOG);
    // The pod has been deleted or has expired.
    else if (code === NO_ELIGIBLE_NODE && isGone(this.world, pod)) this.giveUp(flow);
    else this.retry(flow, act, body.retryAfterUs);
  }

  onConnectionRefused(envelope: Envelope): void {
    this.requests.onConnectionRefused(envelope);
  }

  private onReply(flow: ConsentFlow, act: ConsentAction, log: ConsentLog): void {
    const { world } = this;
    const inForceUs = world.nowUs + earlyConfirmationUs(world, world.podOwners.clusterOf(flow.pod.owner));
    if (act === 'propose') this.schedule(flow, PROPOSER_LOOKS, POLL_US);
    else if (act === 'allow' && remainingLocks(flow).length > 0) this.schedule(flow, OWNER_LOOKS, POLL_US);
    else if (act === 'ask') this.learn(flow, log);
    else if (act === 'look') this.answer(flow, log);
    else if (act === 'withdraw') flow.withdrawnUs = Math.min(flow.withdrawnUs, inForceUs);
    else if (act === 'veto') flow.rounds[flow.rounds.length - 1].vetoedUs = inForceUs;
  }

  /**
   * Retries withdrawals and vetoes until they are in force, and other messages until the proposer's timeout. Only a
   * withdrawal ignores the refusal's retry delay.
   */
  private retry(flow: ConsentFlow, act: ConsentAction, retryAfterUs = 0): void {
    const leftUs = flow.begunUs + TIMEOUT_US - this.world.nowUs;
    const afterUs = Math.max(POLL_US, Math.min(retryAfterUs, leftUs));
    if (act === 'withdraw') this.schedule(flow, WITHDRAWS, POLL_US);
    else if (act === 'veto') this.schedule(flow, VETOES, Math.max(POLL_US, retryAfterUs));
    else if (leftUs < 0) this.giveUp(flow);
    else if (act === 'allow') this.schedule(flow, DECIDES, afterUs);
    else if (act === 'look' || act === 'answer') this.schedule(flow, OWNER_LOOKS, afterUs);
    else this.schedule(flow, PROPOSER_LOOKS, afterUs);
  }

  private learn(flow: ConsentFlow, log: ConsentLog): void {
    if (flow.state !== 'open') return;
    const last = flow.rounds[flow.rounds.length - 1];
    const consentRequest = matterOf(log, last);
    const { understood = null, decided = null } = consentRequest ?? {};
    const permission =
      consentRequest === undefined || flow.pattern === null
        ? null
        : permissionUnder(flow, log, consentRequest);
    if (permission !== null) {
      flow.permission = permission;
      this.settle(flow, 'permitted');
    } else if (consentRequest !== undefined && understood?.decision === 0 && decided?.decision === 0) {
      const { proposal } = last;
      flow.permission = { proposal, pattern: null, understood, decided } as Permission;
      this.settle(flow, 'permitted');
    } else if (understood?.decision === 2 || decided?.decision === 3) this.settle(flow, 'refused');
    else if (this.world.nowUs >= flow.begunUs + TIMEOUT_US) this.settle(flow, 'refused');
    else if (understood?.decision === 1 || decided?.decision === 2 || consentRequest === undefined)
      this.propose(flow, consentRequest !== undefined);
    else this.schedule(flow, PROPOSER_LOOKS, POLL_US);
  }

  private giveUp(flow: ConsentFlow): void {
    if (flow.state === 'open') this.settle(flow, 'refused');
  }

  private settle(flow: ConsentFlow, state: ConsentFlow['state']): void {
    flow.state = state;
    this.open--;
  }

  /** Returns the latest write time that a proposal covers: either all future data, or existing data plus clock skew. */
  private writtenBy({ index, wanted }: ConsentFlow): number {
    if (index % ASKS_FOR_PRESENT !== 0) return wanted.untilWallUs;
    return Math.min(wanted.untilWallUs, WALL_EPOCH_US + this.world.nowUs + CLOCKS_APART_US);
  }

  private propose(flow: ConsentFlow, isNew = true): void {
    const { rounds, wanted, proposer, pod } = flow;
    const { identities, scenario, podOwners } = this.world;
    if (isNew || rounds.length === 0) {
      const round = rounds.length + 1;
      const { region } = scenario.clusters[podOwners.clusterOf(pod.owner)];
      const proposal = signProposal(identities, {
        ...wanted,
        // In half of the advance authorisations, only the authorisation limits the number of uses.
        uses: authorisationOf(flow) !== EXPLICIT && flow.index % 2 === 0 ? 0 : wanted.uses,
        proposer,
        round,
        pods: [pod.id],
        regions: [region],
        writtenByWallUs: this.writtenBy(flow),
        answer: round === 1 ? '' : 'as asked',
      });
      rounds.push({
        proposal,
        understood: null,
        decided: null,
        understoodUs: Infinity,
        authorisedUs: Infinity,
        veto: null,
        vetoedUs: Infinity,
      });
      this.bySignature.set(proposal.signature, flow);
    }
    const { proposal } = rounds[rounds.length - 1];
    this.requests.say(flow, 'propose', proposer, {
      matters: [{ proposal, understood: null, decided: null }],
    });
  }

  /** Lets the owner respond to the latest round in the log. */
  private answer(flow: ConsentFlow, log: ConsentLog): void {
    const last = flow.rounds[flow.rounds.length - 1];
    const consentRequest = matterOf(log, last);
    const isOver = flow.state === 'refused' || this.world.nowUs > flow.begunUs + TIMEOUT_US;
    if (consentRequest === undefined || last.understood !== null || last.decided !== null) {
      if (consentRequest !== undefined && !isKnown(consentRequest, last)) this.sendAnswer(flow, last);
      else if (!isOver && last.authorisedUs === Infinity) this.schedule(flow, OWNER_LOOKS, POLL_US);
      return;
    }
    if (flow.pattern !== null) {
      for (const lock of remainingLocks(flow)) this.sign(flow, last, lock, 0);
      this.sendAnswer(flow, last);
      return;
    }
    const fate: Fate = flow.rounds.length === 1 ? flow.fate : 'execute';
    this.sign(flow, last, FIRST_LOCK, fate === 'clarify' ? 1 : fate === 'reject' ? 2 : 0);
    if (fate === 'execute') this.sign(flow, last, SECOND_LOCK, 0);
    else if (fate === 'defer') this.sign(flow, last, SECOND_LOCK, 1);
    else if (fate === 'modify') this.sign(flow, last, SECOND_LOCK, 2);
    this.sendAnswer(flow, last);
    if (fate === 'defer') this.schedule(flow, DECIDES, DEFERRED_US);
    else if (fate === 'clarify' || fate === 'modify') this.schedule(flow, OWNER_LOOKS, POLL_US);
  }

  /** Signs the owner's advance authorisation (pattern) once, and sends it. */
  private allow(flow: ConsentFlow): void {
    const isOver = flow.state !== 'open' || this.world.nowUs > flow.begunUs + TIMEOUT_US;
    if (flow.pattern !== null && isOver) return;
    if (flow.pattern === null) {
      const { nowUs } = this.world;
      const [first] = flow.rounds;
      const left = remainingLocks(flow);
      flow.pattern = authoriseInAdvance(this.world, flow);
      this.scheduleVeto(flow);
      if (!left.includes(FIRST_LOCK)) first.understoodUs = nowUs;
      if (!left.includes(SECOND_LOCK)) this.noteAuthorised(flow, first);
    }
    // Include the last withdrawal of all consents. A host that lacks it would treat this authorisation as withdrawn.
    const { owner, revokedTo } = flow.pod;
    const withdrawals = revokedTo > 0 ? [this.withdrawalOfAll(flow.pod)] : [];
    this.requests.say(flow, 'allow', owner, { patterns: [flow.pattern], withdrawals });
  }

  /** Signs the blanket withdrawal of all consents up to `revokedTo`. */
  private withdrawalOfAll({ owner, id, revokedTo }: OwnedPod): Withdrawal {
    return signWithdrawal(this.world.identities, owner, id, WITHDRAW_ALL, revokedTo);
  }

  /** Fetches and acknowledges the access receipts, so that hosts can discard them. */
  takeReceipts(pod: OwnedPod): void {
    this.requests.sayOfReceipts(pod, 'receipts');
  }

  private takeOver(pod: OwnedPod, { receipts, taken }: PodConsented): void {
    pod.log.push(...(receipts as Receipt[]));
    this.requests.sayOfReceipts(
      pod,
      'take',
      acknowledgeReceipts(this.world.identities, taken, receipts as Receipt[]),
    );
  }

  private decideLater(flow: ConsentFlow): void {
    if (flow.pattern !== null) {
      this.allow(flow);
      return;
    }
    const last = flow.rounds[flow.rounds.length - 1];
    this.sign(flow, last, SECOND_LOCK, 0);
    this.sendAnswer(flow, last);
  }

  /** Signs the owner's or delegate's response at one lock. It counts as given from now, before any host receives it. */
  private sign(flow: ConsentFlow, round: ConsentRound, lock: 1 | 2, decision: number): void {
    const { identities, nowUs } = this.world;
    const { owner, id } = flow.pod;
    const last = lock === FIRST_LOCK ? [round.understood] : [round.decided, round.veto];
    const version = Math.max(...last.map((word) => word?.version ?? 0), flow.pod.revokedTo) + 1;
    const detail = decision === 0 ? '' : 'the owner has a wish';
    const wallUs = this.world.podOwners.deviceWallUs(flow.pod, flow.index);
    const plain = { by: owner, wallUs, untilWallUs: endOf(flow, wallUs) };
    const { by, ...rest } = flow.pattern === null ? plain : delegateReplyTerms(this.world, flow);
    const word = signConsentReply(identities, lock, id, round.proposal, by, {
      version,
      decision,
      detail,
      ...rest,
    });
    if (lock === FIRST_LOCK) {
      round.understood = word;
      if (decision === 0) round.understoodUs = nowUs;
      return;
    }
    round.decided = word;
    if (decision === 0) this.noteAuthorised(flow, round);
  }

  private noteAuthorised(flow: ConsentFlow, round: ConsentRound): void {
    round.authorisedUs = this.world.nowUs;
    if (flow.withdrawsAfterUs < Infinity) this.schedule(flow, WITHDRAWS, 1_000_000 + flow.withdrawsAfterUs);
    if (flow.pattern === null) this.scheduleVeto(flow);
  }

  private scheduleVeto(flow: ConsentFlow): void {
    if (flow.vetoesAfterUs < Infinity) this.schedule(flow, VETOES, flow.vetoesAfterUs);
  }

  /** Sends the owner's veto of this proposal, which overrides any earlier or delegated authorisation. */
  private veto(flow: ConsentFlow): void {
    const { identities, podOwners } = this.world;
    const { pod, index, rounds } = flow;
    const round = rounds[rounds.length - 1];
    round.veto ??= signConsentReply(identities, SECOND_LOCK, pod.id, round.proposal, pod.owner, {
      version: Math.max(round.decided?.version ?? 0, pod.revokedTo) + 1,
      decision: REJECTED,
      wallUs: podOwners.deviceWallUs(pod, index),
    });
    const { proposal, veto } = round;
    this.requests.say(flow, 'veto', pod.owner, {
      matters: [{ proposal, understood: null, decided: veto }],
    });
  }

  private sendAnswer(flow: ConsentFlow, { proposal, understood, decided }: ConsentRound): void {
    this.requests.say(flow, 'answer', flow.delegate, {
      matters: [{ proposal, understood, decided }],
    });
  }

  /** Withdraws one consent, and retries until that is confirmed. */
  withdraw(flow: ConsentFlow): void {
    if (flow.withdrawnUs < Infinity) return;
    const { identities, nowUs } = this.world;
    const { pod, rounds } = flow;
    flow.withdrawAskedUs = Math.min(flow.withdrawAskedUs, nowUs);
    const authorised = rounds.filter(({ authorisedUs }) => authorisedUs < Infinity);
    const targets =
      flow.pattern === null
        ? authorised.map(({ proposal }) => proposedHash(identities, proposal.terms))
        : [patternHash(identities, flow.pattern.terms)];
    flow.withdrawn = targets;
    const withdrawals = targets.map((hash) =>
      signWithdrawal(identities, pod.owner, pod.id, hash, WALL_EPOCH_US + nowUs),
    );
    const { withdrawnWith } = flow;
    const consentLog = { withdrawals: withdrawnWith === null ? withdrawals : [withdrawnWith] };
    this.requests.say(flow, 'withdraw', pod.owner, consentLog);
  }

  /** Withdraws all existing consents for a pod, sending the withdrawal once per affected flow. */
  withdrawAll(pod: OwnedPod): void {
    pod.revokedTo = Math.max(pod.revokedTo + 1, WALL_EPOCH_US + this.world.nowUs);
    const all = this.withdrawalOfAll(pod);
    for (const flow of this.all) {
      const { pattern, rounds, withdrawnUs } = flow;
      const isAuthorised = pattern !== null || rounds.some(({ authorisedUs }) => authorisedUs < Infinity);
      if (flow.pod !== pod || !isAuthorised || withdrawnUs < Infinity) continue;
      flow.withdrawnWith = all;
      this.withdraw(flow);
    }
  }

  private schedule({ index, pod }: ConsentFlow, what: number, afterUs: number): void {
    this.world.schedulePlan(this, this.world.nowUs + afterUs, pod.owner, (index << 4) | (what << 1));
  }

  private rootOf(pod: OwnedPod, proposer: Peer, number: number): number {
    const { world } = this;
    return drawKeyed(world.roots.users, world.keyOf(pod.owner), pod.number, world.keyOf(proposer) + number);
  }
}

function matterOf({ matters }: ConsentLog, { proposal }: ConsentRound): ConsentRequest | undefined {
  return matters.find((consentRequest) => consentRequest.proposal.signature === proposal.signature);
}

function isKnown(consentRequest: ConsentRequest, { understood, decided }: ConsentRound): boolean {
  return (
    consentRequest.understood?.signature === understood?.signature &&
    consentRequest.decided?.signature === decided?.signature
  );
}
