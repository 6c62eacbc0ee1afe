import { because, codeOf, explain, type Reason } from '../../core/wording/reason.ts';
import type { Fact, FrameHeader } from '../../sim/record/frame.ts';
import type { Histories, ModelHistory } from '../data/histories.ts';
import { at, groupByReason, listOf } from './format.ts';

export function explainModel(model: string, histories: Histories, { nodes }: FrameHeader): string[] {
  const byNode = histories.models.get(model) ?? new Map<string, ModelHistory>();
  const fixed = nodes.filter((node) => node.models.includes(model) && !byNode.has(node.name));
  const lines: string[] = [];
  const running = [...byNode].filter(([, { version }]) => version !== null);
  for (const { names, reason } of groupByReason(
    running,
    ([, { version }]) => version!,
    ([node]) => node,
  ))
    lines.push(`Version ${reason} runs on ${listOf(names)}.`);
  if (fixed.length > 0)
    lines.push(`${listOf(fixed.map(({ name }) => name))}: preinstalled, and unchanged since.`);
  if (byNode.size === 0)
    return lines.length > 0 ? lines : ['No node has this model, and no events were recorded for it.'];
  for (const [node, { facts }] of byNode) {
    lines.push(`${node}:`);
    for (const fact of facts) lines.push(`  ${at(fact.timeUs)}  ${describeStep(fact)}`);
  }
  return lines;
}

function describeStep({ what, why, reason, about, others }: Fact): string {
  switch (what) {
    case 'model-runs':
      if (codeOf((reason?.args[1] ?? '') as Reason) === 'trial-needs-evidence') return `Still trying ${why}.`;
      return `Started ${why}${about === null ? '' : ` (${about})`}.`;
    case 'model-back':
      return `Rolled back ${why}${about === null ? '' : ` (${about})`}.`;
    case 'model-proven':
      return `Canary trial passed for ${why}. Other nodes may now upgrade.`;
    case 'model-pulled': {
      const from = others.length === 0 ? '' : `, from ${listOf(others.map(({ node }) => node))}`;
      if (reason?.code !== 'sources-skipped') return `Downloaded ${why}${from}.`;
      const [version, count] = reason.args as [Reason, number];
      return `Downloaded ${explain(because('sources-skipped', explain(version) + from, count))}.`;
    }
    case 'model-gone':
      return `Deleted ${why}.`;
    case 'model-waits':
      return `Waiting to install ${why}.`;
    default:
      return `Deployment refused: ${why}.`;
  }
}
