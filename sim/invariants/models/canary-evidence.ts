import { INFER, INFERRED, STORE } from '../../../core/schema/kinds.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, type Handled, type Sent } from '../support/invariant.ts';
import { PerBoot } from '../support/per-boot.ts';

/** Compares the good verdicts that nodes store with the jobs that their cluster's accelerators have answered (R7.2-4). */
export class CanaryEvidenceCheck extends Guarantee {
  readonly name = 'canary-evidence';
  readonly holds = ALWAYS;
  override readonly subject = 'releases';
  readonly promise = 'a model version passes a cluster’s canary trial only after it has answered a job there';
  readonly watches = { handled: [INFERRED], sent: [INFER, STORE] };
  /** The version of each running job, by job number. */
  private readonly running = new PerBoot(() => new Map<number, string>());
  /** Pairs of a cluster and a version. */
  private readonly answered = new Set<string>();

  override onHandled({ machines }: World, { from, to, n, body }: Handled<CanaryEvidenceCheck>): void {
    if (from >= 0) return;
    const jobs = this.running.of(machines[to]);
    if (body.answer !== null) this.answered.add(`${machines[to].cluster} ${jobs.get(n)}`);
    jobs.delete(n);
  }

  override onSent(world: World, { kind, from, n, body }: Sent<CanaryEvidenceCheck>): void {
    const machine = world.machines[from];
    if (kind === INFER) {
      this.running.of(machine).set(n, body.version);
      return;
    }
    for (const { record } of body.writes) {
      const verdict = record?.model?.verdict;
      if (verdict?.isGood !== true) continue;
      this.checked++;
      if (this.answered.has(`${machine.cluster} ${verdict.id}`)) continue;
      const { model, version } = world.library!.find(verdict.id)!;
      this.violate(
        world,
        `${machine.spec.name} accepts version ${version} of ${model}, which has answered no job`,
      );
    }
  }
}
