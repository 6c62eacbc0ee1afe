import type { Lineage } from '../checks/lineage.ts';
import { AdmissionHonoured } from './admission-honoured.ts';
import { AgentStepsOnce } from './agent-steps-once.ts';
import { AgentPlansKept } from './agent-plans-kept.ts';
import { AgentsToldTrue } from './agents-told-true.ts';
import { AgentsConsented } from './agents-consented.ts';
import { AgentsStopped } from './agents-stopped.ts';
import { AccessConsented } from './access-consented.ts';
import { AnswersDerived } from './answers-derived.ts';
import { BreakersBounded } from './breakers-bounded.ts';
import { ClocksSteady } from './clocks-steady.ts';
import { ContentsDeclared } from './contents-declared.ts';
import { CopiesSought } from './copies-sought.ts';
import { CopiesAllowed } from './copies-allowed.ts';
import { CutsRespected } from './cuts-respected.ts';
import { DeadlinesKept } from './deadlines-kept.ts';
import { DeletionTrue } from './deletion-true.ts';
import { PodsAtHome } from './pods-at-home.ts';
import { PodsFit } from './pods-fit.ts';
import { PodsInReach } from './pods-in-reach.ts';
import { SealedPods } from './sealed-pods.ts';
import { LeasesHeld } from './leases-held.ts';
import { PodsConfirmed } from './pods-confirmed.ts';
import { PodsKept } from './pods-kept.ts';
import { PodsKnown } from './pods-known.ts';
import { PodsTold } from './pods-told.ts';
import { OwnersAdvised } from './owners-advised.ts';
import { PrimariesFound } from './primaries-found.ts';
import { PodsServed } from './pods-served.ts';
import { PodsGuarded } from './pods-guarded.ts';
import { DeletionsConfirmed } from './deletions-confirmed.ts';
import { AgentsAdmitted } from './agents-admitted.ts';
import { CancelsObeyed } from './cancels-obeyed.ts';
import { StreamsWhole } from './streams-whole.ts';
import { JobsRun } from './jobs-run.ts';
import { RefusalsDefinite } from './refusals-definite.ts';
import { WritesSeen } from './writes-seen.ts';
import { WritesSurvive } from './writes-survive.ts';
import { ExportsHonoured } from './exports-honoured.ts';
import { LastCopyKept } from './last-copy-kept.ts';
import { MemoryReserved } from './memory-reserved.ts';
import { ModelsWhole } from './models-whole.ts';
import { ModelsRemembered } from './models-remembered.ts';
import { RequestsRelayed } from './requests-relayed.ts';
import { SilencesTimed } from './silences-timed.ts';
import { RevokedNotServed } from './revoked-not-served.ts';
import { ManifestsAuthentic } from './manifests-authentic.ts';
import { IncarnationOwn } from './incarnation-own.ts';
import { ProbesKept } from './probes-kept.ts';
import { SuspicionsTimed } from './suspicions-timed.ts';
import { LostSought } from './lost-sought.ts';
import { NewsTaken } from './news-taken.ts';
import { CountsTrue } from './counts-true.ts';
import { AlarmsKept } from './alarms-kept.ts';
import { DiscoveryTrue } from './discovery-true.ts';
import { ChoicesBetter } from './choices-better.ts';
import { RefusalsTrue } from './refusals-true.ts';
import { BordersTold } from './borders-told.ts';
import { CrossingsTried } from './crossings-tried.ts';
import { LevelsEarned } from './levels-earned.ts';
import { LevelsDue } from './levels-due.ts';
import { BreakersTrue } from './breakers-true.ts';
import { DirectoriesJoined } from './directories-joined.ts';
import { DirectoriesCompared } from './directories-compared.ts';
import { LeavingDone } from './leaving-done.ts';
import { OrdersFollowed } from './orders-followed.ts';
import type { Invariant } from './invariant.ts';
import { MessagesConserved } from './messages-conserved.ts';
import { NoFalseDeath } from './no-false-death.ts';
import { OneCrossing } from './one-crossing.ts';
import { OneOutcome } from './one-outcome.ts';
import { ProtocolAgreed } from './protocol-agreed.ts';
import { ReceiptsTrue } from './receipts-true.ts';
import { RecordsAuthentic } from './records-authentic.ts';
import { QuarantineHolds } from './quarantine-holds.ts';
import { RefusedForCause } from './refused-for-cause.ts';
import { PodsQuarantined } from './pods-quarantined.ts';
import { RetentionKept } from './retention-kept.ts';
import { RegionsHonoured } from './regions-honoured.ts';
import { TablesBounded } from './tables-bounded.ts';
import { TrustEarned } from './trust-earned.ts';
import { TrustHonoured } from './trust-honoured.ts';
import { UsesAwaited } from './uses-awaited.ts';
import { UsesLimited } from './uses-limited.ts';
import { UsesPrivate } from './uses-private.ts';
import { VersionsTried } from './versions-tried.ts';
import { ModelsTold } from './models-told.ts';
import { PullsProceed } from './pulls-proceed.ts';
import { CopiesHanded } from './copies-handed.ts';
import { VersionsFollowed } from './versions-followed.ts';
import { ModelOrdersKept } from './model-orders-kept.ts';
import { WorkOnce } from './work-once.ts';
import { RecalledTrue } from './recalled-true.ts';
import { RoundTripsTrue } from './round-trips-true.ts';
import { RatesKept } from './rates-kept.ts';
import { RestartsRemembered } from './restarts-remembered.ts';
import { AdmissionsTold } from './admissions-told.ts';
import { ServicesTimed } from './services-timed.ts';
import { PeeringsKept } from './peerings-kept.ts';
import { OneDecision } from './one-decision.ts';
import { BallotsCounted } from './ballots-counted.ts';
import { TellersTrue } from './tellers-true.ts';
import { TellersPrompt } from './tellers-prompt.ts';
import { DecisionsTold } from './decisions-told.ts';
import { RulesFollowed } from './rules-followed.ts';
import { DocumentsKept } from './documents-kept.ts';
import { SeatsFilled } from './seats-filled.ts';
import { DecisionsAct } from './decisions-act.ts';
import { DebtorsWarned } from './debtors-warned.ts';
import { SettlementsTrue } from './settlements-true.ts';
import { BillsTrue } from './bills-true.ts';
import { BooksBalanced } from './books-balanced.ts';
import { UsesCounted } from './uses-counted.ts';
import { StepsCounted } from './steps-counted.ts';
import { StorageCounted } from './storage-counted.ts';
import { UsesKept } from './uses-kept.ts';
import { LifelinesFirst } from './lifelines-first.ts';
import { CrossingsEntered } from './crossings-entered.ts';
import { DebtsTrue } from './debts-true.ts';
import { SettlementsWhole } from './settlements-whole.ts';
import { MoneyCopied } from './money-copied.ts';
import { MoneyEntered } from './money-entered.ts';
import { LedgerShown } from './ledger-shown.ts';
import { LedgersCompared } from './ledgers-compared.ts';
import { MoneyStored } from './money-stored.ts';
import { PrioritiesTrue } from './priorities-true.ts';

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
