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
import { CountsTrue } from './runtime/counters.ts';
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

/** Every promise there is, made anew for each run. They hold in any weather, unless a scenario says otherwise. */
export function createInvariants(lineage: Lineage, isChecking: boolean): Invariant[] {
  const invariants: Invariant[] = [
    new OneOutcome(lineage),
    new RefusedForCause(lineage),
    new RequestsRelayed(lineage),
    new SilencesTimed(lineage),
    new RefusalsTrue(lineage),
    new TrustHonoured(lineage),
    new TrustEarned(lineage),
    new LevelsEarned(lineage),
    new LevelsDue(lineage),
    new RegionsHonoured(lineage),
    new AnswersDerived(lineage),
    new AgentsConsented(lineage),
    new AgentsStopped(lineage),
    new AgentStepsOnce(lineage),
    new AgentPlansKept(lineage),
    new AgentsToldTrue(lineage),
    new DeadlinesKept(lineage),
    new StreamsWhole(lineage),
    new CancelsObeyed(lineage),
    new BreakersBounded(lineage),
    new ChoicesBetter(lineage),
    new BreakersTrue(lineage),
    new WorkOnce(lineage),
    new TablesBounded(lineage),
    new CountsTrue(lineage),
    new AlarmsKept(lineage),
    new MessagesConserved(lineage),
    new CutsRespected(lineage),
    new AdmissionHonoured(lineage),
    new ClocksSteady(lineage),
    new ExportsHonoured(lineage),
    new OneCrossing(lineage),
    new RecordsAuthentic(lineage),
    new BordersTold(lineage),
    new CrossingsTried(lineage),
    new ManifestsAuthentic(lineage),
    new QuarantineHolds(lineage),
    new DiscoveryTrue(lineage),
    new DirectoriesJoined(lineage),
    new DirectoriesCompared(lineage),
    new IncarnationOwn(lineage),
    new NoFalseDeath(lineage),
    new ProbesKept(lineage),
    new SuspicionsTimed(lineage),
    new LostSought(lineage),
    new NewsTaken(lineage),
    new RecalledTrue(lineage),
    new RoundTripsTrue(lineage),
    new RatesKept(lineage),
    new RestartsRemembered(lineage),
    new AdmissionsTold(lineage),
    new ServicesTimed(lineage),
    new LeavingDone(lineage),
    new OrdersFollowed(lineage),
    new PeeringsKept(lineage),
    new PodsAtHome(lineage),
    new PodsInReach(lineage),
    new WritesSurvive(lineage),
    new WritesSeen(lineage),
    new PodsKept(lineage),
    new PodsKnown(lineage),
    new PodsTold(lineage),
    new PodsFit(lineage),
    new CopiesSought(lineage),
    new PodsConfirmed(lineage),
    new LeasesHeld(lineage),
    new RefusalsDefinite(lineage),
    new PrimariesFound(lineage),
    new OwnersAdvised(lineage),
    new PodsServed(lineage),
    new PodsGuarded(lineage),
    new DeletionsConfirmed(lineage),
    new AgentsAdmitted(lineage),
    new JobsRun(lineage),
    new DeletionTrue(lineage),
    new RetentionKept(lineage),
    new PodsQuarantined(lineage),
    new AccessConsented(lineage),
    new UsesAwaited(lineage),
    new UsesLimited(lineage),
    new UsesPrivate(lineage),
    new SealedPods(lineage),
    new ReceiptsTrue(lineage),
    new ModelsWhole(lineage),
    new ModelsRemembered(lineage),
    new CopiesAllowed(lineage),
    new MemoryReserved(lineage),
    new LastCopyKept(lineage),
    new RevokedNotServed(lineage),
    new VersionsTried(lineage),
    new ModelsTold(lineage),
    new PullsProceed(lineage),
    new CopiesHanded(lineage),
    new VersionsFollowed(lineage),
    new ModelOrdersKept(lineage),
    new OneDecision(lineage),
    new BallotsCounted(lineage),
    new TellersTrue(lineage),
    new TellersPrompt(lineage),
    new DocumentsKept(lineage),
    new DecisionsTold(lineage),
    new RulesFollowed(lineage),
    new SeatsFilled(lineage),
    new DecisionsAct(lineage),
    new SettlementsTrue(lineage),
    new DebtorsWarned(lineage),
    new UsesCounted(lineage),
    new UsesKept(lineage),
    new StorageCounted(lineage),
    new StepsCounted(lineage),
    new LifelinesFirst(lineage),
    new BillsTrue(lineage),
    new BooksBalanced(lineage),
    new SettlementsWhole(lineage),
    new CrossingsEntered(lineage),
    new DebtsTrue(lineage),
    new MoneyEntered(lineage),
    new MoneyCopied(lineage),
    new MoneyStored(lineage),
    new LedgerShown(lineage),
    new LedgersCompared(lineage),
    new PrioritiesTrue(lineage),
    new ProtocolAgreed(lineage),
  ];
  return isChecking ? [...invariants, new ContentsDeclared(lineage)] : invariants;
}
