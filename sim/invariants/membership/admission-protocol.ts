import type { Peer } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Join } from '../../../core/membership/affiliation-bodies.ts';
import { MAX_DRIFT_PPM, WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { hadInnerLinkFault } from '../fault-model/history.ts';
import { onceSettled, REPAIR_US, NEWS_US } from '../fault-model/limits.ts';
import { quietForUs } from '../fault-model/settled.ts';
import { isAdmissionValidAt, isHonest } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PendingReplies } from '../support/pending-replies.ts';
import { SKEW_US } from '../support/constants.ts';
import { timerUs } from '../fault-model/clock-jumps.ts';

/** A ticket that a sponsor issued to an applicant during one boot. */
interface Ticket {
  readonly sponsor: number;
  readonly startCount: number;
  readonly subject: number;
  readonly untilUs: number;
  /** The set of operators when the ticket was issued. If the set changes, a new ticket is needed. */
  readonly term: string;
  /** The signers so far. Tracked only in clusters with fixed operators. */
  readonly signers: Set<number>;
}

/** Checks applications, admission tickets and renewals (R5.1-2). */
export class AdmissionProtocolCheck extends InternalCheck {
  readonly name = 'admission-protocol';
  readonly holds = onceSettled();
  readonly promise =
    'applicants show their tickets to operators, a sponsor keeps tickets for the signing period and admits an applicant once enough have signed, and renewals reach members in time';
  readonly watches = {
    handled: [kinds.JOIN, kinds.APPROVE, kinds.LEAVE],
    sent: [kinds.PENDING, kinds.JOINED, kinds.REFUSED],
    notes: [kinds.NOTE_EXPIRED],
    ticks: true,
  } as const;
  private readonly tickets = new Map<string, Ticket>();
  /** The last ticket that each applicant showed to its operator. */
  private readonly shown = new Map<Peer, string>();
  /** The address in the last application, by sponsor and applicant. */
  private readonly addresses = new Map<string, string>();
  private approved: { readonly event: number; readonly by: Peer; readonly ticket: string } | null = null;
  /** For each node: when its own admission ends, and since when it has known that. */
  private readonly terms: { readonly untilWallUs: number; readonly sinceUs: number }[] = [];
  /** When each node was last outside its cluster. */
  private readonly outsideUs: number[] = [];

  private readonly owed = new PendingReplies();
  /** The event in which a member receives an application that it must accept. */
  private validApplicationEvent = -1;

  override onHandled(world: World, { kind, from, to, body }: Handled<AdmissionProtocolCheck>): void {
    if (kind === kinds.APPROVE) {
      this.approved = { event: world.events, by: from, ticket: body.ticket };
      this.countSignature(world, from, to, body.ticket);
      return;
    }
    if (kind === kinds.JOIN) this.hearApplication(world, from, to, body);
    // A changed application gets a new ticket. An order to leave drops all tickets, even if it is reversed at once.
    const isAnew = kind === kinds.JOIN && this.noteApplication(from, to, body);
    for (const [ticket, { sponsor, subject }] of this.tickets)
      if (sponsor === to && (kind === kinds.LEAVE || (isAnew && subject === from)))
        this.tickets.delete(ticket);
  }

  /** Returns true if an application brings a certificate, or another address than the applicant's last one. */
  private noteApplication(from: Peer, to: Peer, { application, certificate }: Join): boolean {
    if (application === null) return false;
    const before = this.addresses.get(`${to} ${from}`);
    this.addresses.set(`${to} ${from}`, application.address);
    return certificate !== null || before !== application.address;
  }

  private countSignature(world: World, operator: Peer, sponsor: Peer, name: string): void {
    const ticket = this.tickets.get(name);
    const machine = world.machines[sponsor];
    if (ticket?.sponsor !== sponsor || !isOpen(world, ticket)) return;
    if (world.scenario.clusters[machine.cluster].governance !== undefined) return;
    ticket.signers.add(operator);
    // A dishonest applicant can replace its own ticket with a forged application, which checks do not see.
    if (isSigned(world, ticket) && world.machines[ticket.subject].adversary === null)
      this.owed.add(world, machine, kinds.JOINED, ticket.subject, 'has all signatures but does not admit');
  }

  /** A member must accept a valid application, unless it is leaving and so could not collect the signatures. */
  private hearApplication(world: World, from: Peer, to: Peer, { application, certificate }: Join): void {
    const applicant = world.machines[from];
    const machine = world.machines[to];
    if (application === null || applicant?.adversary !== null || !isHonest(machine)) return;
    const { membership, affiliation, config } = machine.node;
    const own = membership?.table.certificateAt(0) ?? null;
    const isFull = (affiliation?.candidacies.length ?? 0) >= config.parameters.maxTickets;
    const isSound =
      applicant.cluster === machine.cluster &&
      (certificate === null
        ? config.hasSuppliedDocuments !== true
        : isAdmissionValidAt(world, machine, certificate));
    if ((affiliation?.leaving ?? null) !== null)
      this.owed.add(world, machine, kinds.REFUSED, from, 'is leaving but does not reject the application of');
    else if (own !== null && isAdmissionValidAt(world, machine, own) && isSound && !isFull)
      this.validApplicationEvent = world.events;
  }

