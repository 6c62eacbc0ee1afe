/** The route policy of a closed cluster (R6.1-14). The core refuses the messages; this also covers routes that send none. */
import type { Request } from 'express';
import { isStarted } from '../../../core/membership/members.ts';
import type { Node } from '../../../core/node/node-state.ts';
import { findClosure, servesOwners } from '../../../core/rollback/gate.ts';
import { explain } from '../../../core/wording/reason.ts';
import { Denied } from './denied.ts';
import type { Role } from './roles.ts';
import type { RouteRule } from './route-policy.ts';

const RETRY_MS = 1_000;
const MEMBER_ROLES: readonly Role[] = ['user', 'former', 'key'];

/** Throws Denied if the node is closed to a caller with these roles. A caller without a role may have lost its account. */
export function checkOpen(
  node: Node,
  request: Request,
  rules: readonly RouteRule[],
  roles: readonly Role[],
): void {
  const closure = findClosure(node);
  if (closure !== null && isRefused(node, request, rules, roles))
    throw new Denied(503, 'NOT_READY', explain(closure), RETRY_MS);
}

function isRefused(
  node: Node,
  { method }: Request,
  rules: readonly RouteRule[],
  roles: readonly Role[],
): boolean {
  const matches = (path: string): boolean => method === 'POST' && rules.some((rule) => rule.path === path);
  // A node whose admission has expired must get a renewal before it can reach its peers.
  if (matches('/v1/cluster')) return isStarted(node);
  if (matches('/v1/vouchers')) return true;
  if (rules.every(({ allow }) => allow === 'public')) return false;
  if (!roles.every((role) => MEMBER_ROLES.includes(role))) return false;
  // Former members have the same rights as owners have here: to read and to revoke.
  const isForOwners = rules.every(({ allow }) => allow === 'public' || allow.includes('former'));
  return roles.length === 0 || roles.includes('key') || !isForOwners || !servesOwners(node);
}
