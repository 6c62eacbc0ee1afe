/** Finds the proposals that would change nothing if they passed. A track may list kinds that its body cannot apply. */
import { isActing } from '../../../core/governance/councils/guidance.ts';
import { numberOfChange, type ChangeName } from '../../../core/governance/documents/changes.ts';
import { ALL_PEERS } from '../aggregate/resolved-aggregate.ts';
import type { ResolvedScenario } from '../resolved.ts';
import { isSetupProposal } from './resolve-scope.ts';
import type { ResolvedChange } from './resolved-governance.ts';
import { listIdleElectionKeys } from './election-input.ts';

type Scope = 'cluster' | 'region' | 'council';

/** The kinds that act on the log of any body. */
const OWN: readonly ChangeName[] = ['admit-operator', 'remove-operator', 'track', 'confirm'];
const ELECTORAL: readonly ChangeName[] = ['stand', 'recall', 'election'];
const PROCEDURAL: readonly ChangeName[] = ['join', 'cluster', 'ready', 'implementation', 'objection'];

function isApplied(what: ChangeName, scope: Scope): boolean {
  if (OWN.includes(what)) return true;
  if (scope === 'region') return ELECTORAL.includes(what);
  if (scope === 'cluster') return !ELECTORAL.includes(what) && what !== 'cluster';
  return PROCEDURAL.includes(what) || isActing({ what: numberOfChange(what), value: 1 });
}

function explainIdle(
  { what, name }: ResolvedChange,
  scope: Scope,
  { models, clusters }: ResolvedScenario,
): string | null {
  if (!isApplied(what, scope)) {
    const able = (['cluster', 'region', 'council'] as const).filter((one) => isApplied(what, one));
    return `only a ${able.join(' or ')} can apply a decision of the kind "${what}"`;
  }
  if (what === 'export' && !models.some((one) => one.name === name)) return `there is no model ${name}`;
  const isUnknown = what === 'peering' && name !== ALL_PEERS && !clusters.some((one) => one.name === name);
  return isUnknown ? `there is no cluster ${name}` : null;
}

/** Returns a warning for each such proposal, at either fidelity. */
export function listIdleDecisions(scenario: ResolvedScenario): string[] {
  const { clusters, assemblies = [], durationUs } = scenario;
  const bodies = [
    ...clusters.flatMap(({ name, governance }) =>
      governance ? { ...governance, name, scope: 'cluster' } : [],
    ),
    ...assemblies,
  ];
  return bodies.flatMap(({ name: body, scope, tracks, proposals }) =>
    proposals
      .filter((one) => !isSetupProposal(one))
      .flatMap((proposal) => {
        const { name, changes, atUs, track } = proposal;
        const causes = changes.flatMap(
          (one) => explainIdle(one, scope.split(' ')[0] as Scope, scenario) ?? [],
        );
        const { discussionUs, ballotUs, timelockUs, endsEarly } = tracks.find((one) => one.name === track)!;
        const closesUs = atUs + discussionUs + (endsEarly ? 0 : ballotUs);
        // A release is on trial during its timelock, and these declarations need no vote.
        const waits = changes.every(({ what }) => !['release', 'implementation', 'objection'].includes(what));
        if (waits && closesUs < durationUs && closesUs + timelockUs >= durationUs)
          causes.push('its timelock outlasts the run');
        const idle = [...new Set(causes)].map((cause) => NO_EFFECT + cause);
        return [...idle, ...listIdleElectionKeys(proposal)].map((text) => `${body}, ${name}: ${text}`);
      }),
  );
}

export const NO_EFFECT = 'this change has no effect, because ';