  override onSent(world: World, envelope: Sent<AdmissionProtocolCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    this.owed.onSent(world, envelope);
    if (machine === undefined || kind === kinds.JOINED) return;
    if (kind === kinds.REFUSED && this.validApplicationEvent === world.events)
      this.violate(
        world,
        `${machine.spec.name} rejects the valid application of ${world.identities.names[to]}`,
      );
    if (kind === kinds.PENDING && body.terms.subject === from) this.shown.set(from, body.ticket);
    if (machine.adversary !== null) return;
    if (kind === kinds.PENDING) {
      const { ticket, sponsor, terms } = body;
      const known = this.tickets.get(ticket);
      if (known?.sponsor === from && isOpen(world, known) && isSigned(world, known))
        this.violate(world, `${machine.spec.name} waits for signatures that it already has`);
      if (sponsor !== from || to !== terms.subject || this.tickets.has(ticket)) return;
      const { ticketUs, admissionUs } = machine.node.config.parameters;
      const untilUs = timerUs(world, machine) + ticketUs - 2 - (ticketUs * MAX_DRIFT_PPM) / 1_000_000;
      if (terms.untilWallUs !== world.stepper.clockOf(machine).wallUs + admissionUs)
        this.violate(world, `${machine.spec.name} issues a ticket with the wrong admission period`);
      const term = this.termOf(world, machine);
      this.tickets.set(ticket, {
        sponsor,
        startCount: machine.startCount,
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
    if (ticket?.sponsor !== from || ticket.startCount !== machine.startCount || !isThere) return;
    // A dishonest applicant can replace its own ticket with a forged application, which checks do not see.
    if (world.machines[ticket.subject].adversary !== null) return;
    this.checked++;
    const isPresent = this.termOf(world, machine) === ticket.term;
    // A removed operator may not know of the removal yet.
    const term = world.settlements.termAt(machine, WALL_EPOCH_US + world.nowUs);
    const isOperator = term === null || term.operators.includes(world.identities.idOf(to));
    if (isPresent && isOperator && timerUs(world, machine) < ticket.untilUs)
      this.violate(
        world,
        `${machine.spec.name} has forgotten the ticket that it issued to ${world.machines[ticket.subject].spec.name}`,
      );
  }

  override onTick(world: World): void {
    const unsent = this.owed.takeUnsent(world);
    if (unsent !== null) this.violate(world, unsent);
    for (const { node, peer, spec, adversary } of world.machines) {
      const ticket = node.affiliation?.joining?.pending?.ticket;
      if (ticket === undefined || adversary !== null) continue;
      this.checked++;
      if (this.shown.get(peer) !== ticket)
        this.violate(world, `${spec.name} waits with a ticket that it has not shown to its operators`);
    }
    const { clusters } = world.scenario;
    if (clusters.every(({ operators }) => operators?.termUs === undefined)) return;
    for (const { index, node } of world.machines) {
      if (node.membership === null) this.outsideUs[index] = world.nowUs;
      const certificates = [node.affiliation?.certificate, node.config.certificate];
      const untilWallUs = Math.max(...certificates.map((one) => one?.untilWallUs ?? 0));
      if (this.terms[index]?.untilWallUs !== untilWallUs)
        this.terms[index] = { untilWallUs, sinceUs: world.nowUs };
    }
  }

  override onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const { chosen } = body;
    const by = world.machines[from];
    const about = world.machines[chosen];
    const term = this.terms[chosen];
    if (chosen === from || about === undefined || term === undefined) return;
    const sinceUs = world.nowUs - REPAIR_US;
    const isAffected =
      quietForUs(world, [by, about]) < REPAIR_US ||
      hadInnerLinkFault(world, by.spec.cluster, sinceUs) ||
      [by, about].some(({ index }) => this.outsideUs[index] > sinceUs);
    if (isAffected || world.nowUs - term.sinceUs < NEWS_US) return;
    // Operators voted to remove the node. Allow for fast clocks.
    if ([0, SKEW_US].some((us) => world.settlements.isRemoved(about, world.nowUs + us))) return;

    this.checked++;
    const wallUs = world.stepper.clockOf(by).wallUs;
    const hasNews = world.nowUs - term.sinceUs >= NEWS_US + by.node.config.parameters.syncUs;
    if (wallUs < term.untilWallUs && (hasNews || !isKnownToMost(world, by, about, term.untilWallUs)))
      this.violate(
        world,
        `${by.spec.name} expires the membership of ${about.spec.name}, whose admission was renewed`,
      );
  }

  /** A change of operators takes effect at a sponsor when its own clock reaches the date. */
  private termOf({ settlements, stepper }: World, machine: Machine): string {
    return JSON.stringify(settlements.termAt(machine, stepper.clockOf(machine).wallUs));
  }
}

/** Returns true if most members know of the renewal. Gossip may miss one member until the next anti-entropy round. */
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

/** Returns true if the sponsor must still know the ticket. */
function isOpen(world: World, { sponsor, startCount, untilUs }: Ticket): boolean {
  const machine = world.machines[sponsor];
  return machine.startCount === startCount && isHonest(machine) && timerUs(world, machine) < untilUs;
}

function isSigned({ machines, scenario }: World, { sponsor, signers }: Ticket): boolean {
  return signers.size >= (scenario.clusters[machines[sponsor].cluster].operators?.threshold ?? 1);
}
