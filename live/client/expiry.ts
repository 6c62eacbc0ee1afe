/** The form of a deadline, and the deadlines that follow from a decision log. */
import { CHANGES, isRemoval, numberOfChange } from '../../core/governance/documents/changes.ts';
import { mayDecide } from '../../core/governance/documents/tracks.ts';
import type { Proposal } from '../../core/governance/documents/documents.ts';
import { openDocumentsOf, type Archive } from '../../core/governance/log/archive.ts';
import { scheduleOf, trackOf, type Chain } from '../../core/governance/log/chain.ts';
import { isCertainToPass } from '../../core/governance/voting/tally.ts';
import { keyOf, type Effect } from '../../core/governance/rules/rules.ts';
import { effectsAt } from '../../core/governance/rules/effects.ts';
import { NEVER_US } from '../../core/kernel/time.ts';

export const DAY_MS = 24 * 3_600_000;
/** Days of warning for a document without a start date. Others get a warning from half their lifetime. */
export const WARN_DAYS = 60;
/** How long a removal is still reported after it has lapsed. */
const LAPSED_US = 30 * DAY_MS * 1_000;

export interface Expiry {
  /** The document, e.g. `the admission`. No two entries of a list have the same text. */
  readonly what: string;
  readonly untilMs: number;
  readonly remedy: string;
  readonly warnDays?: number;
  /** True if the operators may let it lapse on purpose, so that its expiry is no error. */
  readonly isOptional?: boolean;
}

export interface Validity {
  readonly fromWallUs: number;
  readonly untilWallUs: number;
}

export function expiryOf(what: string, { fromWallUs, untilWallUs }: Validity, remedy: string): Expiry {
  const halfDays = Math.max(0, untilWallUs - fromWallUs) / 2_000 / DAY_MS;
  const warnDays = fromWallUs === 0 ? WARN_DAYS : Math.floor(halfDays) || halfDays;
  return { what, untilMs: Math.floor(untilWallUs / 1_000), remedy, warnDays };
}

export function isDue({ untilMs, warnDays = WARN_DAYS }: Expiry): boolean {
  return untilMs - Date.now() < warnDays * DAY_MS;
}

export function daysLeft({ untilMs }: Expiry, nowMs = Date.now()): number {
  return Math.floor((untilMs - nowMs) / DAY_MS);
}

export function dayOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}

/** Returns two sentences: the deadline and its remedy. */
export function describeExpiry(expiry: Expiry, nowMs = Date.now()): [message: string, remedy: string] {
  const days = daysLeft(expiry, nowMs);
  const date = dayOf(expiry.untilMs);
  const when =
    days < 0 ? `expired on ${date}` : `expires on ${date}, in ${days} ${days === 1 ? 'day' : 'days'}`;
  return [sentenceOf(`${expiry.what} ${when}`), sentenceOf(expiry.remedy)];
}

