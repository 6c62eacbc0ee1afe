/** Routes that list an owner's pods and replicas on a pod host, and the pod hosts of a cluster. */
import type { Express, Response } from 'express';
import { listPatternsInForce } from '../../../core/consent/consent-log.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Of } from '../../../core/kernel/shape.ts';
import { ORDERED, podPolicyShape } from '../../../core/schema/pod-terms.ts';
import { currentVersionsOf, dotShape, sizeOf, vectorShape } from '../../../core/schema/pod-version.ts';
import { lacksKey } from '../../../core/pods/access/contents.ts';
import { hasDamagedChunk, isDamaged } from '../../../core/pods/base/staging.ts';
import type { PodEntry } from '../../../core/pods/base/state.ts';
import { storedHashOf } from '../base/pod-parcel.ts';
import { nameOf, sendError } from '../base/http-replies.ts';
import { relayPathOf } from '../../base/relay-path.ts';
import { memberUrlOf } from '../cluster/members-http.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { describeAbsence } from '../../node/pod-counts.ts';
import { toJson } from '../../base/json-shape.ts';
import type { Authenticator, SignedPodCall } from '../access/authenticator.ts';
import { rosterOf } from '../../node/roster.ts';
import { routeAccountPods } from './account-pods.ts';
import { listOwnedPods, podNameOf } from '../../node/owner-index.ts';
import { Denied } from '../access/denied.ts';

/** Returns true if this node is a pod host and the caller is the owner. Otherwise it sends an error response. */
function requireOwner({ driver }: LiveNode, visit: SignedPodCall, response: Response): boolean {
  if (driver.node.pods === null) sendError(response, 404, 'NOT_FOUND', 'this node is not a pod host');
  else if (visit.person !== visit.owner)
    sendError(response, 403, 'NOT_ADMITTED', 'only the owner may list pods and their replicas');
  else return true;
  return false;
}

const PODS_PER_PAGE = 256;

/** `GET /v1/pods/OWNER`: lists all the owner's pods in the cluster. `?from=NUMBER` paginates, with cursor `next`. */
export function routeOwnPods(app: Express, live: LiveNode, authenticator: Authenticator): void {
  routeAccountPods(app, live, authenticator);
  app.get('/v1/pods/:owner', (request, response) => {
    const visit = authenticator.admit(request, response);
    if (visit === null || !requireOwner(live, visit, response)) return;
    const from = request.query['from'] === undefined ? null : Number(request.query['from']);
    if (from !== null && !(Number.isSafeInteger(from) && from >= 0)) {
      sendError(response, 400, 'BAD_REQUEST', 'from: the number of a pod is expected');
      return;
    }
    const { node } = live.driver;
    const idOf = (peer: Peer): string => node.pure.idOf(peer);
    // During the start, a listing would lack pods or call them unreadable.
    if (!node.pods!.areKeysListed)
      throw new Denied(503, 'NOT_READY', 'the pod host is starting; retry later', 1_000);
    const most = from === null ? Infinity : PODS_PER_PAGE;
    const all = listOwnedPods(node.pods!, visit.owner, from ?? 0, most + 1).map((entry) => ({
      number: podNameOf(entry).number,
      policy: entry.metadata.policy,
      deletion: entry.metadata.deletion,
      entry,
    }));
    const page = all.slice(0, most);
    const isShared = ({ metadata }: PodEntry, owner: Peer): boolean =>
      listPatternsInForce(node.pure, metadata.consentLog, Date.now() * 1_000).some(
        ({ terms }) => terms.proposer !== owner,
      );
    response.json({
      host: live.config.name,
      ...(page.length < all.length ? { next: all[page.length]!.number } : {}),
      ...(node.pods!.isQuarantined && { isQuarantined: true }),
      pods: page.map(({ number, policy, deletion, entry }) => ({
        number,
        policy: policy === null ? null : toJson(podPolicyShape, policy as Of<typeof podPolicyShape>, idOf),
        deletion: deletion?.signature.startsWith(ORDERED) ? '' : (deletion?.signature ?? null),
        versions: listVersions(entry, idOf),
        ...(isShared(entry, visit.owner) && { isShared: true }),
      })),
    });
  });
}

function listVersions(entry: PodEntry, idOf: (peer: Peer) => string): object[] {
  return currentVersionsOf(entry.copy?.versions ?? []).map((version) => ({
    wallUs: version.wallUs,
    details: version.details ?? null,
    sizeBytes: sizeOf(version),
    dot: toJson(dotShape, version.dot, idOf),
    context: toJson(vectorShape, version.context, idOf),
    ...(hasDamagedChunk(entry, version) && { isDamaged: true }),
    ...(lacksKey(entry, version) && { lacksKey: true }),
  }));
}

/** `GET /v1/pods/OWNER/NUMBER/copy`: describes this host's replica, for the owner only. */
export function routeInventory(app: Express, live: LiveNode, authenticator: Authenticator): void {
  app.get('/v1/pods/:owner/:number/copy', (request, response) => {
    const visit = authenticator.admit(request, response);
    if (visit === null || !requireOwner(live, visit, response)) return;
    const { node } = live.driver;
    const entry = node.pods!.entries.get(visit.pod);
    const versions = entry?.copy?.versions ?? [];
    response.json({
      pod: visit.pod,
      host: live.config.name,
      region: node.config.manifest.region,
      isHeld: versions.length > 0,
      versions: versions.map((version) => ({
        hash: storedHashOf(version),
        sizeBytes: sizeOf(version),
        isSealed: version.content.keyId !== 0,
      })),
      maxPodBytes: node.config.manifest.podStorage!.maxPodBytes,
      ...(entry !== undefined && isDamaged(entry) ? { isDamaged: true } : {}),
      policyVersion: entry?.metadata.policy?.terms.version ?? 0,
      isDeleted: entry !== undefined && entry.metadata.deletion !== null,
      ...(node.pods!.isQuarantined ? { isQuarantined: true } : {}),
    });
  });
}

/** `GET /v1/pod-hosts`: lists the cluster's pod hosts. A pod host adds its own state as `self`. */
export function routePodHosts(app: Express, live: LiveNode): void {
  app.get('/v1/pod-hosts', (request, response) => {
    const { node } = live.driver;
    const hosts = rosterOf(live).filter(({ types }) => types.includes('pod-host'));
    // The member page may contact only its own gateway, even under `watershed live`.
    const isBrowser = request.get('Sec-Fetch-Site') === 'same-origin';
    const self = describeAbsence(node, live.names);
    response.json({
      ...(self === null ? {} : { self }),
      hosts: hosts.map(({ id, peer, state }) => ({
        id,
        name: nameOf(live, peer),
        url: isBrowser ? relayPathOf(id) : memberUrlOf(live, peer),
        region: live.board?.members.find(({ grant }) => grant.subject === peer)?.card?.region,
        isAlive: state === 'alive',
      })),
    });
  });
}
