import type { Noted } from './device-bodies.ts';
import { ERROR_CODES, OK } from './outcomes.ts';
import { because, explain } from '../wording/reason.ts';
/** The events that a node reports to its observer in NOTED messages. The core never depends on them. */
export const NOTES = [
  'opened',
  'asked',
  'struck',
  'outcome',
  'joined',
  'removed',
  'ready',
  'corrupt',
  'unstored',
  'session-up',
  'session-down',
  'alone',
  'suspected',
  'dead',
  'left',
  'refuted',
  'ejected',
  'quarantined',
  'discovered',
  'lied',
  'level',
  'expired',
  'pod-placed',
  'pod-kept',
  'pod-gone',
  'pod-declined',
  'pod-pending',
  'pod-deleted',
  'model-runs',
  'model-back',
  'model-proven',
  'model-pulled',
  'model-gone',
  'model-refused',
  'pod-astray',
  'decided',
  'contested',
  'setting',
  'diverged',
  'settled',
  'reminded',
  'limited',
  'paid',
  'pod-absence',
  'pod-override',
  'pod-damaged',
  'pod-repaired',
  'model-waits',
] as const;
export const NOTE_OPENED = 0;
export const NOTE_ASKED = 1;
export const NOTE_REJECTED = 2;
export const NOTE_OUTCOME = 3;
export const NOTE_JOINED = 4;
export const NOTE_REMOVED = 5;
export const NOTE_READY = 6;
/** The node found corrupt records on its disk, and starts without them. */
export const NOTE_CORRUPT = 7;
/** A disk operation failed, and the node will retry it. */
export const NOTE_UNSTORED = 8;
/** The session with the foreign bridge `chosen` came up or went down. */
export const NOTE_SESSION_UP = 9;
export const NOTE_SESSION_DOWN = 10;
/** A single point of failure (R3-1): `chosen` is the only node of the type named in `why`. */
export const NOTE_ALONE = 11;

/** A member was suspected, was declared dead or has left; or this node refuted a suspicion. */
export const NOTE_SUSPECTED = 12;
export const NOTE_DEAD = 13;
export const NOTE_LEFT = 14;
export const NOTE_REFUTED = 15;

/** The circuit breaker has ejected the peer `chosen`. */
export const NOTE_EJECTED = 16;
/** An index node has proof that `chosen` signed two manifests with the same version. */
export const NOTE_QUARANTINED = 17;
/** A bridge learned from `chosen` of the cluster named in `model`. */
export const NOTE_DISCOVERED = 18;
/** The peer `chosen` served data that does not match the publisher's signed hashes. */
export const NOTE_LIED = 19;
/** The trust level of `chosen` changed to `code`, for the reason in `why`. */
export const NOTE_LEVEL = 20;
/** The certificate of `chosen` has expired, so it is no longer a member. This may be the reporting node itself. */
export const NOTE_EXPIRED = 21;

/**
 * A pod's placement changed. In all pod notes, `model` is the pod id. Here `why` is the placement rule, and `rejected`
 * lists all pod hosts, each with its region in `cluster` and its PLACEMENTS index in `reason`.
 */
export const NOTE_POD_PLACED = 22;
/** The node stored a replica from `chosen`, which is the node itself if the owner wrote here. */
export const NOTE_POD_KEPT = 23;
/** The node deleted a replica, for the reason in `why`. */
export const NOTE_POD_GONE = 24;
/** The node declined a replica from `chosen`, for the reason in `why`. */
export const NOTE_POD_DECLINED = 25;
/** A deletion is not certified yet. `rejected` lists the missing pod hosts, each with its ABSENCES index in `reason`. */
export const NOTE_POD_PENDING = 26;
export const NOTE_POD_DELETED = 27;

/** The node switched versions, on the verdict of `chosen`. In all model notes, `model` is the name and `why` the reason. */
export const NOTE_MODEL_RUNS = 28;
/** The node rolled back to the previous version, or to none. */
export const NOTE_MODEL_BACK = 29;
/** A version passed its canary trial on this node. */
export const NOTE_MODEL_PROVEN = 30;
/** The node finished downloading a version from the holders in `rejected`. */
export const NOTE_MODEL_PULLED = 31;
/** The node deleted a version from its disk. */
export const NOTE_MODEL_GONE = 32;
/** The node refused an operator command or could not follow a release. */
export const NOTE_MODEL_REFUSED = 33;

/** A replica has stayed here longer than allowed (R6.1-6), or stays while its host leaves the cluster (R5.1-3). */
export const NOTE_POD_ASTRAY = 34;

/** The operators decided a proposal: `model` is its title, `code` its OUTCOMES index, and `chosen` its author. */
export const NOTE_DECIDED = 35;
/** The decision log has forked. Neither entry applies until the operators choose one. */
export const NOTE_CONTESTED = 36;
/** The setting named in `model` changed. `why` gives the decision and the previous value. */
export const NOTE_SETTING = 37;
/** The cluster overrode its council on the subject in `model`. `why` gives both decisions. */
export const NOTE_DIVERGED = 38;

/**
 * Settlement with the cluster in `model`; `why` has the amount. The four notes are: statement signed by both sides,
 * payment reminder received, other cluster limited to lifeline requests for overdue debt, and payment received.
 */
export const NOTE_SETTLED = 39;
export const NOTE_REMINDED = 40;
export const NOTE_LIMITED = 41;
export const NOTE_PAID = 42;

/** A pod host's quarantine began or ended, or its clock jumped or was confirmed (R6.2-2). `why` says which. */
export const NOTE_POD_ABSENCE = 43;
/** The operator `chosen` released a pod host's quarantine or confirmed its clock. `why` says which. */
export const NOTE_POD_OVERRIDE = 44;
/** The node found a damaged chunk or key of a pod on its disk, or its replica is intact again (R6.1-9). */
export const NOTE_POD_DAMAGED = 45;
export const NOTE_POD_REPAIRED = 46;
/** The node does not run the latest release of `model` yet, for the reason in `why`. */
export const NOTE_MODEL_WAITS = 47;

/** The reasons why a pod host does or does not hold a replica of a pod. */
const PLACEMENT_CODES = [
  'placed-holder',
  'placed-region',
  'placed-away',
  'placed-left',
  'placed-later',
  'placed-unfit',
  'placed-idle',
] as const;
export const PLACEMENTS = PLACEMENT_CODES.map((code) => explain(because(code)));
export const PLACED_HOLDER = 0;
export const PLACED_REGION = 1;
export const PLACED_AWAY = 2;
export const PLACED_LEFT = 3;
export const PLACED_LATER = 4;
export const PLACED_UNFIT = 5;
export const PLACED_IDLE = 6;

/** The reasons why a pod host has not confirmed a deletion, as seen by the waiting host. */
const ABSENCE_CODES = [
  'absent-silent',
  'absent-suspected',
  'absent-dead',
  'absent-left',
  'absent-own',
] as const;
export const ABSENCES = ABSENCE_CODES.map((code) => explain(because(code)));
export const ABSENT_SILENT = 0;
export const ABSENT_SUSPECT = 1;
export const ABSENT_DEAD = 2;
export const ABSENT_LEFT = 3;
export const ABSENT_OWN = 4;

/** Returns the error name if the note reports a peer's refusal, or null. */
export function refusalOf({ note, code }: Noted): string | null {
  return note === NOTE_REJECTED && code !== OK ? ERROR_CODES[code] : null;
}
