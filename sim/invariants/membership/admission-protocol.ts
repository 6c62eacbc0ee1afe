import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import {
  APPROVE,
  JOIN,
  JOINED,
  LEAVE,
  NOTE_EXPIRED,
  PENDING,
  REFUSED,
  type Noted,
} from '../../../core/schema/kinds.ts';
import type { Approve, Join, Pending } from '../../../core/membership/affiliation-bodies.ts';
import { MAX_DRIFT_PPM, WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { holdsAt, isHonest } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';
import { Owed } from '../support/pending-replies.ts';

/** By then news of a renewal have gone round, where nothing is harmed; and what was harmed is over. */
const NEWS_US = 15_000_000;
const AFTERMATH_US = 60_000_000;
const SKEW_US = 30_000_000;

/** A ticket that a sponsor has given to an applicant, in one of its lives. */
interface Ticket {
  readonly sponsor: number;
  readonly life: number;
  readonly subject: number;
  readonly untilUs: number;
  /** Who were its operators: others have to sign another. */
  readonly term: string;
  /** Who has signed it, where the operators are always the same. */
  readonly signers: Set<number>;
}

/** R5.1-2. */
export class AdmissionsTold extends Invariant {
  readonly name = 'admissions-told';
  readonly tier = 'internal';
  readonly promise =
    'a sponsor knows its tickets for as long as operators have to sign them, who hear of each that a newcomer waits with, lets in whom they have signed for, and members hear of renewals in time';
  readonly watches = {
    handled: [JOIN, APPROVE, LEAVE],
    sent: [PENDING, JOINED, REFUSED],
    notes: [NOTE_EXPIRED],
    ticks: true,
  } as const;
  private readonly tickets = new Map<string, Ticket>();
  /** By newcomer: the last that it has told whoever runs it. */
  private readonly shown = new Map<Peer, string>();
  private approved: { readonly event: number; readonly by: Peer; readonly ticket: string } | null = null;
  /** By node: when its admission ends, as it knows itself, and since when it knows so. */
  private readonly terms: { readonly untilWallUs: number; readonly sinceUs: number }[] = [];
  /** When each node, and the links of each cluster, were last seen to be harmed. */
  private readonly harmedUs: number[] = [];
  private readonly linkHarmUs: number[] = [];

  private readonly owed = new Owed();
  /** The event in which a member gets an application that it has no reason to refuse. */
  private welcomeEvent = -1;

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    if (kind === APPROVE) {
      this.approved = { event: world.events, by: from, ticket: (body as Approve).ticket };
      this.countSignature(world, from, to, (body as Approve).ticket);
      return;
    }
    if (kind === JOIN) this.hearApplication(world, from, to, body as Join);
    // Who applies anew, and otherwise, is given another ticket; who is told to leave keeps none, even if it is told to stay at once.
    const isAnew =
      kind === JOIN && (body as Join).application !== null && (body as Join).certificate !== null;
    for (const [ticket, { sponsor, subject }] of this.tickets)
      if (sponsor === to && (kind === LEAVE || (isAnew && subject === from))) this.tickets.delete(ticket);
  }

  private countSignature(world: World, operator: Peer, sponsor: Peer, name: string): void {
    const ticket = this.tickets.get(name);
    const machine = world.machines[sponsor];
    if (ticket?.sponsor !== sponsor || !isOpen(world, ticket)) return;
    if (world.scenario.clusters[machine.cluster].governance !== undefined) return;
    ticket.signers.add(operator);
    if (isSigned(world, ticket))
      this.owed.add(world, machine, JOINED, ticket.subject, 'has all signatures for, and does not let in');
  }

  /** A member turns nobody away who has no fault, and one that leaves takes nobody on: it would not be there for the signatures. */
  private hearApplication(world: World, from: Peer, to: Peer, { application, certificate }: Join): void {
    const [applicant, machine] = [world.machines[from], world.machines[to]];
    if (application === null || applicant?.adversary !== null || !isHonest(machine)) return;
    const { membership, affiliation, config } = machine.node;
    const own = membership?.table.certificateAt(0) ?? null;
    const isFull = (affiliation?.candidacies.length ?? 0) >= config.parameters.maxTickets;
    const isSound =
      applicant.cluster === machine.cluster && (certificate === null || holdsAt(world, machine, certificate));
    if ((affiliation?.leaving ?? null) !== null)
      this.owed.add(world, machine, REFUSED, from, 'leaves, and is to let in');
    else if (own !== null && holdsAt(world, machine, own) && isSound && !isFull)
      this.welcomeEvent = world.events;
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    this.owed.onSent(world, envelope);
    if (machine === undefined || kind === JOINED) return;
    if (kind === REFUSED && this.welcomeEvent === world.events)
      this.violate(
        world,
        `${machine.spec.name} turns ${world.identities.names[to]} away, whose application is sound`,
      );
    if (kind === PENDING && (body as Pending).terms.subject === from)
      this.shown.set(from, (body as Pending).ticket);
    if (machine.adversary !== null) return;
    if (kind === PENDING) {
      const { ticket, sponsor, terms } = body as Pending;
      const known = this.tickets.get(ticket);
      if (known?.sponsor === from && isOpen(world, known) && isSigned(world, known))
        this.violate(world, `${machine.spec.name} waits for signatures that it has been given`);
      if (sponsor !== from || to !== terms.subject || this.tickets.has(ticket)) return;
      const { ticketUs, admissionUs } = machine.node.config.parameters;
      const untilUs = world.nowUs + ticketUs - 2 - (ticketUs * MAX_DRIFT_PPM) / 1_000_000;
      if (terms.untilWallUs !== world.stepper.clockOf(machine).wallUs + admissionUs)
        this.violate(
          world,
          `${machine.spec.name} has an admission signed for another time than its cluster grants`,
        );
      const term = this.termOf(world, machine);
      this.tickets.set(ticket, {
        sponsor,
        life: machine.lives,
        subject: to,
        untilUs,
        term,
        signers: new Set(),
      });
      return;
    }
    const { approved } = this;
    if (approved?.event !== world.events || approved.by !== to) return;
    const ticket = this.tickets.get(approved.ticket);
    const { membership, affiliation } = machine.node;
    const isThere = membership !== null && (affiliation?.leaving ?? null) === null;
    if (ticket?.sponsor !== from || ticket.life !== machine.lives || !isThere) return;
    this.checked++;
    const isPresent = this.termOf(world, machine) === ticket.term;
    // Who has been removed may not know it yet.
    const term = world.settlements.termAt(machine, WALL_EPOCH_US + world.nowUs);
    const isOperator = term === null || term.operators.includes(world.identities.idOf(to));
    if (isPresent && isOperator && world.nowUs < ticket.untilUs)
      this.violate(
        world,
        `${machine.spec.name} does not know the ticket any more that it has given to ${world.machines[ticket.subject].spec.name}`,
      );
  }

  override onTick(world: World): void {
    const unsaid = this.owed.takeUnsaid(world);
    if (unsaid !== null) this.violate(world, unsaid);
    for (const { node, peer, spec, adversary } of world.machines) {
      const ticket = node.affiliation?.joining?.pending?.ticket;
      if (ticket === undefined || adversary !== null) continue;
      this.checked++;
      if (this.shown.get(peer) !== ticket)
        this.violate(world, `${spec.name} waits with a ticket of which its operators have not heard`);
    }
    const { clusters } = world.scenario;
    if (clusters.every(({ operators }) => operators?.termUs === undefined)) return;
    clusters.forEach((_, i) => {
      if (world.network.link(i, i).harms.length > 0) this.linkHarmUs[i] = world.nowUs;
    });
    for (const { index, node, isUp, pauses, isHarmed, adversary } of world.machines) {
      if (!isUp || pauses > 0 || isHarmed || adversary !== null || node.membership === null)
        this.harmedUs[index] = world.nowUs;
      const certificates = [node.affiliation?.certificate, node.config.certificate];
      const untilWallUs = Math.max(...certificates.map((one) => one?.untilWallUs ?? 0));
      if (this.terms[index]?.untilWallUs !== untilWallUs)
        this.terms[index] = { untilWallUs, sinceUs: world.nowUs };
    }
  }

  override onNoted(world: World, { from, body }: Envelope): void {
    const { chosen } = body as Noted;
    const [by, about] = [world.machines[from], world.machines[chosen]];
    const term = this.terms[chosen];
    if (chosen === from || about === undefined || term === undefined) return;
    const isHarmed = [by, about].some((one) => this.wasHarmed(world, one));
    if (isHarmed || world.nowUs - term.sinceUs < NEWS_US) return;
    // Operators have decided so; clocks may be ahead.
    if ([0, SKEW_US].some((us) => world.settlements.isRemoved(about, world.nowUs + us))) return;
    this.checked++;
    const wallUs = world.stepper.clockOf(by).wallUs;
    const hasNews = world.nowUs - term.sinceUs >= NEWS_US + by.node.config.parameters.syncUs;
    if (wallUs < term.untilWallUs && (hasNews || !isKnownToMost(world, by, about, term.untilWallUs)))
      this.violate(
        world,
        `${by.spec.name} takes ${about.spec.name} for no member any more, whose admission was renewed`,
      );
  }

  private termOf({ settlements, nowUs }: World, machine: Machine): string {
    return JSON.stringify(settlements.termAt(machine, WALL_EPOCH_US + nowUs));
  }

  private wasHarmed({ nowUs }: World, { index, cluster }: Machine): boolean {
    const lastUs = Math.max(this.harmedUs[index] ?? -Infinity, this.linkHarmUs[cluster] ?? -Infinity);
    return nowUs - lastUs < AFTERMATH_US;
  }
}

/** News may miss one by chance, until members compare what they know. */
function isKnownToMost(
  { machines, identities }: World,
  by: Machine,
  about: Machine,
  untilWallUs: number,
): boolean {
  const others = machines.filter(
    (one) => one.cluster === by.cluster && one !== by && one !== about && one.node.membership !== null,
  );
  const knowing = others.filter(({ node }) => {
    const { table } = node.membership!;
    const row = table.find(node.pure.peerOf(identities.idOf(about.peer)));
    return row >= 0 && table.untilWallUsAt(row) >= untilWallUs;
  });
  return 2 * knowing.length > others.length;
}

/** Whether its sponsor is to know a ticket still. */
function isOpen({ machines, nowUs }: World, { sponsor, life, untilUs }: Ticket): boolean {
  return machines[sponsor].lives === life && isHonest(machines[sponsor]) && nowUs < untilUs;
}

function isSigned({ machines, scenario }: World, { sponsor, signers }: Ticket): boolean {
  return signers.size >= (scenario.clusters[machines[sponsor].cluster].operators?.threshold ?? 1);
}