function sentenceOf(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

/** Lists the decisions that end unless they are confirmed, and recently lapsed ones that were removals or confirmed too late. */
export function listUnconfirmed(archive: Archive | null, wallUs: number): Expiry[] {
  if (archive === null) return [];
  const { chain, charter, decisions } = archive;
  const inForce = effectsAt(archive, wallUs);
  // A model's trial ends in its approval, and a seat's term in an election.
  const temporary = inForce.filter(
    ({ change, untilWallUs }) =>
      untilWallUs !== NEVER_US && !['release', 'seat'].includes(CHANGES[change.what]!),
  );
  const missed = new Set(chain.effects.flatMap((one) => findMissedEffect(chain, one)?.height ?? []));
  const lapsed = [...new Map(chain.effects.map((one) => [keyOf(one.change), one])).values()]
    .filter((one) => isRemoval(one.change) || missed.has(one.height))
    .filter((one) => one.untilWallUs <= wallUs && wallUs < one.untilWallUs + LAPSED_US)
    .filter(
      ({ change }) => !inForce.some((one) => isRemoval(one.change) && keyOf(one.change) === keyOf(change)),
    );
  const track = chain.rules.tracks.find((one) => mayDecide(one, numberOfChange('confirm')));
  const voteUs = track === undefined ? Infinity : track.discussionUs + track.ballotUs + track.timelockUs;
  const [body, scope] = charter.council === null ? ['', ''] : [` of ${charter.scope}`, ' --scope council'];
  const byHeight = new Map([...temporary, ...lapsed].map((one) => [one.height, one]));
  return [...byHeight.values()].map(({ decision, height, fromWallUs, untilWallUs }) => {
    const { title } = decisions[height - 1]!.entry.proposal!;
    const vote = [...archive.open].find(
      ([, { proposal }]) =>
        proposal?.changes.some(({ what, name }) => CHANGES[what] === 'confirm' && name === decision) &&
        Math.max(wallUs, chain.wallUs, proposal.wallUs + voteUs) < untilWallUs,
    );
    const lateness = missed.has(height)
      ? 'its confirmation came too late and has no effect'
      : 'a new vote to confirm it would end too late';
    const remedy =
      Math.max(wallUs + voteUs, chain.wallUs) < untilWallUs
        ? `to make it permanent, start a vote before ${dayOf((untilWallUs - voteUs) / 1_000)} with \`watershed propose "Confirm ${height}" --confirm ${height}${scope}\``
        : `${lateness}. ${adviseRepeating(archive, height)}`;
    const confirmedWallUs = vote === undefined ? null : predictPassing(archive, vote[0], vote[1].proposal!);
    const expiry: Expiry = {
      what: `the unconfirmed decision ${height}${body} (${title})`,
      untilMs: Math.floor(untilWallUs / 1_000),
      remedy:
        vote === undefined
          ? remedy
          : `vote on its confirmation with \`watershed vote ${vote[0].slice(0, 8)} yes${scope}\``,
      isOptional: true,
      warnDays: Math.ceil((untilWallUs - fromWallUs) / 1_000 / DAY_MS),
    };
    if (confirmedWallUs === null || confirmedWallUs >= untilWallUs) return expiry;
    // The operators have done their part, so warn again only if the count is overdue.
    return {
      ...expiry,
      remedy: `its confirmation has enough votes, and is due on ${dayOf(confirmedWallUs / 1_000)}; see \`watershed decisions${scope}\``,
      warnDays: (untilWallUs - confirmedWallUs) / 1_000 / DAY_MS,
    };
  });
}

/** Returns an effect of this decision that has expired by the given time. The end of a model's trial is no expiry. */
export function findExpiredBy({ effects }: Chain, decision: string, wallUs: number): Effect | undefined {
  return effects.find(
    (one) => one.decision === decision && one.untilWallUs <= wallUs && CHANGES[one.change.what] !== 'release',
  );
}

/** For a confirmation that came too late, returns an effect that it should have made permanent. */
export function findMissedEffect(chain: Chain, { change, fromWallUs }: Effect): Effect | undefined {
  return CHANGES[change.what] === 'confirm' ? findExpiredBy(chain, change.name, fromWallUs) : undefined;
}

export function adviseRepeating({ charter, decisions }: Archive, height: number): string {
  const { track } = decisions[height - 1].entry.proposal!;
  const scope = charter.council === null ? '' : ' --scope council';
  return `If it is still needed, repeat it with \`watershed propose --track ${track}${scope}\`, and confirm the new decision`;
}

/** Returns the time at which a proposal takes effect, or null if the outstanding votes could still defeat it. */
function predictPassing(archive: Archive, id: string, proposal: Proposal): number | null {
  const { chain } = archive;
  const track = trackOf(chain, proposal);
  if (track === undefined) return null;
  const voters = chain.electorate.map(({ operator }) => operator);
  const ballots = openDocumentsOf(archive, 'ballot').filter((ballot) => ballot.proposal === id);
  if (!isCertainToPass({ ...track, endsEarly: true }, voters, ballots)) return null;
  return Math.max(chain.wallUs, scheduleOf(chain, id, proposal, track).closesWallUs) + track.timelockUs;
}
