import type { Lineage } from '../checks/lineage.ts';
import { KeyLimitsCheck } from './economy/api-keys/limits.ts';
import { KeyQuotaCheck } from './economy/api-keys/quotas.ts';
import { KeyRevocationCheck } from './economy/api-keys/revocation.ts';
import { RemittancesCheck } from './economy/settlement/remittances.ts';
import { ASSERTED_NAMES, AssertedInvariant } from './asserted.ts';
import { MemberAdmissionCheck } from './membership/admission.ts';
import { AgentStepResultsCheck } from './agents/step-results.ts';
import { AgentPlanExecutionCheck } from './agents/plan-execution.ts';
import { AgentConsentCheck } from './agents/consent.ts';
import { AgentStopCheck } from './agents/stop.ts';
import { PodConsentRequiredCheck } from './pods/access/consent.ts';
import { AnswerProvenanceCheck } from './requests/answer-provenance.ts';
import { MonotonicClocksCheck } from './runtime/monotonic-clocks.ts';
import { ContentReferencesCheck } from './runtime/content-references.ts';
import { FreshReadsCheck } from './pods/access/fresh-reads.ts';
import { RepairMemoryCheck } from './pods/replication/repair-memory.ts';
import { VerifiedErasuresCheck } from './pods/replication/verified-erasures.ts';
import { WholeVersionsCheck } from './pods/replication/whole-versions.ts';
import { ModelResidencyCheck } from './models/model-residency.ts';
import { FinalAuditCheck } from './runtime/final-audit.ts';
import { PartitionsCheck } from './runtime/partitions.ts';
import { DeadlinesCheck } from './requests/deadlines.ts';
import { DeletionCertificatesCheck } from './pods/policy/deletion-certificates.ts';
import { ErasureNoticeCheck } from './pods/policy/erasure-notice.ts';
import { LocksCheck } from './pods/access/locks.ts';
import { DataResidencyCheck } from './pods/policy/data-residency.ts';
import { SlotSharesCheck } from './pods/replication/slot-shares.ts';
import { PodLimitsCheck } from './pods/replication/pod-limits.ts';
import { StorageQuotaCheck } from './pods/replication/storage-quota.ts';
import { AllowedReadersCheck } from './pods/policy/allowed-readers.ts';
import { PodEncryptionCheck } from './pods/access/encryption.ts';
import { PolicyLeaseCheck } from './pods/policy/policy-lease.ts';
import { PodAcknowledgementsCheck } from './pods/replication/acknowledgements.ts';
import { RecordMergeCheck } from './pods/replication/record-merge.ts';
import { ReadResultsCheck } from './pods/access/read-results.ts';
import { PodAvailabilityCheck } from './pods/replication/availability.ts';
import { DegradedHostsCheck } from './pods/replication/degraded-hosts.ts';
import { PodTransferTimeoutCheck } from './pods/replication/transfer-timeouts.ts';
import { DeletionProtocolCheck } from './pods/policy/deletion-protocol.ts';
import { CancellationCheck } from './requests/cancellation.ts';
import { StreamRelayCheck } from './requests/stream-relay.ts';
import { StreamSurvivalCheck } from './requests/stream-survival.ts';
import { StreamOrderCheck } from './requests/stream-order.ts';
import { RejectedWritesCheck } from './pods/replication/rejected-writes.ts';
import { WriteDurabilityCheck } from './pods/replication/write-durability.ts';
import { ExportedModelsCheck } from './federation/exported-models.ts';
import { LastCopyCheck } from './models/last-copy.ts';
import { ModelIntegrityCheck } from './models/integrity.ts';
import { ForwardingCheck } from './requests/forwarding.ts';
import { ModelRevocationCheck } from './models/revocation.ts';
import { ManifestAuthenticityCheck } from './discovery/manifest-authenticity.ts';
import { IncarnationsCheck } from './membership/incarnations.ts';
import { ReconnectionCheck } from './membership/reconnection.ts';
import { TimersCheck } from './runtime/timers.ts';
import { LookupResultsCheck } from './discovery/lookup-results.ts';
import { FairSharesCheck } from './requests/fair-shares.ts';
import { SpareCapacityCheck } from './requests/spare-capacity.ts';
import { RejectionCodesCheck } from './requests/error-codes.ts';
import { BridgeSessionsCheck } from './federation/bridge-sessions.ts';
import { LevelEvidenceCheck } from './trust/level-evidence.ts';
import { LevelAssignmentCheck } from './trust/level-assignment.ts';
import { DirectoryMergeCheck } from './discovery/directory-merge.ts';
import { DirectoryAntiEntropyCheck } from './discovery/directory-anti-entropy.ts';
import { HandoverCheck } from './membership/handover.ts';
import { GracefulLeaveCheck } from './membership/graceful-leave.ts';
import { JoinAndLeaveCheck } from './membership/join-and-leave.ts';
import type { Invariant } from './support/invariant.ts';
import { MessageConservationCheck } from './runtime/message-conservation.ts';
import { FalseDeathCheck } from './membership/false-death.ts';
import { RemovedBridgesCheck } from './federation/removed-bridges.ts';
import { SingleCrossingCheck } from './federation/single-crossing.ts';
import { SingleOutcomeCheck } from './requests/single-outcome.ts';
import { ProtocolUpgradeCheck } from './governance/protocol-upgrade.ts';
import { PodReceiptsCheck } from './pods/access/receipts.ts';
import { ClusterRecordsCheck } from './federation/cluster-records.ts';
import { EquivocationCheck } from './discovery/equivocation.ts';
import { RejectionCauseCheck } from './requests/rejection-cause.ts';
import { PodQuarantineCheck } from './pods/policy/quarantine.ts';
import { PodRetentionCheck } from './pods/policy/retention.ts';
import { PromptResidencyCheck } from './requests/prompt-residency.ts';
import { TableBoundsCheck } from './runtime/table-bounds.ts';
import { RequiredTrustCheck } from './trust/required-trust.ts';
import { RequestedTrustCheck } from './trust/requested-trust.ts';
import { RevocationDelayCheck } from './pods/access/revocation-delay.ts';
import { RunningJobsCheck } from './pods/access/running-jobs.ts';
import { GrantLimitsCheck } from './pods/access/grant-limits.ts';
import { UsagePrivacyCheck } from './pods/access/usage-privacy.ts';
import { CanaryEvidenceCheck } from './models/canary-evidence.ts';
import { CanaryRolloutCheck } from './models/canary-rollout.ts';
import { ChunkServingCheck } from './models/chunk-serving.ts';
import { VersionUpgradeCheck } from './models/version-upgrade.ts';
import { ModelOperatorOrdersCheck } from './models/operator-orders.ts';
import { DuplicateExecutionCheck } from './requests/duplicate-execution.ts';
import { LookupCacheCheck } from './discovery/lookup-cache.ts';
import { RateLimitsCheck } from './runtime/rate-limits.ts';
import { RestartRecoveryCheck } from './runtime/restart-recovery.ts';
import { AdmissionProtocolCheck } from './membership/admission-protocol.ts';
import { PeeringUpdatesCheck } from './federation/peering-updates.ts';
import { ForkReportCheck } from './governance/fork-reports.ts';
import { DecisionAgreementCheck } from './governance/agreement.ts';
import { MajorityRuleCheck } from './governance/majority-rule.ts';
import { BallotCountCheck } from './governance/ballot-count.ts';
import { ValidatorSafetyCheck } from './governance/validator-safety.ts';
import { ValidatorLivenessCheck } from './governance/validator-liveness.ts';
import { DecisionGossipCheck } from './governance/decision-gossip.ts';
import { CharterRulesCheck } from './governance/charter-rules.ts';
import { DocumentPersistenceCheck } from './governance/document-persistence.ts';
import { CouncilSeatsCheck } from './governance/council-seats.ts';
import { EffectiveSettingsCheck } from './governance/effective-settings.ts';
import { DebtNoticeCheck } from './economy/settlement/debt-notice.ts';
import { StatementAgreementCheck } from './economy/settlement/statement-agreement.ts';
import { BillAmountsCheck } from './economy/usage/bills.ts';
import { LedgerDoubleEntryCheck } from './economy/ledger/double-entry.ts';
import { AnswerMeteringCheck } from './economy/usage/answer-metering.ts';
import { AgentMeteringCheck } from './economy/usage/agent-metering.ts';
import { StorageMeteringCheck } from './economy/usage/storage-metering.ts';
import { BillCompletenessCheck } from './economy/usage/bill-completeness.ts';
import { UsageDurabilityCheck } from './economy/usage/usage-durability.ts';
import { PriorityOrderCheck } from './economy/usage/priority-order.ts';
import { CrossingRecordsCheck } from './economy/settlement/crossing-records.ts';
import { DebtEnforcementCheck } from './economy/settlement/debt-enforcement.ts';
import { SettlementCompletenessCheck } from './economy/settlement/completeness.ts';
import { NamedPricesCheck } from './economy/settlement/named-prices.ts';
import { LedgerReplicationCheck } from './economy/ledger/replication.ts';
import { LedgerDocumentValidationCheck } from './economy/ledger/document-validation.ts';
import { LedgerVisibilityCheck } from './economy/ledger/visibility.ts';
import { TesterIsolationCheck } from './membership/tester-isolation.ts';
import { LedgerPersistenceCheck } from './economy/ledger/persistence.ts';
import { RollbackCheck } from './economy/ledger/rollbacks.ts';
import { PriorityAssignmentCheck } from './economy/usage/priority-assignment.ts';
import { VoucherCheck } from './economy/ledger/vouchers.ts';
import { AuditCheck } from './trust/audits.ts';
import { DemotionCheck } from './trust/demotions.ts';
import { BoardSignaturesCheck } from './membership/board-signatures.ts';
import { AppointedCouncilCheck } from './governance/appointed-council.ts';
import { BoardSpreadCheck } from './membership/board-spread.ts';
import { LifelineAllowanceCheck } from './economy/usage/lifeline-allowance.ts';

