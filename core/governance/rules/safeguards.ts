/**
 * The majority rule (R8.2-1): a change of who controls a cluster needs yes votes from more than half of all operators.
 *
 * The rule is written in ordinary track fields, and not built into the count. Signed charters therefore keep their
 * meaning, and every release counts a vote in the same way.
 */
import { numberOfChange, type ChangeName } from '../documents/changes.ts';
import { CLUSTER_TRACKS, mayDecide, MAJORITY_PPM, type Track } from '../documents/tracks.ts';

/** `confirm` is included because it can make an emergency removal permanent. */
const CHANGES_OF_CONTROL: readonly ChangeName[] = [
  'admit-operator',
  'remove-operator',
  'threshold',
  'track',
  'node',
  'attestor',
  'publisher',
  'join',
  'confirm',
];
const ROUTINE_CHANGES: readonly ChangeName[] = ['parameter', 'export', 'peering', 'model', 'ready', 'tariff'];

const [MEMBERSHIP, POLICY, EMERGENCY] = CLUSTER_TRACKS;

/**
 * The tracks of a newly drafted charter. A proposal goes to the first track that covers all its changes, so routine
 * changes use the policy track unless they are combined with a change of control.
 */
export const SAFEGUARDED_TRACKS: readonly Track[] = [
  { ...POLICY, decides: ROUTINE_CHANGES.map(numberOfChange) },
  {
    ...MEMBERSHIP,
    decides: [...CHANGES_OF_CONTROL, ...ROUTINE_CHANGES].map(numberOfChange),
    yesPpm: MAJORITY_PPM,
  },
  { ...EMERGENCY, yesPpm: MAJORITY_PPM },
];

/** Returns true if the track can change who controls the cluster without a majority of all operators. */
export function lacksMajorityRule(track: Track): boolean {
  // A high quorum is no substitute, because abstentions count towards it.
  return (
    track.yesPpm < MAJORITY_PPM && CHANGES_OF_CONTROL.some((name) => mayDecide(track, numberOfChange(name)))
  );
}
