import { SECOND_US } from '../../core/kernel/time.ts';
import { configInForce } from '../../core/node/config-in-force.ts';
import { plainConfig } from '../../core/schema/config.ts';
import { PARAMETERS, type ParameterName, type Parameters } from '../../core/schema/parameters.ts';
import { listDisturbances, STRETCHED_INTERVALS, STRETCHED_TIMEOUTS, type Period } from '../base/fast-mode.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Machine } from './machine.ts';

const LONG_INTERVAL_US = PARAMETERS.pieceUs.most;
const LONG_TIMEOUT_US = 30 * SECOND_US;

/**
 * Sets the timers of nodes, accelerators and users in fast mode.
 *
 * A running timer keeps its length, so the usual values return in two stages before a disturbance. The intervals return
 * first. One long timeout later, every peer has been heard from, and the timeouts return. After another, no long timer
 * is left.
 */
export class Pace {
  /** The lower bound for the time between a stream's pieces. It also applies to running jobs. */
  minPieceUs = 0;
  /** The lower bound for users' timeouts. */
  minTimeoutUs = 0;
  private readonly usual: Parameters;
  private readonly disturbances: readonly Period[];
  private readonly intervals: readonly ParameterName[];
  private readonly timeouts: readonly ParameterName[];
  private longTimeoutsUntilUs = 0;

  constructor(scenario: ResolvedScenario) {
    this.usual = scenario.parameters;
    this.disturbances = scenario.isFast === true ? listDisturbances(scenario) : [];
    // A scaling policy stops nodes at any time. It drains them first, but members and peered clusters must notice.
    const isScaled = scenario.clusters.some(({ scaling }) => scaling !== undefined);
    this.intervals = isScaled ? ['workingUs'] : STRETCHED_INTERVALS;
    this.timeouts = isScaled ? ['silenceUs'] : STRETCHED_TIMEOUTS;
  }

  /** Sets the timers until the next call, at `nextUs`. */
  update(machines: readonly Machine[], nowUs: number, nextUs: number): void {
    const isQuiet = this.disturbances.every(
      ({ fromUs, untilUs }) => untilUs <= nowUs || fromUs >= nextUs + 2 * LONG_TIMEOUT_US,
    );
    if (isQuiet) this.longTimeoutsUntilUs = nextUs + LONG_TIMEOUT_US;
    const minPieceUs = isQuiet ? LONG_INTERVAL_US : 0;
    const minTimeoutUs = nowUs < this.longTimeoutsUntilUs ? LONG_TIMEOUT_US : 0;
    if (minPieceUs === this.minPieceUs && minTimeoutUs === this.minTimeoutUs) return;
    this.minPieceUs = minPieceUs;
    this.minTimeoutUs = minTimeoutUs;
    const parameters = { ...this.usual };
    if (isQuiet) for (const name of this.intervals) parameters[name] = LONG_INTERVAL_US;
    if (minTimeoutUs > 0) for (const name of this.timeouts) parameters[name] = LONG_TIMEOUT_US;
    for (const { node, isUp } of machines) {
      // Checkpoints share configurations, so replace the old one instead of changing it.
      Object.assign(node, { given: Object.assign(plainConfig(node.given), { parameters }) });
      if (isUp) node.config = configInForce(node);
    }
  }
}