/** Every invariant, in the order in which they run. To add an invariant, add its class to this list. */
const CLASSES = [
  SingleOutcomeCheck,
  RejectionCauseCheck,
  ForwardingCheck,
  RejectionCodesCheck,
  RequestedTrustCheck,
  RequiredTrustCheck,
  DemotionCheck,
  LevelEvidenceCheck,
  LevelAssignmentCheck,
  PromptResidencyCheck,
  AnswerProvenanceCheck,
  AgentConsentCheck,
  AgentStopCheck,
  AgentStepResultsCheck,
  AgentPlanExecutionCheck,
  DeadlinesCheck,
  StreamOrderCheck,
  StreamSurvivalCheck,
  StreamRelayCheck,
  CancellationCheck,
  SpareCapacityCheck,
  FairSharesCheck,
  DuplicateExecutionCheck,
  TableBoundsCheck,
  TimersCheck,
  MessageConservationCheck,
  PartitionsCheck,
  MemberAdmissionCheck,
  BoardSignaturesCheck,
  BoardSpreadCheck,
  MonotonicClocksCheck,
  ExportedModelsCheck,
  RemovedBridgesCheck,
  SingleCrossingCheck,
  ClusterRecordsCheck,
  BridgeSessionsCheck,
  ManifestAuthenticityCheck,
  EquivocationCheck,
  LookupResultsCheck,
  DirectoryMergeCheck,
  DirectoryAntiEntropyCheck,
  IncarnationsCheck,
  FalseDeathCheck,
  ReconnectionCheck,
  LookupCacheCheck,
  RateLimitsCheck,
  RestartRecoveryCheck,
  AdmissionProtocolCheck,
  GracefulLeaveCheck,
  HandoverCheck,
  JoinAndLeaveCheck,
  PeeringUpdatesCheck,
  DataResidencyCheck,
  AllowedReadersCheck,
  WriteDurabilityCheck,
  RecordMergeCheck,
  ReadResultsCheck,
  StorageQuotaCheck,
  PodLimitsCheck,
  SlotSharesCheck,
  FreshReadsCheck,
  WholeVersionsCheck,
  VerifiedErasuresCheck,
  RepairMemoryCheck,
  PodAcknowledgementsCheck,
  PolicyLeaseCheck,
  RejectedWritesCheck,
  PodAvailabilityCheck,
  DegradedHostsCheck,
  PodTransferTimeoutCheck,
  DeletionProtocolCheck,
  DeletionCertificatesCheck,
  ErasureNoticeCheck,
  LocksCheck,
  PodRetentionCheck,
  PodQuarantineCheck,
  PodConsentRequiredCheck,
  RevocationDelayCheck,
  RunningJobsCheck,
  GrantLimitsCheck,
  UsagePrivacyCheck,
  PodEncryptionCheck,
  PodReceiptsCheck,
  ModelIntegrityCheck,
  ModelResidencyCheck,
  LastCopyCheck,
  ModelRevocationCheck,
  CanaryEvidenceCheck,
  CanaryRolloutCheck,
  ChunkServingCheck,
  VersionUpgradeCheck,
  ModelOperatorOrdersCheck,
  DecisionAgreementCheck,
  BallotCountCheck,
  MajorityRuleCheck,
  AppointedCouncilCheck,
  ValidatorSafetyCheck,
  ValidatorLivenessCheck,
  ForkReportCheck,
  DocumentPersistenceCheck,
  DecisionGossipCheck,
  CharterRulesCheck,
  CouncilSeatsCheck,
  EffectiveSettingsCheck,
  StatementAgreementCheck,
  DebtNoticeCheck,
  AnswerMeteringCheck,
  UsageDurabilityCheck,
  BillCompletenessCheck,
  StorageMeteringCheck,
  AgentMeteringCheck,
  PriorityOrderCheck,
  LifelineAllowanceCheck,
  BillAmountsCheck,
  LedgerDoubleEntryCheck,
  SettlementCompletenessCheck,
  CrossingRecordsCheck,
  DebtEnforcementCheck,
  NamedPricesCheck,
  LedgerDocumentValidationCheck,
  LedgerReplicationCheck,
  LedgerPersistenceCheck,
  RollbackCheck,
  LedgerVisibilityCheck,
  PriorityAssignmentCheck,
  ProtocolUpgradeCheck,
  KeyRevocationCheck,
  KeyLimitsCheck,
  KeyQuotaCheck,
  VoucherCheck,
  AuditCheck,
  RemittancesCheck,
  TesterIsolationCheck,
  FinalAuditCheck,
  ContentReferencesCheck,
] as const;

/** The name of an invariant that has its own class or assertions. */
export type InvariantName = InstanceType<(typeof CLASSES)[number]>['name'] | AssertedInvariant['name'];

/** Creates the invariants for one run. `contents-declared` is slow, so it runs only if `isChecking` is set. */
export function createInvariants(lineage: Lineage, isChecking: boolean): Invariant[] {
  const classes = CLASSES.filter((Class) => isChecking || Class !== ContentReferencesCheck);
  return [
    ...classes.map((Class) => new Class(lineage)),
    ...ASSERTED_NAMES.map((name) => new AssertedInvariant(lineage, name)),
  ];
}

/** The names of all invariants. Constructors only store their argument, so null is safe here. */
export const INVARIANTS = createInvariants(null as never, true).map(({ name }) => name as InvariantName);
