import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Fact } from '../record/frame.ts';
import type { RunRecord, Word } from './record.ts';
import { count, flag, text, type Table } from './table.ts';

interface Vouch extends Word {
  /** When the voucher's next vouch for the same node replaced this one. */
  readonly replacedUs: number | null;
}

export const VOUCHES: Table<Vouch> = {
  name: 'vouches',
  row: 'a word of one node for another, until its next',
  list: vouchesOf,
  columns: [
    text('voucher', 'Who gives its word', ({ voucher }, record) => nameOf(record, voucher)),
    text('subject', 'For whom', ({ subject }, record) => nameOf(record, subject)),
    text(
      'level',
      'For which level of trust',
      ({ level }) => (level === 0 ? null : TRUST_LEVELS[level]),
      'for none any more',
    ),
    count('from_us', 'In force since', ({ fromWallUs }) => Math.max(0, fromWallUs - WALL_EPOCH_US)),
    count('until_us', 'In force until, as it was signed', ({ untilWallUs }) => untilWallUs - WALL_EPOCH_US),
    count(
      'replaced_us',
      'When the next word for this node began',
      ({ replacedUs }) => replacedUs,
      'there was none',
    ),
    flag('is_malicious', 'Whether the scenario makes the voucher an adversary', ({ voucher }, record) =>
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

type Codes = readonly (readonly [RegExp, string])[];

/** Patterns in an index node's explanation: why a node reached its trust level, and why it is not higher. */
const EARNED: Codes = [
  [/^an attestor grants/, 'attestation'],
  [/^vouched for/, 'vouches'],
  [/^audited/, 'audit'],
];
const LACKING: Codes = [
  [/^there is proof against it/, 'proof'],
  [/^\d+ of \d+ vouches/, 'vouches'],
  [/^its vouchers are of/, 'organisations'],
  [/^observed for/, 'time'],
  [/^there for/, 'uptime'],
  [/^no audit/, 'audit'],
];

/** Returns the code of the last reason that matches a pattern. */
function codeIn(codes: Codes, why: string): string | null {
  const found = why.split('; ').map((one) => codes.find(([words]) => words.test(one))?.[1]);
  return found.findLast((code) => code !== undefined) ?? null;
}

export const LEVELS: Table<Fact> = {
  name: 'levels',
  row: 'an index node changed its mind about a node',
  list: ({ facts }) => facts.filter(({ what }) => what === 'level'),
  columns: [
    count('time_us', 'When', ({ timeUs }) => timeUs),
    text('index_node', 'Who worked it out', ({ node }) => node),
    text('subject', 'About whom', ({ subject }) => subject),
    text(
      'level',
      'The level that it now holds it to be of',
      ({ level }) => TRUST_LEVELS[level] || null,
      'it has lost its trust',
    ),
    text('why', 'As it was told', ({ why }) => why),
    text(
      'earned_by',
      'What has raised it to that level: attestation, vouches or audit',
      ({ why }) => codeIn(EARNED, why),
      'nothing has',
    ),
    text(
      'held_back_by',
      'What keeps it from the next: proof against it; or that it lacks vouches, organisations behind them, time, uptime or an audit',
      ({ why }) => codeIn(LACKING, why),
      'nothing does',
    ),
  ],
};
