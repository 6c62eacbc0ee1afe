import { NETWORK, type Peer } from '../kernel/peers.ts';
import { drawBelow } from '../kernel/rng.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import {
  EXPORTS,
  NOTE_SESSION_DOWN,
  NOTE_SESSION_UP,
  PEERING,
  ROUTE,
  SESSION,
  type Exports,
  type PeeringNews,
  type Route,
  type Session,
} from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { countRefusal, REFUSAL_UNPEERED } from '../base/refusals.ts';
import { flag, integer, list, peer, record, shared, text, type Of } from '../kernel/shape.ts';
import { note, noteSinglePoint, send } from '../base/send.ts';
import { agreementWith, peeredKeys, type Agreement, type Agreements } from './agreements.ts';
import type { ClusterRecord } from '../schema/border-documents.ts';
import { recordOf, type ClusterDirectory } from './cluster-directory.ts';
import { MAX_MODELS, name } from '../schema/manifest.ts';
import { doesExport, otherSideOf, sideOf } from './peering.ts';
import { because } from '../wording/reason.ts';

/** A session with a bridge of a peered cluster, which tracks its liveness, latency and exports (R5.2-4). */
const sessionShape = record({
  peer,
  /** The remote cluster's name and genesis hash. */
  cluster: name,
  genesis: text(128),
  region: name,
  /** The monotonic time of the last heartbeat received, or 0 if there was none. */
  lastHeardUs: integer,
  /** True if the session was last reported to the observer as up. */
  isUp: flag,
  /** The remote bridge's last timestamp, which is echoed back to measure the round trip. */
  echoUs: integer,
  /** The smoothed round-trip time, or 0 if unknown. */
  rttUs: integer,
  /** The version of the peering that the remote bridge last announced. */
  peeringVersion: integer,
  exportsVersion: integer,
  /** The models that the remote bridge exports, filtered by the peering. */
  models: shared(list(name, MAX_MODELS)),
});
export type SessionState = Of<typeof sessionShape>;

/** The maximum number of sessions. Further remote bridges are ignored. */
const MAX_SESSIONS = 256;

export const sessionsShape = record({
  /** One session per bridge of each cluster with a peering in force, in a deterministic order. */
  sessions: list(sessionShape, MAX_SESSIONS),
  /** The models that this cluster offers. Each peering determines which of them are exported. */
  ownModels: shared(list(name, MAX_MODELS)),
  ownVersion: integer,
  beats: integer,
  nextBeatUs: integer,
});
export type Sessions = Of<typeof sessionsShape>;

export interface Border {
  readonly sessions: Sessions;
  readonly agreements: Agreements;
  readonly directory: ClusterDirectory;
}

export function createSessions(): Sessions {
  return { sessions: [], ownModels: [], ownVersion: 0, beats: 0, nextBeatUs: NEVER_US };
}

export function startSessions(node: Node, sessions: Sessions, now: Now): void {
  // Include the boot number, so that versions differ between boots. It is truncated to stay within a safe integer.
  sessions.ownVersion = (node.bootCount % 2 ** 32) * 65_536;
  const periodUs = node.config.parameters.sessionUs;
  sessions.nextBeatUs = now.monoUs + 1 + drawBelow(node.random, Math.min(periodUs, 1 << 20));
}

/** Opens a session with every bridge of each peered cluster, and closes the sessions that no longer apply. */
export function alignSessions(step: Step, border: Border): void {
  const { sessions } = border;
  const before = sessions.sessions;
  const wanted: SessionState[] = [];
  const opened: SessionState[] = [];
  for (const key of peeredKeys(border.agreements)) {
    const agreement = agreementWith(step.node, border.agreements, key, step.now);
    const record = agreement === null ? null : recordOf(border.directory, key);
    for (const { peer, region } of record?.bridges ?? []) {
      if (peer === step.node.self || wanted.length >= MAX_SESSIONS) continue;
      const kept = before.find((session) => session.peer === peer && session.genesis === key);
      const session = kept ?? createSession(peer, record!.genesis.cluster, key, region);
      session.region = region;
      wanted.push(session);
      if (kept === undefined) opened.push(session);
    }
    if (record?.bridges.length === 1 && opened.at(-1)?.genesis === key)
      noteSinglePoint(step, record.bridges[0].peer, because('only-bridge', record.genesis.cluster));
  }
  sessions.sessions = wanted;

  for (const session of before) {
    if (!wanted.includes(session) && session.isUp) note(step, null, NOTE_SESSION_DOWN, session.peer);
  }
  for (const session of opened) {
    route(step, session.peer, recordOf(border.directory, session.genesis)!);
    const agreement = border.agreements.held.get(session.genesis)!;
    sendPeering(step, session.peer, agreement);
    beat(step, border, session);
  }
}

