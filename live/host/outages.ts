/** Gives the effects of unreachable nodes one cause and one next step. It performs no I/O. */
import { UPGRADE_ADVICE } from '../net/greeting.ts';
import { idsOf, listNames, NEXT_STEP, shellWord, type Problem, type RecoveryStep } from '../ops/problem.ts';
import { labelOf, type MemberReport, type NodeReport } from './node-report.ts';

const SLEEPING =
  'A machine that is often off should have only the role `compute`, which counts towards no majority.';

/** A node that is down. */
export interface Outage {
  readonly member: MemberReport;
  /** The way to bring the node back, as its symptom suggests. */
  readonly remedy: string;
}

export function explainOutages(
  problems: readonly Problem[],
  outages: readonly Outage[],
  report: NodeReport,
): Problem[] {
  const isDown = (id: string): boolean => outages.some(({ member }) => member.id === id);
  const effects = problems.filter(({ absent = [] }) => absent.length > 0 && absent.every(isDown));
  const explained = new Map<Problem, Problem>();
  for (const group of joinOutages(outages, effects)) {
    const members = group.map(({ member }) => member);
    const own = effects.filter((effect) => isEffectOf(group, effect));
    if (members.some(({ incompatibility }) => incompatibility)) {
      const explanation = explainRefusal(group);
      for (const effect of own) explained.set(effect, { ...effect, ...explanation });
      continue;
    }
    const names = namesOf(group);
    const cause = `${names} ${members.length === 1 ? 'is' : 'are'} down or unreachable.`;
    const remedy = [
      ...new Set(group.map((outage) => outage.remedy)),
      ...(own.some(({ area }) => area === 'replicas') ? [SLEEPING] : []),
      'After the loss of a disk, restore its backup with `watershed node restore`.',
      report.service?.removal?.isEarly
        ? `${NEXT_STEP} repeat the status in a few seconds, when this node has checked its majorities.`
        : `${NEXT_STEP} continue only if ${members.length === 1 ? 'the node is' : 'all these nodes are'} permanently lost. ${adviseRemoval(members, report)}`,
    ].join(' ');
    for (const effect of own) explained.set(effect, { ...effect, cause, remedy });
  }
  return problems.map((problem) => explained.get(problem) ?? problem);
}

/** A refused node still has its data, so the remedy is never a reset or a removal, even if others are down (R5.2-6). */
function explainRefusal(group: readonly Outage[]): { cause: string; remedy: string } {
  const refused = group.filter(({ member }) => member.incompatibility);
  const down = group.filter(({ member }) => !member.incompatibility);
  const others = down.length === 0 ? '' : `, and cannot reach ${namesOf(down)}`;
  return {
    cause: `This node cannot talk to the release on ${namesOf(refused)}${others}. Through this node:`,
    remedy: [UPGRADE_ADVICE, ...new Set(down.map(({ remedy }) => remedy))].join(' '),
  };
}

function namesOf(outages: readonly Outage[]): string {
  return listNames(outages.map(({ member }) => ({ name: labelOf(member) })));
}

/** Nodes that share an effect, such as a lost majority, need the same steps and so form one group. */
function joinOutages(outages: readonly Outage[], effects: readonly Problem[]): Outage[][] {
  let groups = outages.map((outage) => [outage]);
  for (const effect of effects) {
    const involved = groups.filter((group) => isEffectOf(group, effect));
    groups = [involved.flat(), ...groups.filter((group) => !involved.includes(group))];
  }
  return groups.map((group) =>
    group.toSorted((left, right) => labelOf(left.member).localeCompare(labelOf(right.member), 'en')),
  );
}

function isEffectOf(group: readonly Outage[], { absent = [] }: Problem): boolean {
  return group.some(({ member }) => absent.includes(member.id));
}

/** Returns the first step towards a removal that is still to be done. */
function adviseRemoval(lost: readonly MemberReport[], { service }: NodeReport): string {
  const {
    reset = null,
    beforeVote = null,
    removed = [],
    proposals = [],
    irreplaceable = [],
  } = service?.removal ?? {};
  const ids = idsOf(lost);
  // A step must not give up other nodes, which may only be switched off.
  const applies = (step: RecoveryStep): boolean => step.lost.every((id) => ids.includes(id));
  if (reset !== null && reset.lost.length > 0 && applies(reset)) return reset.advice;
  if (beforeVote !== null)
    return applies(beforeVote)
      ? beforeVote.advice
      : 'A removal needs a vote, so first deal with the other nodes that are down.';
  const proposal = proposals.find(({ nodes }) => nodes.every((id) => ids.includes(id)));
  const isLossy = irreplaceable.some((id) => ids.includes(id)) && proposal?.losesData !== true;
  const removal = isLossy ? 'the removal, which gives up the files that no other host stores' : 'the removal';
  const flag = isLossy ? ' --lose-data' : '';
  if (proposal !== undefined)
    return `The operators vote for ${removal}: watershed vote ${proposal.id.slice(0, 8)} yes${flag}`;
  // `propose` renews a removal only if it is given the full id.
  const options = lost
    .map(({ name, id }) => `--remove-node ${removed.includes(id) ? id : shellWord(name ?? id)}`)
    .join(' ');
  return `An operator proposes ${removal}: watershed propose Remove ${options}${flag}`;
}
