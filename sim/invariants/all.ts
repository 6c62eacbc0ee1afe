import type { Lineage } from '../checks/lineage.ts';
import { AdmissionHonoured } from './membership/admission.ts';
import { AgentStepsOnce } from './agents/step-results.ts';
import { AgentPlansKept } from './agents/plan-execution.ts';
import { AgentsToldTrue } from './agents/status-reports.ts';
import { AgentsConsented } from './agents/consent.ts';
import { AgentsStopped } from './agents/stop.ts';
import { AccessConsented } from './pods/access/consent.ts';
import { AnswersDerived } from './requests/answer-provenance.ts';
import { BreakersBounded } from './requests/breaker-ejection-limit.ts';
import { ClocksSteady } from './runtime/monotonic-clocks.ts';
import { ContentsDeclared } from './runtime/content-references.ts';
import { CopiesSought } from './pods/replication/replica-repair.ts';
import { CopiesAllowed } from './models/model-residency.ts';
import { CutsRespected } from './runtime/partitions.ts';
import { DeadlinesKept } from './requests/deadlines.ts';
import { DeletionTrue } from './pods/policy/deletion-certificates.ts';
import { PodsAtHome } from './pods/policy/data-residency.ts';
import { PodsFit } from './pods/replication/storage-quota.ts';
import { PodsInReach } from './pods/policy/allowed-readers.ts';
import { SealedPods } from './pods/access/encryption.ts';
import { LeasesHeld } from './pods/policy/policy-lease.ts';
import { PodsConfirmed } from './pods/replication/acknowledgements.ts';
import { PodsKept } from './pods/replication/record-merge.ts';
import { PodsKnown } from './pods/replication/host-state.ts';
import { PodsTold } from './pods/access/read-results.ts';
import { OwnersAdvised } from './pods/replication/owner-errors.ts';
import { PrimariesFound } from './pods/replication/primary-routing.ts';
import { PodsServed } from './pods/replication/availability.ts';
import { PodsGuarded } from './pods/policy/policy-enforcement.ts';
import { DeletionsConfirmed } from './pods/policy/deletion-protocol.ts';
import { AgentsAdmitted } from './agents/admission.ts';
import { CancelsObeyed } from './requests/cancellation.ts';
import { StreamsWhole } from './requests/stream-order.ts';
import { JobsRun } from './requests/job-execution.ts';
import { RefusalsDefinite } from './pods/replication/rejected-writes.ts';
import { WritesSeen } from './pods/replication/write-context.ts';
import { WritesSurvive } from './pods/replication/write-durability.ts';
import { ExportsHonoured } from './federation/exported-models.ts';
import { LastCopyKept } from './models/last-copy.ts';
import { MemoryReserved } from './models/memory-limit.ts';
import { ModelsWhole } from './models/integrity.ts';
import { ModelsRemembered } from './models/catalog-persistence.ts';
import { RequestsRelayed } from './requests/forwarding.ts';
import { SilencesTimed } from './requests/timeouts.ts';
import { RevokedNotServed } from './models/revocation.ts';
import { ManifestsAuthentic } from './discovery/manifest-authenticity.ts';
import { IncarnationOwn } from './membership/incarnations.ts';
import { ProbesKept } from './membership/probing.ts';
import { SuspicionsTimed } from './membership/suspicion-timeout.ts';
import { LostSought } from './membership/reconnection.ts';
import { NewsTaken } from './membership/gossip.ts';
import { CountsTrue } from './runtime/counters/counters.ts';
import { AlarmsKept } from './runtime/timers.ts';
import { DiscoveryTrue } from './discovery/lookup-results.ts';
import { ChoicesBetter } from './requests/load-balancing.ts';
import { RefusalsTrue } from './requests/error-codes.ts';
import { BordersTold } from './federation/bridge-sessions.ts';
import { CrossingsTried } from './federation/bridge-retries.ts';
import { LevelsEarned } from './trust/level-evidence.ts';
import { LevelsDue } from './trust/level-assignment.ts';
import { BreakersTrue } from './requests/breaker-state.ts';
import { DirectoriesJoined } from './discovery/directory-merge.ts';
import { DirectoriesCompared } from './discovery/directory-anti-entropy.ts';
import { LeavingDone } from './membership/graceful-leave.ts';
import { OrdersFollowed } from './membership/join-and-leave.ts';
import type { Invariant } from './invariant.ts';
import { MessagesConserved } from './runtime/message-conservation.ts';
import { NoFalseDeath } from './membership/false-death.ts';
import { OneCrossing } from './federation/single-crossing.ts';
import { OneOutcome } from './requests/single-outcome.ts';
import { ProtocolAgreed } from './governance/protocol-upgrade.ts';
import { ReceiptsTrue } from './pods/access/receipts.ts';
import { RecordsAuthentic } from './federation/cluster-records.ts';
import { QuarantineHolds } from './discovery/equivocation.ts';
import { RefusedForCause } from './requests/rejection-cause.ts';
import { PodsQuarantined } from './pods/policy/quarantine.ts';
import { RetentionKept } from './pods/policy/retention.ts';
import { RegionsHonoured } from './requests/prompt-residency.ts';
import { TablesBounded } from './runtime/table-bounds.ts';
import { TrustEarned } from './trust/required-trust.ts';
import { TrustHonoured } from './trust/requested-trust.ts';
import { UsesAwaited } from './pods/access/revocation-delay.ts';
import { UsesLimited } from './pods/access/grant-limits.ts';
import { UsesPrivate } from './pods/access/usage-privacy.ts';
import { VersionsTried } from './models/canary-rollout.ts';
import { ModelsTold } from './models/catalog-gossip.ts';
import { PullsProceed } from './models/download-progress.ts';
import { CopiesHanded } from './models/chunk-serving.ts';
import { VersionsFollowed } from './models/version-upgrade.ts';
import { ModelOrdersKept } from './models/operator-orders.ts';
import { WorkOnce } from './requests/duplicate-execution.ts';
import { RecalledTrue } from './discovery/lookup-cache.ts';
import { RoundTripsTrue } from './membership/round-trip-estimate.ts';
import { RatesKept } from './runtime/rate-limits.ts';
import { RestartsRemembered } from './runtime/restart-recovery.ts';
import { AdmissionsTold } from './membership/admission-protocol.ts';
import { ServicesTimed } from './requests/service-time-estimate.ts';
import { PeeringsKept } from './federation/peering-updates.ts';
import { OneDecision } from './governance/agreement.ts';
import { BallotsCounted } from './governance/ballot-count.ts';
import { TellersTrue } from './governance/validator-safety.ts';
import { TellersPrompt } from './governance/validator-liveness.ts';
import { DecisionsTold } from './governance/decision-gossip.ts';
import { RulesFollowed } from './governance/charter-rules.ts';
import { DocumentsKept } from './governance/document-persistence.ts';
import { SeatsFilled } from './governance/council-seats.ts';
import { DecisionsAct } from './governance/effective-settings.ts';
import { DebtorsWarned } from './economy/settlement/debt-notice.ts';
import { SettlementsTrue } from './economy/settlement/statement-agreement.ts';
import { BillsTrue } from './economy/usage/bills.ts';
import { BooksBalanced } from './economy/ledger/double-entry.ts';
import { UsesCounted } from './economy/usage/answer-metering.ts';
import { StepsCounted } from './economy/usage/agent-metering.ts';
import { StorageCounted } from './economy/usage/storage-metering.ts';
import { UsesKept } from './economy/usage/usage-durability.ts';
import { LifelinesFirst } from './economy/usage/priority-order.ts';
import { CrossingsEntered } from './economy/settlement/crossing-records.ts';
import { DebtsTrue } from './economy/settlement/debt-enforcement.ts';
import { SettlementsWhole } from './economy/settlement/completeness.ts';
import { MoneyCopied } from './economy/ledger/replication.ts';
import { MoneyEntered } from './economy/ledger/document-validation.ts';
import { LedgerShown } from './economy/ledger/visibility.ts';
import { LedgersCompared } from './economy/ledger/anti-entropy.ts';
import { MoneyStored } from './economy/ledger/persistence.ts';
import { PrioritiesTrue } from './economy/usage/priority-assignment.ts';

