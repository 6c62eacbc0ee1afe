/** The simulator's part of the library. */
export type { Checkpoint } from './world/checkpoint.ts';
export { compareRuns, type Comparison } from './record/compare.ts';
export { RunFolder } from './record/files.ts';
export type {
  Frame,
  FrameHeader,
  FrameNode,
  NodeState,
  RequestTrace,
  RequestTraceStep,
} from './record/frame.ts';
export { Checker, EXIT_CODES, type InvariantCount, type Verdict } from './checks/checker.ts';
export { runInThreads, type PartedRun } from './run/part-threads.ts';
export { divideClusters } from './world/divide-clusters.ts';
export { PartitionedWorld } from './world/partition.ts';
export { headerOf, type Reel } from './record/recorder.ts';
export type * from './scenario/resolved.ts';
export { simulate, Simulation, type SimulationOptions } from './run/simulate.ts';
export { summarize, type Latencies, type Summary } from './record/summary.ts';
export { VERSION } from '../core/node/version.ts';
export { World, type Fate, type Watcher } from './world/world.ts';
export { loadScenario, loadScenarioText } from './run/load.ts';
export { ScenarioError } from './scenario/scenario-error.ts';
export { formatProblems, type Problem } from '../formats/problem-report.ts';
export { applyStorm, type Storm } from './fuzz/property/apply-schedule.ts';
export { arbitraries } from './fuzz/property/arbitraries.ts';
export type { Property } from './fuzz/property/trial.ts';
export type { Exercised } from './fuzz/property/exercised.ts';
export { checkProperty, type CheckOptions } from './fuzz/property/property.ts';
export { loadExtensions } from './run/extensions/load.ts';
export { defineExtension, type Extension } from './extensions/kinds.ts';
export { ExtensionError } from './extensions/extension-error.ts';
export type { ExtensionId, HookContext, PolicyContext, RunContext } from './extensions/definition.ts';
export type { Random } from './extensions/random.ts';
export type { VoterBehaviour, VoterContext, VoterView } from './extensions/voter-behaviour.ts';
export type { DemandModel, DemandView, GapView, RequestSize } from './extensions/demand-model.ts';
export type {
  CandidateView,
  ClusterRoutingView,
  ClusterView,
  RoutedRequestView,
  RoutingPolicy,
  RoutingView,
} from './extensions/routing-policy.ts';
export type { RetryPolicy, RetryView } from './extensions/retry-policy.ts';
export type { ScaledNodeView, ScalingPolicy, ScalingView } from './extensions/scaling-policy.ts';
export type { FinishedRunView, MetricDefinition, MetricResult } from './extensions/metric.ts';
export type { InvariantContext, InvariantDefinition } from './extensions/invariant.ts';
export type { OperationView } from './extensions/operation-view.ts';
export type { NodeView, RequestView, RunView } from './extensions/run-view.ts';
export type { StudyReport } from './study/report.ts';
export { readStudy, scenarioOfRun, type StudyFile } from './study/study-folder.ts';
export { StudyError } from './study/variant.ts';
export {
  countTransferableVote,
  monthlyBill,
  tallyVotes,
  type BlockTariff,
  type ElectionResult,
  type RankedElection,
  type VoteThresholds,
  type VoteTotals,
} from './extensions/calculations.ts';
export { AggregateSimulation, simulateAggregate, type AggregateResult } from './aggregate/simulation.ts';
export { zoomIn, type Zoom, type ZoomOptions } from './aggregate/zoom.ts';
export type * from './aggregate/definitions.ts';
export type {
  AssemblyRecord,
  ClusterEvent,
  CohortRecord,
  MonthRecord,
  IncomeRecord,
  OutageRecord,
  QuintileRecord,
  RunRecords,
  RankedBallotRecord,
  VoteRecord,
} from './aggregate/records.ts';
export type { EqualRevenueRecord } from './aggregate/equal-revenue.ts';
export type { CodedReason } from '../core/wording/reason.ts';
