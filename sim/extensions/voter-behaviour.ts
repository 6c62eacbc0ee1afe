import type { Definition, HookContext, PolicyContext } from './definition.ts';

/** A proposal as a voter sees it. */
interface ProposalView {
  readonly name: string;
  readonly track: string;
  /** The proposal's benefit to all operators. */
  readonly appeal: number;
  /** The proposal's point in opinion space. The status quo is at (0, 0). */
  readonly position: readonly [number, number];
}

/** One operator's situation in one vote. */
export interface VoterView {
  /** The operator's number in the voting body, from 1. */
  readonly operator: number;
  readonly proposal: ProposalView;
  /** The operator's gain from the proposal relative to the status quo. */
  readonly utility: number;
  /** Whether the operator privately favours the proposal. */
  readonly wants: boolean;
  /** Whether the operator's controller (its ringleader, briber or Sybil owner, or else itself) favours the proposal. */
  readonly controllerWants: boolean;
  /** Whether the operator would vote according to the scenario's turnout and fatigue. In `vote` it is true. */
  readonly turnsOut: boolean;
  /** Figures about the operator's past, by name. Only aggregate mode provides any. */
  readonly experience: Readonly<Record<string, number>>;
}

/** The second argument of the functions of a voter behaviour. */
export interface VoterContext extends HookContext {
  /** This behaviour's memory in one voting body. It is empty at the start of each run. Store no functions in it. */
  readonly state: PolicyContext['state'];
  /** The current month from 1, or null at the message level. */
  readonly month: number | null;
  /** The operator's cluster. */
  readonly cluster: string;
  /** The operator's id, e.g. `operator 2 of france`. */
  readonly person: string;
}

export type Vote = 'yes' | 'no' | 'abstain';

/** Decides how a group of operators votes. Scenarios select it with `behaviour` in `governance.people`. */
export interface VoterBehaviour extends Definition {
  /** Returns whether the operator casts a ballot. Default: `voter.turnsOut`. */
  takesPart?(voter: VoterView, context: VoterContext): boolean;
  /** Returns the operator's vote. An abstention counts towards the quorum. */
  vote(voter: VoterView, context: VoterContext): Vote;
}
