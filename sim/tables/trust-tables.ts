import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Fact } from '../record/frame.ts';
import type { RunRecord, VouchRecord } from './record.ts';
import { count, flag, text, type Table } from './table.ts';
import type { ReasonCode } from '../../core/wording/reason.ts';

interface Vouch extends VouchRecord {
  /** When the voucher's next vouch for the same node replaced this one. */
  readonly replacedUs: number | null;
}

export const VOUCHES: Table<Vouch> = {
  name: 'vouches',
  row: "one version of a node's vouch for another node",
  list: vouchesOf,
  columns: [
    text('voucher', 'The vouching node', ({ voucher }, record) => nameOf(record, voucher)),
    text('subject', 'The node vouched for', ({ subject }, record) => nameOf(record, subject)),
    text(
      'level',
      'The trust level vouched for',
      ({ level }) => (level === 0 ? null : TRUST_LEVELS[level]),
      'the vouch is withdrawn',
    ),
    count('from_us', 'Start of validity', ({ fromWallUs }) => Math.max(0, fromWallUs - WALL_EPOCH_US)),
    count('until_us', 'Signed expiry time', ({ untilWallUs }) => untilWallUs - WALL_EPOCH_US),
    count(
      'replaced_us',
      'When the next version replaced this vouch',
      ({ replacedUs }) => replacedUs,
      'it was not replaced',
    ),
    flag('is_malicious', 'Whether the vouching node is Byzantine', ({ voucher }, record) =>
      (record.world.scenario.malice ?? []).some(({ node }) => node === nameOf(record, voucher)),
    ),
  ],
};

function vouchesOf({ words }: RunRecord): Vouch[] {
  const all = [...words.values()].sort(
    (left, right) =>
      left.voucher - right.voucher || left.subject - right.subject || left.version - right.version,
  );
  return all.map((word, i) => {
    const next = all[i + 1];
    const isFollowed = next?.voucher === word.voucher && next.subject === word.subject;
    return { ...word, replacedUs: isFollowed ? Math.max(0, next.fromWallUs - WALL_EPOCH_US) : null };
  });
}

function nameOf({ world }: RunRecord, peer: number): string {
  return world.identities.names[peer] ?? 'nobody';
}

type Grounds = Partial<Record<ReasonCode, string>>;

/** Why a node reached its trust level, and why it is not higher. */
const EARNED: Grounds = {
  attested: 'attestation',
  'vouched-peer': 'vouches',
  'vouched-community': 'vouches',
  audited: 'audit',
};
const LACKING: Grounds = {
  'proven-misbehaviour': 'proof',
  'too-few-vouches': 'vouches',
  'too-few-organisations': 'organisations',
  'observed-too-briefly': 'time',
  'uptime-too-low': 'uptime',
  'no-audit': 'audit',
};

/** Names the last of a `level` fact's reasons that is one of `grounds`. */
function lastOf(grounds: Grounds, { reason }: Fact): string | null {
  const found = reason?.args.map((one) => (typeof one === 'object' ? grounds[one.code] : undefined));
  return found?.findLast((name) => name !== undefined) ?? null;
}

export const LEVELS: Table<Fact> = {
  name: 'levels',
  row: 'a change in the trust level that an index node assigns to a node',
  list: ({ facts }) => facts.filter(({ what }) => what === 'level'),
  columns: [
    count('time_us', 'Time of the change', ({ timeUs }) => timeUs),
    text('index_node', 'The index node', ({ node }) => node),
    text('subject', 'The assessed node', ({ subject }) => subject),
    text(
      'level',
      'The new trust level',
      ({ level }) => TRUST_LEVELS[level] || null,
      'the node has lost all trust',
    ),
    text('why', "The index node's explanation", ({ why }) => why),
    text(
      'earned_by',
      'Basis of the level: attestation, vouches or audit',
      (fact) => lastOf(EARNED, fact),
      'no basis was given',
    ),
    text(
      'held_back_by',
      'Obstacle to the next level: proof (of misbehaviour), or missing vouches, organisations, time, uptime or audit',
      (fact) => lastOf(LACKING, fact),
      'no obstacle was given',
    ),
  ],
};