function createSession(peer: Peer, cluster: string, genesis: string, region: string): SessionState {
  const initial = { lastHeardUs: 0, isUp: false, echoUs: 0, rttUs: 0, exportsVersion: 0, models: [] };
  return { peer, cluster, genesis, region, peeringVersion: 0, ...initial };
}

export function onSessionsAlarm(step: Step, border: Border): void {
  const { node, now } = step;
  const { sessions } = border;
  if (now.monoUs < sessions.nextBeatUs) return;
  sessions.nextBeatUs = now.monoUs + node.config.parameters.sessionUs;
  // Peerings start and end by the wall clock, which may jump, so recheck them at every heartbeat.
  alignSessions(step, border);
  sessions.beats++;
  for (const session of sessions.sessions) {
    beat(step, border, session);
    if (!session.isUp || isSessionLive(node, session, now)) continue;
    session.isUp = false;
    note(step, null, NOTE_SESSION_DOWN, session.peer);
  }
}

function beat({ node, now, out }: Step, { sessions, agreements }: Border, session: SessionState): void {
  const body: Session = {
    exportsVersion: sessions.ownVersion,
    heardVersion: session.exportsVersion,
    sentUs: now.monoUs,
    echoUs: session.echoUs,
    heldUs: session.lastHeardUs === 0 ? 0 : now.monoUs - session.lastHeardUs,
    genesis: agreements.own,
    peeringVersion: agreements.held.get(session.genesis)!.peering.version,
  };
  out.send(SESSION, node.self, session.peer, node.self, node.bootCount, sessions.beats, 0, body);
}

export function onSession(step: Step, border: Border, envelope: Envelope<typeof SESSION>): void {
  const body = envelope.body;
  // A record may falsely list another cluster's bridge, so also match the cluster that the bridge itself names.
  const session = border.sessions.sessions.find(
    ({ peer, genesis }) => peer === envelope.from && genesis === body.genesis,
  );
  if (session === undefined) {
    sendRevocation(step, border, envelope.from);
    countRefusal(step.node, REFUSAL_UNPEERED);
    return;
  }
  session.lastHeardUs = step.now.monoUs;
  session.echoUs = body.sentUs;
  session.peeringVersion = body.peeringVersion;
  if (!session.isUp) {
    session.isUp = true;
    note(step, envelope, NOTE_SESSION_UP, session.peer);
  }
  // The monotonic clock restarts at each boot, so an echo from an earlier boot can give a negative time.
  const rttUs = step.now.monoUs - body.echoUs - body.heldUs;
  if (body.echoUs > 0 && rttUs > 0) {
    session.rttUs = session.rttUs === 0 ? rttUs : session.rttUs + Math.round((rttUs - session.rttUs) / 8);
  }
  const agreement = border.agreements.held.get(session.genesis)!;
  if (body.peeringVersion < agreement.peering.version) sendPeering(step, session.peer, agreement);
  if (body.heardVersion !== border.sessions.ownVersion) sendExports(step, border, session);
}

/** Sends the revocation to a bridge that still uses a revoked peering. */
function sendRevocation(step: Step, { agreements, directory }: Border, from: Peer): void {
  for (const key of peeredKeys(agreements)) {
    const agreement = agreements.held.get(key)!;
    if (agreement.revocation === null) continue;
    const isListedBridge = recordOf(directory, key)?.bridges.some(({ peer }) => peer === from) === true;
    if (isListedBridge) sendPeering(step, from, agreement);
  }
}

