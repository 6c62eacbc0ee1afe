/** Adds the situations in which a counting rule decides the outcome. Independent sampling rarely produces them. */
import { EMERGENCY_TRACK, POLICY_TRACK } from '../../../core/governance/documents/tracks.ts';
import { SEATS_OF_REGION } from '../../../core/governance/rules/scopes.ts';
import { SECOND_US, MS_US } from '../../../core/kernel/time.ts';
import { DEFAULT_APPEAL } from '../../scenario/governance/resolve-proposals.ts';
import type { ResolvedGovernance, ResolvedPeople } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { changeOf } from './agendas.ts';
import { withProposals } from './authority.ts';
import type { GovernanceByScope } from './governance.ts';
import type { Dice } from './proposals.ts';

/** Varies the voters of each cluster in two thirds of the seeds, and adds vetoes to a council. */
export function withCloseVotes(
  scenario: ResolvedScenario,
  untilUs: number,
  deciding: GovernanceByScope,
): GovernanceByScope {
  const draw = randomStream(scenario.seed, 'closeVotes');
  const drawAbstentions = randomStream(scenario.seed, 'abstentions');
  const { assemblies = [] } = scenario;
  const vary = (name: string, governance: ResolvedGovernance): ResolvedGovernance => {
    if (name === 'council')
      return assemblies.some(({ council }) => council !== undefined)
        ? governance
        : withVetoes(scenario, governance, draw);
    // A council needs its member clusters to make their decisions.
    if (assemblies.length > 0 || governance.tellers.length < 3) return governance;
    const variant = draw(5);
    if (variant === 0) return withFewerOperators(governance, untilUs, draw);
    if (variant === 3) return withAbstentions(governance, drawAbstentions);
    return variant <= 2 ? withDoubleVoters(governance, draw) : governance;
  };
  return Object.fromEntries(Object.entries(deciding).map(([name, one]) => [name, vary(name, one)]));
}

/** Between half and all of the operators abstain, so that the quorum depends on their ballots. */
function withAbstentions(governance: ResolvedGovernance, draw: Dice): ResolvedGovernance {
  const { people, tellers: validators } = governance;
  const operators = validators.map((_, i) => i + 1).slice(draw(Math.floor(validators.length / 2)));
  const added: ResolvedPeople = { operators, are: 'honest', votesPpm: 1_000_000, also: ['abstaining'] };
  return { ...governance, people: [...people, added] };
}

/** Two operators delegate, and sometimes also vote while a thief casts the opposite ballot. */
function withDoubleVoters(governance: ResolvedGovernance, draw: Dice): ResolvedGovernance {
  const { people, tellers: validators } = governance;
  const first = 1 + draw(validators.length - 2);
  const added = [first, first + 1].map((number): ResolvedPeople => ({
    operators: [number],
    are: 'delegating',
    whom: 1 + draw(validators.length - 1),
    votesPpm: 600_000,
    also: ['captured'],
  }));
  return { ...governance, people: [...people, ...added] };
}

/** Removes up to three operators at the start, because the quorum rules differ for two, three and four operators. */
function withFewerOperators(governance: ResolvedGovernance, untilUs: number, draw: Dice): ResolvedGovernance {
  const { tellers: validators, fromUs } = governance;
  const wantedBy = validators.map((_, i) => i + 1);
  const removals = wantedBy
    .slice(draw(2) === 0 ? 3 : 2)
    .slice(-3)
    .map((operator) => ({
      atUs: fromUs + SECOND_US + operator * MS_US,
      name: `without-${operator}`,
      change: { what: 'remove-operator', name: '', value: null, operator } as const,
      wantedBy,
    }));
  return withProposals(governance, removals, untilUs);
}

/** Some seats of one region oppose an emergency measure, its confirmation, and the same change as a normal proposal. */
function withVetoes(
  { clusters, models, durationUs }: ResolvedScenario,
  governance: ResolvedGovernance,
  draw: Dice,
): ResolvedGovernance {
  const { tracks, tellers: validators, fromUs } = governance;
  const [emergency, policy] = [EMERGENCY_TRACK, POLICY_TRACK].map((name) =>
    tracks.find((one) => one.name === name),
  );
  if (emergency === undefined || policy === undefined) return governance;
  const firstSeat = 1 + SEATS_OF_REGION * draw(validators.length / SEATS_OF_REGION - 1);
  // Allowing an export or a peering is subject to the veto too, and does not disconnect the council.
  const changes =
    models.length > 0 && draw(1) === 0
      ? changeOf('export', models[0].name, 1)
      : changeOf('peering', clusters[0].name, 1);
  const steps = [
    { name: 'opposed-measure', track: emergency.name, changes, against: 2 * draw(1) },
    {
      name: 'opposed-confirmation',
      track: policy.name,
      changes: changeOf('confirm', 'opposed-measure'),
      against: 2 + draw(1),
    },
    { name: 'opposed-policy', track: policy.name, changes, against: 1 + draw(1) },
  ];
  const added = steps.map(({ against, ...step }, i) => ({
    ...step,
    atUs: fromUs + (i + 1) * SECOND_US + 500 * MS_US,
    by: 1 + draw(validators.length - 1),
    appeal: DEFAULT_APPEAL,
    position: [0, 0] as const,
    wantedBy: [],
    unwantedBy: Array.from({ length: against }, (_, seat) => firstSeat + seat),
  }));
  const proposals = [...governance.proposals, ...added.filter(({ atUs }) => atUs < durationUs)];
  return { ...governance, proposals: proposals.sort((left, right) => left.atUs - right.atUs) };
}
