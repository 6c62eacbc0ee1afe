/**
 * The route policy: who may call each route on the user port and the peer port. guard.ts enforces it, and refuses every
 * route that is not declared here. Handlers add their own checks, e.g. that a pod belongs to the caller.
 *
 * Describe a new route in test/docs/route-descriptions.ts, and run `npm run generate -- pages`.
 */
import type { Role } from './roles.ts';

export interface RouteRule {
  readonly method: 'get' | 'post' | 'put' | 'delete' | 'all';
  /** The Express path, exactly as it is mounted. */
  readonly path: string;
  readonly allow: 'public' | readonly Role[];
  /** For a public route that is not open to everyone: what its handler checks. */
  readonly checks?: string;
}

const USERS: readonly Role[] = ['user', 'operator'];
const INFERENCE: readonly Role[] = [...USERS, 'key'];
/** The end of an account must not lock its owner out of bills and personal data. */
const OWNERS: readonly Role[] = [...USERS, 'former'];
const PEOPLE: readonly Role[] = [...OWNERS, 'publisher', 'attestor', 'auditor', 'admin'];
const CLUSTER_READERS: readonly Role[] = [...PEOPLE, 'member'];
const POD = '/v1/pods/:owner/:number';

export const ROUTES: readonly RouteRule[] = [
  { method: 'get', path: '/', allow: 'public' },
  { method: 'get', path: '/member{/:file}', allow: 'public' },
  { method: 'get', path: '/v1/health', allow: 'public' },
  // A client needs the node's id to sign a request. Callers without a role get only the node's identity.
  { method: 'get', path: '/v1/node', allow: 'public' },

  { method: 'post', path: '/v1/ask', allow: INFERENCE },
  { method: 'post', path: '/openai/v1/responses', allow: INFERENCE },
  { method: 'post', path: '/openai/v1/chat/completions', allow: INFERENCE },
  { method: 'post', path: '/openai/v1/completions', allow: INFERENCE },
  { method: 'post', path: '/openai/v1/embeddings', allow: INFERENCE },
  { method: 'get', path: '/openai/v1/models', allow: INFERENCE },
  { method: 'get', path: '/openai/v1/models/*name', allow: INFERENCE },
  { method: 'post', path: '/anthropic/v1/messages', allow: INFERENCE },
  { method: 'post', path: '/anthropic/v1/messages/count_tokens', allow: INFERENCE },
  { method: 'get', path: '/anthropic/v1/models', allow: INFERENCE },
  { method: 'get', path: '/anthropic/v1/models/*name', allow: INFERENCE },

  { method: 'post', path: '/v1/agents', allow: USERS },
  { method: 'get', path: '/v1/agents', allow: OWNERS },
  { method: 'get', path: '/v1/agents/:id', allow: OWNERS },
  { method: 'delete', path: '/v1/agents/:id', allow: OWNERS },

  { method: 'get', path: '/v1/pods/:owner', allow: OWNERS },
  { method: 'get', path: POD, allow: OWNERS },
  { method: 'get', path: `${POD}/copy`, allow: OWNERS },
  { method: 'get', path: `${POD}/contents`, allow: OWNERS },
  { method: 'put', path: `${POD}/contents`, allow: USERS },
  { method: 'get', path: `${POD}/chunks`, allow: OWNERS },
  { method: 'put', path: `${POD}/chunks`, allow: USERS },
  { method: 'put', path: `${POD}/upload`, allow: USERS },
  { method: 'put', path: `${POD}/policy`, allow: OWNERS },
  { method: 'put', path: `${POD}/consent`, allow: OWNERS },
  { method: 'put', path: `${POD}/deletion`, allow: OWNERS },

  { method: 'get', path: '/v1/keys', allow: OWNERS },
  { method: 'post', path: '/v1/keys', allow: OWNERS },
  { method: 'get', path: '/v1/account', allow: OWNERS },
  { method: 'get', path: '/v1/account/standing', allow: [...OWNERS, 'locked'] },
  { method: 'get', path: '/v1/account/readers/:id', allow: OWNERS },
  { method: 'get', path: '/v1/accounts/:id/pods', allow: ['operator'] },
  { method: 'get', path: '/v1/bill', allow: OWNERS },
  { method: 'get', path: '/v1/receipts', allow: OWNERS },
  { method: 'get', path: '/v1/account/entries', allow: OWNERS },
  { method: 'get', path: '/v1/ledger', allow: OWNERS },
  { method: 'get', path: '/v1/vouchers', allow: ['operator'] },
  { method: 'post', path: '/v1/vouchers', allow: 'public', checks: 'a voucher that an operator has signed' },
  { method: 'get', path: '/v1/settlements', allow: ['operator'] },
  { method: 'get', path: '/v1/trust', allow: ['operator', 'attestor', 'auditor'] },

  { method: 'get', path: '/v1/members', allow: [...PEOPLE, 'contested'] },
  // The member applies this table to the relayed request again.
  { method: 'all', path: '/v1/members/:id/*path', allow: [...PEOPLE, 'contested'] },
  // The core accepts orders about the node's models and pods only from an admin.
  {
    method: 'post',
    path: '/v1/envelopes',
    allow: [...USERS, 'contested', 'publisher', 'attestor', 'auditor', 'admin'],
  },
  { method: 'post', path: '/v1/vouches', allow: ['admin'] },

  { method: 'get', path: '/v1/decisions', allow: [...CLUSTER_READERS, 'contested'] },
  {
    method: 'post',
    path: '/v1/decisions',
    allow: 'public',
    checks: 'the key of an operator in office, or any key after a rollback',
  },
  { method: 'post', path: '/v1/resubmission', allow: ['operator'] },
  { method: 'get', path: '/v1/models', allow: CLUSTER_READERS },
  { method: 'get', path: '/v1/pod-hosts', allow: CLUSTER_READERS },
  { method: 'post', path: '/v1/messages/:type/:operation', allow: ['operator'] },
  { method: 'get', path: '/metrics', allow: ['operator'] },

  { method: 'get', path: '/v1/cluster', allow: ['operator'] },
  { method: 'get', path: '/v1/cluster/kept', allow: ['operator'] },
  { method: 'post', path: '/v1/cluster/kept', allow: ['operator'] },
  { method: 'post', path: '/v1/cluster', allow: ['operator'] },
  { method: 'post', path: '/v1/cluster/invitations', allow: ['operator'] },
  { method: 'post', path: '/v1/cluster/partners', allow: ['operator'] },
  { method: 'post', path: '/v1/cluster/partners/revocations', allow: ['operator'] },
  { method: 'post', path: '/v1/cluster/sync', allow: ['member', 'validator'] },
  { method: 'post', path: '/v1/cluster/apply', allow: 'public', checks: "a node's key and an invitation" },
  { method: 'post', path: '/v1/cluster/admission', allow: 'public', checks: 'the key of an applicant' },
  { method: 'post', path: '/v1/cluster/report', allow: 'public', checks: "the key of a partner's bridge" },
  {
    method: 'post',
    path: '/v1/cluster/revocations',
    allow: 'public',
    checks: 'documents that a partner has signed',
  },

  { method: 'post', path: '/v1/dashboard/logins', allow: ['operator'] },
  { method: 'delete', path: '/v1/dashboard/logins', allow: ['operator'] },
  {
    method: 'all',
    path: '/dashboard{/*rest}',
    allow: 'public',
    checks: 'the session cookie of an operator in office, except on the login page',
  },
  { method: 'post', path: '/v1/survey', allow: ['operator'] },
  { method: 'get', path: '/v1/reports/service', allow: ['member'] },
  // These routes also need an operator's grant.
  { method: 'get', path: '/v1/reports/money', allow: ['member'] },
  { method: 'get', path: '/v1/reports/activity', allow: ['member'] },
  { method: 'get', path: '/v1/reports/measurements', allow: ['member'] },

  { method: 'get', path: '/v1/contents/:hash', allow: ['member', 'bridge', 'tester'] },
  { method: 'put', path: '/v1/contents/:hash', allow: ['publisher'] },
];
