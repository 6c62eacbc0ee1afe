import type { GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../core/governance/state.ts';
import type { Held, Told } from '../../../core/governance/documents/gossip.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { kindOf, JOINED, NOTE_DEAD, NOTE_EXPIRED } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { bordersOf } from '../federation/session-terms.ts';
import { easeUs, isHonest, listensTo, SECOND_US } from '../support/node-conditions.ts';
import { BROUGHT, decidingNodes, decisionsOf, isFollowedBy, TOLD, type Holding } from './decision-logs.ts';
import { Invariant } from '../invariant.ts';
import { Lives } from '../support/per-boot.ts';

/** As members say what they have: first a sum, then names, then names in answer to names. */
const HELD = kindOf('REPLICATE', 3);
const [SUM, NAMES] = [0, 1];
/** So many documents are told at once. */
const MOST_TOLD = 32;
/** Within so long a node compares what it has with another, and passes on what is new. */
const ROUND_US = 8 * SECOND_US;
const PASSED_US = 3 * SECOND_US;

/** What a node has said of one chain. */
class Said {
  /** When it last began to compare, with a member and with another cluster, or could not. */
  homeUs = Infinity;
  abroadUs = Infinity;
}

/** A ballot or a proposal that an operator has brought a node, which did not have it and has yet to pass it on. */
interface News {
  readonly signature: string;
  readonly atUs: number;
}

/** What a node is to answer in the step under way: so many documents, and whether what it has itself. */
interface Owed {
  readonly machine: Machine;
  readonly to: number;
  readonly event: number;
  documents: number;
  isNaming: boolean;
}

/** R8.2-2, R8.2-5: a ballot that tellers do not hear of in time counts for nothing. */
export class DecisionsTold extends Invariant {
  readonly name = 'decisions-told';
  readonly tier = 'internal';
  override readonly subject = 'decisions';
  readonly promise =
    'nodes pass on what operators say, compare what they have in rounds, and give one another all that either lacks; bridges do so with other clusters, for regions and councils only';
  readonly watches = {
    handled: [HELD, BROUGHT, JOINED],
    sent: [HELD, TOLD],
    notes: [NOTE_DEAD, NOTE_EXPIRED],
    ticks: true,
  } as const;
  /** By chain. */
  private readonly said = new Lives(() => new Map<string, Said>());
  /** The last entry, and how much else, whoever has said a sum had then. */
  private readonly sums = new Map<string, string>();
  private readonly news = new Lives(() => ({ last: null as News | null }));
  private owed: Owed | null = null;

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    if (kind === JOINED) {
      if (to < world.machines.length) this.allowForBeingAlone(world, world.machines[to]);
      return;
    }
    this.settle(world);
    const [other, machine] = [world.machines[from], world.machines[to]];
    if (kind === BROUGHT) {
      // An adversary's invalid documents must not displace the news that is being watched.
      if ((other?.adversary ?? null) !== null) return;
      const signature = signatureOf((body as Told).documents[0]);
      // Who knows nobody yet has nobody to tell: others learn of it by comparing.
      if (signature === '' || !hasFellow(machine) || hasSigned(world, machine, signature)) return;
      const news = this.news.of(machine);
      // What it has refused before is news from now on.
      if ((news.last?.signature ?? signature) === signature) news.last = { signature, atUs: world.nowUs };
      return;
    }
    if (!isHonest(machine) || other?.cluster !== machine.cluster || !listensTo(world, machine, from)) return;
    const { chain: id, step, sum, entries, names } = body as Held;
    const holding = findHolding(world, machine, id);
    if (holding === null || !isFollowedBy(world, machine, holding.scope)) return;
    const { chain, open } = holding.held.archive;
    const owed = { machine, to: from, event: world.events };
    if (step === SUM) {
      const isOther = (this.sums.get(sum) ?? extentOf(holding.held)) !== extentOf(holding.held);
      if (isOther) this.owed = { ...owed, documents: 0, isNaming: true };
      return;
    }
    const shared = names.filter((name) => open.has(name)).length;
    const documents = Math.min(MOST_TOLD, open.size - shared + Math.max(0, chain.names.length - entries));
    const lacksSome = names.some((name) => !open.has(name) && !chain.names.includes(name));
    const isNaming = step === NAMES && (lacksSome || entries > chain.names.length);
    this.owed = { ...owed, documents, isNaming };
  }

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || !isHonest(machine)) return;
    const owed = this.owed?.event === world.events && this.owed.to === to ? this.owed : null;
    if (kind === TOLD) {
      const { documents } = body as Told;
      if (owed !== null) owed.documents -= documents.length;
      const news = this.news.of(machine);
      if (news.last !== null && documents.some((one) => signatureOf(one) === news.last!.signature))
        news.last = null;
      return;
    }
    const { chain: id, step, sum } = body as Held;
    if (step !== SUM) {
      if (owed !== null) owed.isNaming = false;
      return;
    }
    const holding = findHolding(world, machine, id);
    if (holding === null) return;
    this.checked++;
    const isAbroad = world.machines[to].cluster !== machine.cluster;
    this.saidOf(machine, id)[isAbroad ? 'abroadUs' : 'homeUs'] = world.nowUs;
    if (isAbroad && holding.scope.cluster !== null)
      this.violate(world, `${machine.spec.name} tells another cluster what its own decides`);
    const extent = extentOf(holding.held);
    if ((this.sums.get(sum) ?? extent) !== extent)
      this.violate(
        world,
        `${machine.spec.name} sums up what it has of ${holding.scope.name} as one that had something else`,
      );
    this.sums.set(sum, extent);
  }

  override onNoted(world: World, { from }: Envelope): void {
    if (!hasFellow(world.machines[from])) this.allowForBeingAlone(world, world.machines[from]);
  }

  /** It may be alone for less than a tick, and that when its round is due. */
  private allowForBeingAlone({ nowUs }: World, machine: Machine): void {
    for (const said of this.said.of(machine).values()) said.homeUs = nowUs;
  }

  private saidOf(machine: Machine, chain: string): Said {
    const all = this.said.of(machine);
    let said = all.get(chain);
    if (said === undefined) all.set(chain, (said = new Said()));
    return said;
  }

  private settle(world: World): void {
    if (this.owed === null) return;
    const { machine, to, documents, isNaming } = this.owed;
    this.owed = null;
    this.checked++;
    if (documents > 0 || isNaming)
      this.violate(
        world,
        `${machine.spec.name} does not tell ${world.machines[to].spec.name} ${isNaming ? 'what it has of decisions' : 'all that it lacks of decisions'}`,
      );
  }

  override onTick(world: World): void {
    this.settle(world);
    for (const holding of decidingNodes(world)) {
      const { machine, scope, held } = holding;
      const said = this.saidOf(machine, held.archive.chain.id);
      const { nowUs } = world;
      const isAble = easeUs(world, machine) > 0 && hasFellow(machine) && isFollowedBy(world, machine, scope);
      const hasBorder =
        scope.cluster === null && bordersOf(world, machine).some((one) => one.isHeard && one.isOpen);
      const news = this.news.of(machine);
      // What it has refused it may take later on.
      if (news.last !== null && !(isAble && hasSigned(world, machine, news.last.signature))) news.last = null;
      if (news.last !== null && nowUs - news.last.atUs > PASSED_US) {
        this.violate(world, `${machine.spec.name} keeps to itself what an operator has brought it`);
        news.last = null;
      }
      if (!isAble || said.homeUs > nowUs) said.homeUs = nowUs;
      if (!isAble || !hasBorder || said.abroadUs > nowUs) said.abroadUs = nowUs;
      if (nowUs - Math.min(said.homeUs, said.abroadUs) > ROUND_US)
        this.violate(
          world,
          `${machine.spec.name} compares what it has of ${scope.name} with nobody${said.homeUs > said.abroadUs ? ' abroad' : ''}`,
        );
    }
  }
}

function findHolding(world: World, machine: Machine, chain: string): Holding | null {
  for (const scope of world.scopes) {
    const held = decisionsOf(machine, scope);
    if (held?.archive.chain.id === chain) return { machine, scope, held };
  }
  return null;
}

/** Of a ballot or a proposal; else ''. */
function signatureOf(document: GovernanceDocument | undefined): string {
  return (document?.ballot ?? document?.proposal)?.signature ?? '';
}

function hasSigned({ scopes }: World, machine: Machine, signature: string): boolean {
  return scopes.some((scope) =>
    [...(decisionsOf(machine, scope)?.archive.open.values() ?? [])].some(
      (one) => signatureOf(one) === signature,
    ),
  );
}

function extentOf({ archive }: Governance): string {
  return `${archive.chain.head} ${archive.open.size}`;
}

function hasFellow({ node }: Machine): boolean {
  return (node.membership?.table.liveCount ?? 0) > 1;
}
