import type { Change } from '../../../../core/governance/documents/changes.ts';
import type {
  Decision,
  Endorsement,
  Entry,
  Resolution,
} from '../../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../../core/governance/documents/hashes.ts';
import { logHealthOf, type LogHealth } from '../../../../core/governance/log-health.ts';
import type { Chain } from '../../../../core/governance/log/chain.ts';
import { endorse, makeContinuation } from '../../../../core/governance/log/continuation.ts';
import { openDocumentsOf } from '../../../../core/governance/log/archive.ts';
import type { Fork } from '../../../../core/governance/log/branches.ts';
import { openForkOf } from '../../../../core/governance/log/decisions.ts';
import { choicesIn, nextChoices } from '../../../../core/governance/log/settlement.ts';
import { outlivesBackup } from '../../../../core/schema/disk-records.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { Assembly, change, QUICK } from '../assembly.ts';

/** A cluster with the validators `n1`, `n2`, … and the spare nodes `s1`, `s2`, … */
export class LosingAssembly extends Assembly {
  readonly spares: readonly string[];
  /** The choices in the operators' key folders. */
  readonly choices: Resolution[] = [];

  constructor(operators: number, spareCount = 2, probationUs = 0) {
    const spares = Array.from({ length: spareCount }, (_, i) => `s${i + 1}`);
    super(
      operators,
      spares.map((name) => ({ name, cluster: 'home', region: 'eu/fr', types: ['index'], operators })),
      QUICK.map((track) => ({ ...track, ballotUs: 4 * SECOND_US, probationUs })),
    );
    this.spares = spares;
    this.found();
  }

  get running(): string[] {
    return [...this.nodes, ...this.spares].filter((name) => this.rig.station(name).isUp);
  }

  chainOf(node: string): Chain {
    return this.stateOf(node).archive.chain;
  }

  healthOf(node: string): LogHealth {
    return logHealthOf(this.rig.node(node))!;
  }

  /** The distinct values of `retries` on the running nodes. The default is 2. */
  get retries(): number[] {
    return [...new Set(this.running.map((name) => this.rig.node(name).config.parameters.retries))];
  }

  /** Has all voters vote for a proposal at one node, and waits for the count. */
  decide(node: string, track: string, ...changes: Change[]): void {
    const { id, electorate } = this.chainOf(node);
    const { cast } = this.rig;
    const author = electorate[0]!.operator;
    const terms = { chain: id, author, track, title: 'a change', changes, wallUs: this.wallUs };
    const proposal = nameOf(cast, 'proposal', terms);
    this.bring({ proposal: { ...terms, signature: this.sign(author, proposal) } }, node);
    for (const { operator } of electorate) {
      const ballot = { proposal, operator, choice: [1] };
      this.bring(
        { ballot: { ...ballot, signature: this.sign(operator, nameOf(cast, 'ballot', ballot)) } },
        node,
      );
    }
    for (let s = 0; s < 90 && !this.chainOf(node).outcomes.has(proposal); s++) this.advance(1);
    this.advance(10);
  }

  setRetries(node: string, value: number): void {
    this.decide(node, 'policy', change('parameter', { name: 'retries', value }));
  }

  /** `seats` maps operators' numbers to their new validators. */
  draft(seats: Readonly<Record<number, string>>, chain = this.chainOf('s1')): Entry | null {
    const all = Object.entries(seats).map(([number, node]) => ({
      operator: this.operator(Number(number)),
      validator: this.rig.peer(node),
      boot: this.rig.station(node).bootCount,
    }));
    return makeContinuation(chain, all, this.wallUs);
  }

  endorsementsOf(entry: Entry): Endorsement[] {
    return entry.appointments.map(({ operator }) =>
      endorse(this.rig.cast, entry, operator, (hash) => this.sign(operator, hash)),
    );
  }

  signed(entry: Entry): Decision {
    return { entry, votes: this.endorsementsOf(entry).map(({ vote }) => vote) };
  }

  /** Has each signer submit its endorsement to its own new validator. */
  continueWith(seats: Readonly<Record<number, string>>): Entry {
    const entry = this.draft(seats)!;
    for (const [i, endorsement] of this.endorsementsOf(entry).entries())
      this.bring({ endorsement }, Object.values(seats)[i]);
    this.advance(20);
    return entry;
  }

  /** Runs `settle` for an operator. A node without a fork needs `between`, its conflict with another node. */
  settle(number: number, entry: string, node = 's1', between?: Fork): void {
    const { archive } = this.stateOf(node);
    const operator = this.operator(number);
    const fork = between ?? openForkOf(this.rig.cast, archive)!;
    const own = this.choices.filter((one) => one.operator === operator);
    const known = choicesIn(fork, [...openDocumentsOf(archive, 'resolution'), ...own]);
    const added = nextChoices(fork, known, operator, entry).map((terms) => ({
      ...terms,
      signature: this.sign(operator, nameOf(this.rig.cast, 'resolution', terms)),
    }));
    this.choices.push(...added);
    for (const resolution of [...own, ...added]) this.bring({ resolution }, node);
  }

  /** Returns a function that puts the node's present data back on its disk. */
  backUp(node: string): () => void {
    const { disk } = this.rig.station(node);
    const backup = [...disk].filter(([, record]) => outlivesBackup(record));
    return () => {
      disk.clear();
      for (const [key, record] of backup) disk.set(key, record);
    };
  }

  /** Runs `act` while these nodes are cut off from the others, and then stops them. */
  lose(nodes: readonly string[], act = (): void => undefined): void {
    const { rig } = this;
    const lost = new Set(nodes.map((name) => rig.peer(name)));
    rig.drops = ({ from, to }) =>
      rig.stations.has(from) && rig.stations.has(to) && lost.has(from) !== lost.has(to);
    act();
    for (const name of nodes) rig.crash(name);
    rig.drops = () => false;
    this.advance(20);
  }

  bringBack(nodes: readonly string[]): void {
    for (const name of nodes) this.rig.boot(name);
    this.advance(90);
  }
}
