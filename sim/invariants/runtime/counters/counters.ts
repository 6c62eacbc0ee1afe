import type { Envelope } from '../../../../core/kernel/envelope.ts';
import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import { BEAT, CROSS, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import type { World } from '../../../world/world.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { checkDirectory } from './directory.ts';
import type { Findings } from './findings.ts';
import { Heartbeats } from './heartbeats.ts';
import { checkJobs } from './jobs.ts';
import { checkLedger, type SeenLedgers } from './ledger.ts';
import { checkMembers } from './members.ts';
import { checkChunks } from './models.ts';
import { checkRequests, checkRetryBudget, type Peaks } from './requests.ts';

/** Seconds between checks of a node's directory, models and ledger. */
const ROUND = 4;

/** Checks that a node's counters and indexes match its data. Routing, budgets and reports depend on them. */
export class CountersCheck extends InternalCheck {
  readonly name = 'counts-true';
  readonly promise =
    'a node’s counters, indexes and reported load match its state, retries stay within budget, no request times out early, and jobs start in order when a slot is free';
  readonly watches = { sent: [BEAT, RUN, CROSS, REFUSED], ticks: true } as const;
  private turn = 0;
  private readonly heartbeats = new Heartbeats();
  private readonly peaks: Peaks = new WeakMap();
  private readonly ledgers: SeenLedgers = [];
  private readonly findings: Findings = {
    count: () => void this.checked++,
    violate: (at, what) => this.violate(at, what),
  };

  override onTick(world: World): void {
    const { findings, peaks } = this;
    this.heartbeats.settle(findings);
    this.turn++;
    for (const machine of world.machines) {
      const { gateway, bridge, compute, membership } = machine.node;
      if (!machine.isUp) continue;
      if (gateway !== null) checkRequests(findings, peaks, world, machine, gateway.searcher);
      if (bridge !== null) checkRequests(findings, peaks, world, machine, bridge.outward);
      if (bridge !== null) checkRequests(findings, peaks, world, machine, bridge.inward);
      if (compute !== null && compute.jobs.length > 0) checkJobs(findings, world, machine);
      // Larger member tables are checked less often.
      const isTurn = membership !== null && (machine.index + this.turn) % membership.table.count === 0;
      if (isTurn) checkMembers(findings, world, machine);
      if (machine.node.index !== null && (machine.index + this.turn) % ROUND === 0)
        checkDirectory(findings, world, machine, machine.node.index.directory);
      if (machine.node.models !== null && (machine.index + this.turn) % ROUND === 0)
        checkChunks(findings, world, machine, machine.node.models);
      const ledger = machine.node.features['ledger'] as Ledger | null;
      if (ledger !== null && (machine.index + this.turn) % ROUND === 0)
        checkLedger(findings, this.ledgers, world, machine, ledger);
    }
  }

  override onSent(world: World, envelope: Envelope): void {
    this.heartbeats.onSent(this.findings, world, envelope);
    if (envelope.kind === RUN || envelope.kind === CROSS)
      checkRetryBudget(this.findings, this.peaks, world, envelope);
  }
}
