/** Checks Origin and Host on every request. It also applies the route policy, except on an anonymous user port. */
import { Router, type Request, type RequestHandler, type Response } from 'express';
import type { Peer } from '../../../core/kernel/peers.ts';
import { certificateOf } from '../../../core/membership/affiliation.ts';
import { isToken, tokenIn } from '../../base/api-token.ts';
import { findSiteError } from '../../../formats/host-check.ts';
import { isSigned } from '../../base/signed-request.ts';
import { unlistedValidatorsOf } from '../../../core/governance/known-seats.ts';
import { peerIdOf } from '../../net/peer-tls.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { listAwaitedMembers } from '../../node/roster.ts';
import { authenticateKey } from './api-key-access.ts';
import { SignatureError, type Authenticator } from './authenticator.ts';
import { ANTHROPIC, apiOf } from '../base/apis.ts';
import { refuseWrongBaseUrl } from './base-urls.ts';
import { checkOpen } from './closed-cluster.ts';
import { allowOrigin } from './cors.ts';
import { Denied, sendDenied } from './denied.ts';
import type { ApiKey } from './key-quotas.ts';
import { rolesOf, type Role } from './roles.ts';
import { ROUTES, type RouteRule } from './route-policy.ts';
import { isAnonymousRequest, userPortOf } from './user-listener.ts';
import { PEER_SITE } from '../../net/transport.ts';
import { findLockError } from '../../../core/economy/ledger/restrictions.ts';
import { explain } from '../../../core/wording/reason.ts';

export interface Principal {
  readonly peer: Peer;
  readonly roles: readonly Role[];
  /** Present if the caller used an API key, whose owner is `peer`. */
  readonly key?: ApiKey;
}

const callers = new WeakMap<Request, Principal>();

/** Returns the caller that the guard has authenticated. Anonymous callers have none. */
export function callerOf(request: Request): Principal | undefined {
  return callers.get(request);
}

/** The handlers of these routes leave authorisation to the route policy, so it applies on every port. */
const ALWAYS_GUARDED = /^\/v1\/(cluster|vouches)/i;

/** The public routes that a node keeps open while it recovers lost records. */
const OPEN_IN_RECOVERY = /^\/$|^\/(member|v1\/(health|node))(\/|$)/i;
const RECOVERING = 'this node is recovering lost records; retry later, or use another gateway';

/** Returns true if the route policy applies to the request. */
export function isGuarded(request: Request): boolean {
  return !isAnonymousRequest(request) || ALWAYS_GUARDED.test(request.path);
}

export function createGuard(live: LiveNode, authenticator: Authenticator): RequestHandler {
  // Express matches the rules, so the guard and the routes agree on case, encoding and trailing slashes.
  const matcher = Router();
  const matches = new WeakMap<Request, RouteRule[]>();
  for (const rule of ROUTES)
    matcher[rule.method](rule.path, (request, _response, next) => {
      matches.get(request)!.push(rule);
      next();
    });

  return (request, response, next) => {
    const userPort = userPortOf(request);
    const site = userPort?.site ?? PEER_SITE;
    const origins = (apiOf(request) !== undefined && userPort?.config.allowedOrigins) || [];
    const isAllowed = origins.includes(request.get('Origin') ?? '');
    const problem = findSiteError(request, isAllowed ? { ...site, origins } : site);
    if (problem !== null) return sendDenied(request, response, new Denied(403, 'OTHER_SITE', problem));
    if (isAllowed && allowOrigin(request, response)) return;
    if (refuseWrongBaseUrl(request, response)) return;
    // A lost ledger entry or decision may have closed the caller's account, or ended an operator's term (R6.1-12).
    const isOfPerson =
      Boolean(userPort) || request.get('Authorization') !== undefined || tokenOf(request) !== null;
    if (live.isRecovering && isOfPerson && !OPEN_IN_RECOVERY.test(request.path))
      return sendDenied(request, response, new Denied(503, 'NOT_READY', RECOVERING, 1_000));
    // An API key has the same limits on the anonymous listener.
    if (!isGuarded(request) && tokenOf(request) === null) return next();
    const rules: RouteRule[] = [];
    matches.set(request, rules);
    const decide = (): void => {
      admit(live, authenticator, rules, request, response)
        // The client may have left while the gateway looked up its API key.
        .then((isAdmitted) => isAdmitted && !response.closed && next())
        .catch((error: unknown) =>
          error instanceof Denied ? sendDenied(request, response, error) : next(error),
        );
    };
    // Express would answer OPTIONS by itself.
    if (request.method === 'OPTIONS') decide();
    else matcher(request, response, (error?: unknown) => (error ? next(error) : decide()));
  };
}