/** Every invariant, in the order in which they run. To add an invariant, add its class to this list. */
const CLASSES = [
  OneOutcome,
  RefusedForCause,
  RequestsRelayed,
  SilencesTimed,
  RefusalsTrue,
  TrustHonoured,
  TrustEarned,
  LevelsEarned,
  LevelsDue,
  RegionsHonoured,
  AnswersDerived,
  AgentsConsented,
  AgentsStopped,
  AgentStepsOnce,
  AgentPlansKept,
  AgentsToldTrue,
  DeadlinesKept,
  StreamsWhole,
  CancelsObeyed,
  BreakersBounded,
  ChoicesBetter,
  BreakersTrue,
  WorkOnce,
  TablesBounded,
  CountsTrue,
  AlarmsKept,
  MessagesConserved,
  CutsRespected,
  AdmissionHonoured,
  ClocksSteady,
  ExportsHonoured,
  OneCrossing,
  RecordsAuthentic,
  BordersTold,
  CrossingsTried,
  ManifestsAuthentic,
  QuarantineHolds,
  DiscoveryTrue,
  DirectoriesJoined,
  DirectoriesCompared,
  IncarnationOwn,
  NoFalseDeath,
  ProbesKept,
  SuspicionsTimed,
  LostSought,
  NewsTaken,
  RecalledTrue,
  RoundTripsTrue,
  RatesKept,
  RestartsRemembered,
  AdmissionsTold,
  ServicesTimed,
  LeavingDone,
  OrdersFollowed,
  PeeringsKept,
  PodsAtHome,
  PodsInReach,
  WritesSurvive,
  WritesSeen,
  PodsKept,
  PodsKnown,
  PodsTold,
  PodsFit,
  CopiesSought,
  PodsConfirmed,
  LeasesHeld,
  RefusalsDefinite,
  PrimariesFound,
  OwnersAdvised,
  PodsServed,
  PodsGuarded,
  DeletionsConfirmed,
  AgentsAdmitted,
  JobsRun,
  DeletionTrue,
  RetentionKept,
  PodsQuarantined,
  AccessConsented,
  UsesAwaited,
  UsesLimited,
  UsesPrivate,
  SealedPods,
  ReceiptsTrue,
  ModelsWhole,
  ModelsRemembered,
  CopiesAllowed,
  MemoryReserved,
  LastCopyKept,
  RevokedNotServed,
  VersionsTried,
  ModelsTold,
  PullsProceed,
  CopiesHanded,
  VersionsFollowed,
  ModelOrdersKept,
  OneDecision,
  BallotsCounted,
  TellersTrue,
  TellersPrompt,
  DocumentsKept,
  DecisionsTold,
  RulesFollowed,
  SeatsFilled,
  DecisionsAct,
  SettlementsTrue,
  DebtorsWarned,
  UsesCounted,
  UsesKept,
  StorageCounted,
  StepsCounted,
  LifelinesFirst,
  BillsTrue,
  BooksBalanced,
  SettlementsWhole,
  CrossingsEntered,
  DebtsTrue,
  MoneyEntered,
  MoneyCopied,
  MoneyStored,
  LedgerShown,
  LedgersCompared,
  PrioritiesTrue,
  ProtocolAgreed,
  ContentsDeclared,
] as const;

export type InvariantName = InstanceType<(typeof CLASSES)[number]>['name'];

/** Creates the invariants for one run. `contents-declared` is slow, so it runs only if `isChecking` is set. */
export function createInvariants(lineage: Lineage, isChecking: boolean): Invariant[] {
  return CLASSES.filter((Class) => isChecking || Class !== ContentsDeclared).map(
    (Class) => new Class(lineage),
  );
}

/** The names that a scenario may use. Constructors only store the lineage, so none is needed to read a name. */
export const INVARIANTS = CLASSES.map((Class) => new Class(null as never).name) as [
  InvariantName,
  ...InvariantName[],
];
