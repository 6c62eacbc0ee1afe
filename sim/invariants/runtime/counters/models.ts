import type { ModelHost } from '../../../../core/models/model-state.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import type { Findings } from './findings.ts';

/** Checks chunk counts, which decide what a download requests. */
export function checkChunks(findings: Findings, world: World, { spec }: Machine, { held }: ModelHost): void {
  for (const { pages } of held.values())
    for (const page of pages) {
      if (page === null) continue;
      findings.count();
      const there = page.have.reduce((sum, isHere) => sum + Number(isHere), 0);
      if (page.count !== there)
        findings.violate(world, `${spec.name} counts ${page.count} chunks of a model but has ${there}`);
    }
}
