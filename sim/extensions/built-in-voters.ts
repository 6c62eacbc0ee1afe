import type { VoterBehaviour } from './voter-behaviour.ts';
import type { Behaviour } from '../scenario/governance/resolved-governance.ts';

/** Votes as the operator's controller wishes. An operator that nobody controls is its own controller. */
const OBEDIENT: VoterBehaviour = { vote: ({ controllerWants }) => (controllerWants ? 'yes' : 'no') };

/** The choices of the built-in behaviours. `Voter` adds their other actions, such as delegating or voting late. */
export const VOTER_BEHAVIOURS: Readonly<Record<Behaviour, VoterBehaviour>> = {
  honest: OBEDIENT,
  absent: { ...OBEDIENT, takesPart: () => false },
  delegating: OBEDIENT,
  'rubber-stamping': { vote: () => 'yes' },
  colluding: OBEDIENT,
  bribed: OBEDIENT,
  late: OBEDIENT,
  spamming: OBEDIENT,
  captured: OBEDIENT,
  sybils: OBEDIENT,
};
