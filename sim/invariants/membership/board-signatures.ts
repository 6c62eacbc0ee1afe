import type { BatchTerms } from '../../../core/board/shapes.ts';
import type { SuppliedDocuments } from '../../../core/documents/documents.ts';
import type { PeeringTerms } from '../../../core/schema/border-documents.ts';
import { kindOf } from '../../../core/schema/kinds.ts';
import type { Term } from '../../people/governance/expected-settings.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';
import { worldPeerOf } from '../support/node-conditions.ts';
import { termAt } from '../support/written-membership.ts';
import { clockSlackUs } from '../fault-model/clock-jumps.ts';

const DOCUMENTS = kindOf('ANNOUNCE', 23);
/** A busy node may apply a change of operators this much late. */
const LATE_US = 1_000_000;

/** Checks each node's stored board and the documents supplied from it against the simulator's record of the operators' signatures (R8.2-3). */
export class BoardSignaturesCheck extends Guarantee {
  readonly name = 'boards-signed';
  readonly holds = ALWAYS;
  readonly promise =
    'an admission, a peering or its end takes effect on a node only if enough operators have signed it, not counting those whose removal the node knows; a renewed peering keeps its terms and gets its full lifetime again';
  readonly watches = { sent: [DOCUMENTS], ticks: true } as const;
  /** The batches and offers that each node has accepted, and the batches that any node has. */
  private readonly accepted = new Map<Machine, Set<string>>();
  private readonly completed = new Set<string>();
  private readonly hashes = new WeakMap<BatchTerms, string>();
  /** The nodes whose boards are empty. They take the cluster's history from their sponsors. */
  private readonly applicants = new Set<Machine>();

  override onTick(world: World): void {
    for (const { renewed, agreed } of world.boards?.signers.extensions.splice(0) ?? []) {
      this.checked++;
      const change = findChange(renewed, agreed);
      const { left, right } = renewed;
      if (change !== null)
        this.violate(world, `the renewal of the peering of ${left.cluster} and ${right.cluster} ${change}`);
    }
  }

  override onSent(world: World, { from, to, body }: Sent<BoardSignaturesCheck>): void {
    if (world.boards === null || !world.operators.holds(from)) return;
    const { written, machine } = world.boards.replicas[to];
    const { batchSigners, offerSigners } = world.boards.signers;
    const { name } = machine.spec;
    const accepted = this.accepted.get(machine) ?? new Set<string>();
    this.accepted.set(machine, accepted);
    const complete = written.batches.filter(({ isComplete }) => isComplete).map(({ terms }) => terms);
    for (const terms of complete) {
      const hash = this.hashes.get(terms) ?? world.boards.signers.hashOf(machine, terms);
      this.hashes.set(terms, hash);
      if (accepted.has(hash)) continue;
      accepted.add(hash);
      this.checked++;
      const isHistory = this.applicants.has(machine) && this.completed.has(hash);
      const isSigned = (term: Term): boolean =>
        terms.fromWallUs >= term.sinceWallUs
          ? isQuorum(term, batchSigners.get(hash))
          : this.isConfirmed(machine, hash, term, batchSigners.get(hash));
      if (isHistory || currentTerms(world, machine).some(isSigned)) this.completed.add(hash);
      else
        this.violate(
          world,
          `${name} accepts a batch that too few operators have signed in their current term`,
        );
    }
    if (complete.length === 0) this.applicants.add(machine);
    else this.applicants.delete(machine);
    for (const { offers, sinceWallUs, report } of written.partners)
      for (const { terms } of offers) {
        const key = keyOf(terms);
        if (accepted.has(key)) continue;
        accepted.add(key);
        this.checked++;
        const { cluster } = report.record.genesis;
        const isSigned = (one: Machine): boolean =>
          one.spec.cluster === cluster && isQuorum(termAt(world, one, sinceWallUs), offerSigners.get(key));
        if (this.completed.has(cluster + key) || world.machines.some(isSigned))
          this.completed.add(cluster + key);
        else
          this.violate(
            world,
            `${name} accepts a peering offer that too few current operators of ${cluster} have signed`,
          );
      }
    this.checkDocuments(world, machine, body, complete);
  }

  /** Returns true if another node rightly completed an earlier term's batch, and the operators can have confirmed it. */
  private isConfirmed(at: Machine, hash: string, term: Term, signers?: ReadonlySet<string>): boolean {
    if (!this.completed.has(hash)) return false;
    const holders = [...this.accepted].filter(([one, held]) => one !== at && held.has(hash)).length;
    const count = holders + term.operators.filter((id) => signers?.has(id)).length;
    return isQuorum(term, signers) || (count >= term.threshold && 2 * count > term.operators.length);
  }

  /** Checks that the documents for the node come from the batches and offers that it has accepted. */
  private checkDocuments(
    world: World,
    machine: Machine,
    { admitted, overrides }: SuppliedDocuments,
    batches: readonly BatchTerms[],
  ): void {
    const { name } = machine.spec;
    for (const { subject, untilWallUs } of admitted) {
      const admitting = batches.filter(({ admissions }) =>
        admissions.some((one) => worldPeerOf(world, machine, one.subject) === subject),
      );
      const applied = admitting.filter((terms) => terms.untilWallUs === untilWallUs);
      if (applied.length === 0) this.violate(world, `${name} applies an admission that is not fully signed`);
      else if (latestDateOf(applied) < latestDateOf(admitting))
        this.violate(world, `${name} applies an old admission although it has the renewal`);
    }
    for (const { peering } of overrides.peerings) {
      const key = keyOf(peering);
      const isOurs = batches.some(({ peerings }) => peerings.some((one) => keyOf(one) === key));
      if (!isOurs || !this.accepted.get(machine)!.has(key))
        this.violate(world, `${name} applies a peering that only one side has signed`);
    }
  }
}

/** Compares a renewed peering with the one that the scenario's operators agreed on. */
function findChange(renewed: PeeringTerms, agreed: PeeringTerms): string | null {
  const lifetimeOf = ({ fromWallUs, untilWallUs }: PeeringTerms): number => untilWallUs - fromWallUs;
  const termsOf = ({ left, right, maxInFlight, price }: PeeringTerms): string =>
    JSON.stringify([left.exports, right.exports, maxInFlight, price?.leftMicros, price?.rightMicros]);
  if (lifetimeOf(renewed) !== lifetimeOf(agreed)) return 'does not give it its full lifetime again';
  return termsOf(renewed) === termsOf(agreed) ? null : 'changes its terms';
}

function latestDateOf(batches: readonly BatchTerms[]): number {
  return Math.max(...batches.map(({ fromWallUs }) => fromWallUs));
}

function keyOf({ left, right, version }: PeeringTerms): string {
  return `${left.cluster} ${right.cluster} ${version}`;
}

function isQuorum({ operators, threshold }: Term, signers: ReadonlySet<string> | undefined): boolean {
  return operators.filter((id) => signers?.has(id)).length >= threshold;
}

/** Returns the terms that the node may regard as current. After a clock jump, it may be early or late by the skew. */
function currentTerms(world: World, machine: Machine): Term[] {
  const { wallUs } = world.stepper.clockOf(machine);
  const skewUs = clockSlackUs(world, machine);
  const terms = [termAt(world, machine, wallUs + skewUs)];
  while (terms[0].sinceWallUs > wallUs - skewUs - LATE_US)
    terms.unshift(termAt(world, machine, terms[0].sinceWallUs - 1));
  return terms;
}