/** Rejects with Denied unless the caller satisfies every matching rule. Resolves to false if it has sent a response. */
async function admit(
  live: LiveNode,
  authenticator: Authenticator,
  rules: readonly RouteRule[],
  request: Request,
  response: Response,
): Promise<boolean> {
  if (rules.length === 0)
    throw new Denied(404, 'NOT_FOUND', 'there is no such route on this port; check the method and the path');
  const needs = rules.flatMap(({ allow }) => (allow === 'public' ? [] : [allow]));
  let caller: Principal;
  try {
    caller = await identify(live, authenticator, request);
  } catch (error) {
    if (error instanceof Denied && (error.status === 403 || needs.length === 0))
      checkOpen(live.driver.node, request, rules, []);
    if (error instanceof Denied && needs.length === 0) return true;
    throw error;
  }
  checkOpen(live.driver.node, request, rules, caller.roles);
  // An API key or a tester must not see what a public route shows only to known callers.
  if (needs.length === 0 && (caller.key !== undefined || caller.roles.includes('tester'))) return true;
  const unmet = needs.find((allowed) => !caller.roles.some((role) => allowed.includes(role)));
  if (unmet !== undefined && caller.roles.includes('locked'))
    throw new Denied(403, 'ACCOUNT_LOCKED', explain(findLockError(live.driver.node, caller.peer)!));
  if (unmet !== undefined) throw new Denied(403, 'NOT_ADMITTED', describeNeed(caller, unmet));
  // The replay check comes last, so that strangers cannot fill its table.
  if (isSigned(request.get('Authorization')) && authenticator.admitPerson(request, response) === null)
    return false;
  callers.set(request, caller);
  return true;
}

/** Rejects with Denied unless the caller has at least one role. */
async function identify(live: LiveNode, authenticator: Authenticator, request: Request): Promise<Principal> {
  const { node } = live.driver;
  const token = tokenOf(request);
  if (token !== null) {
    const key = await authenticateKey(live, token);
    return { peer: key.grant.owner, roles: ['key'], key };
  }
  if (!isSigned(request.get('Authorization'))) return identifyNode(live, request);
  let id: string;
  try {
    id = authenticator.signerOf(request);
  } catch (error) {
    throw error instanceof SignatureError ? new Denied(401, 'NOT_SIGNED', error.message) : error;
  }
  const peer = live.ids.find(id);
  const roles = peer === null ? [] : rolesOf(node, peer);
  if (peer !== null && roles.length > 0) return { peer, roles };
  const detail = `this key has no account in ${node.config.genesis.cluster} and is not an operator; ask an operator to run: watershed ledger subscribe ${id}`;
  throw new Denied(403, 'NOT_ADMITTED', detail);
}

/** Returns the request's API key, or null. Anthropic's clients may send it in a header of their own. */
function tokenOf(request: Request): string | null {
  const own = request.get('x-api-key') ?? '';
  return tokenIn(request.get('Authorization')) ?? (isToken(own) && apiOf(request) === ANTHROPIC ? own : null);
}

/** Identifies a node by the key that it proved in the TLS handshake on the peer port. Throws Denied for anybody else. */
function identifyNode(live: LiveNode, { socket }: Request): Principal {
  const { transport, ids, driver } = live;
  const id = peerIdOf(socket);
  if (id === null) {
    const detail =
      'this request needs a signature (Authorization: Watershed key=…) or, for inference, an API key from `watershed key create`';
    throw new Denied(401, 'NOT_SIGNED', detail);
  }
  const standing = transport.standingOf(id);
  if (standing !== 'stranger' && standing !== 'former-bridge')
    return { peer: ids.peerOf(id), roles: [standing] };
  // A newcomer knows no members yet, so its refusal must not suggest that the caller was removed.
  if (certificateOf(driver.node) === null)
    throw new Denied(503, 'NOT_READY', 'this node has not joined its cluster yet', 1_000);
  const peer = ids.find(id);
  if (peer !== null && unlistedValidatorsOf(driver.node, Date.now() * 1_000).includes(peer))
    return { peer, roles: ['validator'] };
  if (listAwaitedMembers(live).some((one) => one.peer === peer))
    throw new Denied(503, 'NOT_READY', 'this node has not found the other members since it started', 1_000);
  throw new Denied(
    403,
    'NOT_ADMITTED',
    'this key belongs to no member of the cluster and to no peered bridge',
  );
}

const ROLE_NAMES: Readonly<Record<Role, string>> = {
  user: 'users with an account',
  former: 'former users',
  locked: 'locked accounts',
  key: 'API keys',
  operator: 'operators in office',
  validator: 'validators',
  contested: 'operators in a branch of a fork',
  publisher: 'model publishers',
  attestor: 'attestors',
  auditor: 'auditors',
  admin: "the keys under `admins` in this node's node.yaml",
  member: 'nodes of this cluster',
  bridge: 'bridges of peered clusters',
  tester: 'conformance testers',
};

function describeNeed({ roles }: Principal, allowed: readonly Role[]): string {
  if (roles.includes('key'))
    return "an API key allows only inference; sign this request with the owner's key";
  if (roles.includes('former') && allowed.includes('user'))
    return 'your account has ended; ask an operator to renew it';
  return `this route is only for ${allowed.map((role) => ROLE_NAMES[role]).join(', ')}`;
}
