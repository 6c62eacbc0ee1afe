import type { Join } from '../../core/membership/affiliation-bodies.ts';
import { type BodyFor, type Kind } from '../../core/kernel/payload.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import type { FindMembers } from '../../core/membership/member-messages.ts';
import { ALIVE, type Member } from '../../core/membership/member.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { FIND_MEMBERS, GOSSIP, JOIN } from '../../core/schema/kinds.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import type { AdmissionTerms, Certificate } from '../../core/schema/admission-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';
import { membersCarriedBy } from './carried-members.ts';

const FAR_FUTURE_US = 2 ** 51;
/** Maximum number of overheard certificates kept for reuse. */
const MAX_HELD = 32;
const FORGERIES = 5;

/**
 * A node that forges admission certificates. Every second it announces a stranger as admitted, and extends its own and
 * a neighbour's admission. It also applies to join with a forged certificate. It has only its own key, so it reuses or
 * edits overheard certificates, or founds another cluster of the same name.
 */
export class CertificateForger implements MaliciousBehaviour {
  readonly tickUs = SECOND_US;
  private readonly held: Certificate[] = [];
  private own: Member | null = null;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    this.listen(envelope, scene.self);
    if (envelope.kind !== JOIN) return true;
    const join = envelope.body;
    if (join.application === null) return true;
    envelope.body = { ...join, certificate: this.forge(scene, scene.self, scene.second) } satisfies Join;
    scene.touch();
    return true;
  }

  onIncoming(envelope: Envelope, scene: AdversaryContext): boolean {
    this.listen(envelope, scene.self);
    return true;
  }

  onTick(scene: AdversaryContext): void {
    const { neighbours, strangers, self, second } = scene;
    if (neighbours.length === 0) return;
    const others = strangers.length === 0 ? neighbours : strangers;
    const stranger = others[scene.draw(second, 1) % others.length];
    const neighbour = neighbours[scene.draw(second, 2) % neighbours.length];
    const items = [stranger, neighbour].map((peer) => this.introduce(scene, peer));
    for (const to of neighbours) {
      if (!scene.isInShare(scene.keyOf(to), second)) continue;
      this.say(scene, GOSSIP, to, { items });
      const own = {
        ...(this.own ?? this.introduce(scene, self)),
        certificate: this.forge(scene, self, second),
      };
      const asking: FindMembers = { cluster: scene.genesis.cluster, own, liveHigh: 0, liveLow: 0 };
      this.say(scene, FIND_MEMBERS, to, asking);
    }
  }

  /** Builds the gossip record that would announce `peer` as a new member. */
  private introduce(scene: AdversaryContext, peer: Peer): Member {
    const certificate = this.forge(scene, peer, scene.second);
    return { peer, incarnation: 1, state: ALIVE, types: 1, address: 'elsewhere', from: null, certificate };
  }

  private forge(scene: AdversaryContext, subject: Peer, second: number): Certificate {
    const way = scene.draw(second, 3) % FORGERIES;
    const model = this.held[scene.draw(second, 4) % Math.max(1, this.held.length)];
    const { self: operator, pure } = scene;
    if (way === 0) {
      // A valid certificate, but of the forger's own cluster, which has the same name.
      const genesis = { ...scene.genesis, operators: [operator], threshold: 1 };
      return this.sign(scene, genesisHash(pure, genesis), subject, genesis.operators);
    }
    if (way === 1 || model === undefined)
      return this.sign(scene, genesisHash(pure, scene.genesis), subject, scene.genesis.operators);
    if (way === 2) return model;
    if (way === 3) return { ...model, subject };
    const own = this.held.find((one) => one.subject === subject);
    return { ...(own ?? model), untilWallUs: FAR_FUTURE_US };
  }

  /** Lists `operators` as the signers, but makes every signature with the forger's own key. */
  private sign(
    scene: AdversaryContext,
    genesis: string,
    subject: Peer,
    operators: readonly Peer[],
  ): Certificate {
    const terms: AdmissionTerms = { genesis, subject, fromWallUs: 0, untilWallUs: FAR_FUTURE_US };
    const signature = scene.sign(admissionHash(scene.pure, terms));
    return { ...terms, signatures: operators.map((operator) => ({ operator, signature })) };
  }

  private say<K extends Kind>(scene: AdversaryContext, kind: K, to: Peer, body: BodyFor<K>): void {
    const { self, second } = scene;
    scene.send({ kind, from: self, to, origin: self, originBoot: 1, n: second, attempt: 0, body });
    scene.touch();
  }

  private listen(envelope: Envelope, self: Peer): void {
    for (const carried of membersCarriedBy(envelope)) {
      if (carried.peer === self && carried.state === ALIVE) this.own = carried;
      const { certificate } = carried;
      const isHeld = certificate === null || this.held.some(({ subject }) => subject === certificate.subject);
      if (!isHeld && this.held.length < MAX_HELD) this.held.push(certificate);
    }
  }
}