/** Gives the driver a bridge's address from its signed cluster record. */
function route(step: Step, to: Peer, { bridges }: ClusterRecord): void {
  sendRoute(step, to, bridges.find(({ peer }) => peer === to)!.address);
}

/** Gives the driver a peer's address. If the address is empty, the driver must find it by other means. */
export function sendRoute(step: Step, to: Peer, address: string): void {
  if (address === '') return;
  const body: Route = { peer: to, address };
  send(step, ROUTE, NETWORK, body);
}

/** Sends a peering together with its revocation, if any. */
export function sendPeering(step: Step, to: Peer, { peering, revocation }: Agreement): void {
  const body = { peering, revocation } as PeeringNews;
  send(step, PEERING, to, body);
}

export function onExports(
  node: Node,
  { sessions, agreements }: Border,
  envelope: Envelope<typeof EXPORTS>,
): void {
  const session = sessionWith(sessions, envelope.from);
  if (session === null) {
    countRefusal(node, REFUSAL_UNPEERED);
    return;
  }
  const { version, models } = envelope.body;
  const side = otherSideOf(agreements.held.get(session.genesis)!.peering, agreements.own)!;
  session.exportsVersion = version;
  session.models = models.filter((model) => doesExport(side, model));
}

/** Call this when the terms with a cluster change. Its exports were filtered by the old terms, so it must send them again. */
export function forgetExports({ sessions, agreements }: Border, genesis: string): void {
  const side = otherSideOf(agreements.held.get(genesis)!.peering, agreements.own)!;
  for (const session of sessions.sessions.filter((one) => one.genesis === genesis)) {
    session.exportsVersion = 0;
    session.models = session.models.filter((model) => doesExport(side, model));
  }
}

/** Returns the session with a bridge that has confirmed its cluster by a heartbeat, or null. */
export function sessionWith({ sessions }: Sessions, peer: Peer): SessionState | null {
  return sessions.find((session) => session.peer === peer && session.lastHeardUs > 0) ?? null;
}

/** Updates the models that this cluster offers, and notifies the peered bridges if they changed. */
export function setOffers(step: Step, border: Border, offered: readonly string[]): void {
  const { sessions } = border;
  const isSame =
    offered.length === sessions.ownModels.length &&
    offered.every((model, i) => model === sessions.ownModels[i]);
  if (isSame) return;
  sessions.ownModels = offered as string[];
  broadcastExports(step, border);
}

export function broadcastExports(step: Step, border: Border): void {
  border.sessions.ownVersion++;
  for (const session of border.sessions.sessions) sendExports(step, border, session);
}

function sendExports(step: Step, border: Border, session: SessionState): void {
  const { ownVersion, ownModels } = border.sessions;
  const side = ownSideOf(border, session);
  const body: Exports = {
    version: ownVersion,
    models: ownModels.filter((model) => doesExport(side, model)),
  };
  send(step, EXPORTS, session.peer, body);
}

function ownSideOf({ agreements }: Border, session: SessionState) {
  return sideOf(agreements.held.get(session.genesis)!.peering, agreements.own)!;
}

/** Returns true if this cluster currently offers the model and exports it to the session's cluster. */
export function isExportedTo(
  node: Node,
  border: Border,
  session: SessionState,
  model: string,
  now: Now,
): boolean {
  if (agreementWith(node, border.agreements, session.genesis, now) === null) return false;
  return border.sessions.ownModels.includes(model) && doesExport(ownSideOf(border, session), model);
}

/** Picks one random live bridge of each peered cluster. */
export function samplePeeredBridges(node: Node, now: Now): Peer[] {
  const liveSessions = (node.bridge?.sessions.sessions ?? []).filter((session) =>
    isSessionLive(node, session, now),
  );
  const clusters = [...new Set(liveSessions.map(({ genesis }) => genesis))];
  return clusters.map((cluster) => {
    const bridges = liveSessions.filter(({ genesis }) => genesis === cluster);
    return bridges[drawBelow(node.random, bridges.length)].peer;
  });
}

export function isSessionLive(node: Node, session: SessionState, now: Now): boolean {
  return session.lastHeardUs > 0 && now.monoUs - session.lastHeardUs < node.config.parameters.sessionSilentUs;
}
