/** The documents that an owner signs for an agent (R4-6): the plan, consent to it, and consent to each pod's use. */
import { randomBytes } from 'node:crypto';
import type { Peer, Pure } from '../../../core/kernel/peers.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import {
  AGENT_USE,
  EMPTY_CONSENT_LOG,
  EXECUTE,
  EXPLICIT,
  FIRST_LOCK,
  SECOND_LOCK,
  UNDERSTOOD,
  type ConsentLog,
  type Lock,
  type Permission,
  type Proposal,
  type Proposed,
  type ConsentReply,
} from '../../../core/schema/consent-documents.ts';
import { timeAfterWithdrawal, lastRevocation } from '../../../core/consent/consent-log.ts';
import { proposedHash, lockDecisionHash } from '../../../core/consent/consent-hashes.ts';
import { podIdOf } from '../../../core/schema/pod-documents.ts';
import type { Plan, ProposedPlan } from '../../../core/schema/agent-plan.ts';
import { locksOf, proposalHash } from '../../../core/consent/agent-proposal.ts';
import { encodeTask } from '../../devices/payloads.ts';
import { deriveAgreement } from '../../devices/encryption.ts';
import type { AgentRequest } from './agent-request.ts';
import { hashBytes, signHash, type Identity } from '../../base/identity.ts';

/** An agent must start within this time. */
export const AGENT_START_TIMEOUT_MS = 20_000;
const MAX_PURPOSE_BYTES = 128;

/** A plan, with the texts that it refers to by hash: the proposal and the steps' prompts. */
export interface SignedPlan {
  readonly plan: Plan;
  readonly texts: readonly string[];
  /** 16 bytes in hexadecimal that are hashed with each text. */
  readonly salt: string;
}

/**
 * Builds a plan from a request, and signs both consent locks as its owner.
 * @param logs the consent log of each pod in the plan, by pod number
 */
export function signPlan(
  pure: Pure,
  identity: Identity,
  owner: Peer,
  asked: AgentRequest,
  logs: ReadonlyMap<number, ConsentLog> = new Map(),
): SignedPlan {
  const beginByWallUs = (Date.now() + AGENT_START_TIMEOUT_MS) * 1_000;
  const salt = randomBytes(16).toString('hex');
  // A result can reveal the pods that it was made from, so it is encrypted for their owner.
  const resultKey = asked.pods.length > 0 ? deriveAgreement(identity).publicKey : null;
  const plan = { ...planOf(owner, asked, beginByWallUs, salt), resultKey };
  const { terms, understanding, authorisation } = locksOf(pure, plan, owner);
  const understood = signHash(identity, understanding);
  const consent = { ...terms, understood, authorised: signHash(identity, authorisation) };
  const permissions = signPermissions(pure, identity, owner, plan, asked, logs) as Plan['permissions'];
  const texts = [asked.proposal, ...asked.steps.flatMap(({ text }) => text ?? [])];
  return { plan: { plan, consent, permissions, beginByWallUs }, texts, salt };
}

function planOf(owner: Peer, asked: AgentRequest, beginByWallUs: number, salt: string): ProposedPlan {
  const { steps, proposal, minTrust, regions, budgetTokens, budgetMs } = asked;
  return {
    proposal: refOf(contentOf(proposal, salt)),
    steps: steps.map(({ model, text, maxTokens, pods }) => ({
      model,
      prompt: text === null ? null : refOf(contentOf(text, salt)),
      // Only the host has the tokenizer. It counts the prompt against the budget before the step runs.
      contextTokens: 1,
      maxTokens,
      pods: pods.map((number) => ({ owner, number })),
    })),
    minTrust,
    allowedRegions: [...regions],
    budgetTokens,
    budgetUs: budgetMs * 1_000,
    // Twice the time budget, which leaves room for a host's downtime.
    untilWallUs: beginByWallUs + 2 * budgetMs * 1_000,
  };
}

/** Returns the bytes that are hashed when a plan refers to a text. */
export function contentOf(text: string, salt: string): Buffer {
  return encodeTask({ kind: 'text', text }, Buffer.from(salt, 'hex'));
}

export function refOf(bytes: Uint8Array): Ref {
  return { hash: hashBytes(bytes), sizeBytes: bytes.length, keyId: 0 };
}

/** Signs both consent locks for each pod in the plan. The pods and the agent have the same owner. */
function signPermissions(
  pure: Pure,
  identity: Identity,
  owner: Peer,
  plan: ProposedPlan,
  { proposal: described, pods: numbers }: AgentRequest,
  logs: ReadonlyMap<number, ConsentLog>,
): { readonly pod: string; readonly permission: Permission }[] {
  if (numbers.length === 0) return [];
  const pods = numbers.map((number) => podIdOf(pure, owner, number));
  const wallUs = Date.now() * 1_000;
  const { allowedRegions: regions, untilWallUs } = plan;
  const terms: Proposed = {
    // The timestamp gives each of the owner's proposals a distinct number.
    proposer: owner,
    number: wallUs,
    round: 1,
    use: AGENT_USE,
    plan: proposalHash(pure, plan),
    purpose: shortened(described),
    pods,
    writtenByWallUs: untilWallUs,
    regions,
    untilWallUs,
    uses: 0,
    answer: '',
  };
  const hash = proposedHash(pure, terms);
  const proposal: Proposal = { terms, signature: signHash(identity, hash) };
  const word = (lock: Lock, pod: string, decision: number, log: ConsentLog): ConsentReply => {
    const dated = { version: lastRevocation(log) + 1, wallUs: timeAfterWithdrawal(log, wallUs) };
    const spoken = { by: owner, ...dated, decision, authorisation: EXPLICIT, detail: '', untilWallUs };
    return { ...spoken, signature: signHash(identity, lockDecisionHash(pure, lock, pod, hash, spoken)) };
  };
  return pods.map((pod, i) => {
    const log = logs.get(numbers[i]) ?? EMPTY_CONSENT_LOG;
    const understood = word(FIRST_LOCK, pod, UNDERSTOOD, log);
    const decided = word(SECOND_LOCK, pod, EXECUTE, log);
    const permission = { proposal, pattern: null, understood, decided };
    return { pod, permission: permission as Permission };
  });
}

/** Truncates a text to fit the purpose field, which appears on every receipt. */
function shortened(text: string): string {
  const bytes = Buffer.from(text).subarray(0, MAX_PURPOSE_BYTES);
  // Drop a character that was cut in half.
  return new TextDecoder('utf-8').decode(bytes).replace(/\ufffd+$/, '');
}
