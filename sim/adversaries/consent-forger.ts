import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { POD_READ } from '../../core/schema/kinds.ts';
import {
  DELEGATED,
  EXECUTE,
  FIRST_LOCK,
  READING_USE,
  SECOND_LOCK,
  type Pattern,
  type PatternTerms,
  type Permission,
  type Proposal,
  type ConsentReply,
} from '../../core/schema/consent-documents.ts';
import {
  lockedPatternHash,
  patternHash,
  proposedHash,
  lockDecisionHash,
} from '../../core/consent/consent-hashes.ts';
import type { PodRead } from '../../core/schema/pod-records.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

const MAX_CAPTURED = 16;
/** First request number of the forger. It is far above the numbers that the node itself uses. */
const FIRST_N = 2 ** 40;
const FAR_WALL_US = 2 ** 50;

interface Captured {
  readonly host: Peer;
  readonly read: PodRead & { readonly permission: Permission };
}

/**
 * A node that misuses the consents that it received for legitimate work. It replays them after expiry or withdrawal,
 * applies them to another pod or purpose, and forges the signatures of owners and delegates.
 */
export class ConsentForger implements MaliciousBehaviour {
  readonly tickUs = 1_000_000;
  private captured: readonly Captured[] = [];

  onOutgoing({ kind, from, to, body }: Envelope): boolean {
    if (kind !== POD_READ || to === from || body.permission === null) return true;
    const one = { host: to, read: { ...body, permission: body.permission } };
    this.captured = [...this.captured, one].slice(-MAX_CAPTURED);
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(scene: AdversaryContext): void {
    if (this.captured.length === 0 || !scene.isInShare(scene.second, 1)) return;
    const draw = (what: number): number => scene.draw(scene.second, what);
    const { host, read } = this.captured[draw(2) % this.captured.length];
    const other = this.captured[draw(3) % this.captured.length].read;
    const forgeries: (() => PodRead)[] = [
      // A plain replay. It leaves a receipt for the owner while the consent is valid, and must be refused afterwards.
      () => read,
      // One pod's permission, used for another pod.
      () => ({ ...read, owner: other.owner, number: other.number + (draw(4) % 2) }),
      // A direct read for the forger's own use.
      () => ({ ...read, use: READING_USE, plan: '', permission: this.claim(scene, read) }),
      // Both consent steps, signed by the forger instead of the owner.
      () => ({ ...read, permission: this.forgeWords(scene, read) }),
      // A delegation that the owner never granted.
      () => ({ ...read, permission: this.delegate(scene, read) }),
    ];
    const body = forgeries[draw(5) % forgeries.length]();
    scene.touch();
    const id = { origin: scene.self, originBoot: 0, n: FIRST_N + scene.second, attempt: 1 };
    const notAfterWallUs = read.notAfterWallUs + FAR_WALL_US;
    const sent = { ...body, region: scene.ownRegion, notAfterWallUs };
    scene.send({ kind: POD_READ, from: scene.self, to: host, ...id, body: sent });
  }

  /** Combines the forger's own proposal with the owner's signed answers to the original proposal. */
  private claim(scene: AdversaryContext, { permission }: Captured['read']): Permission {
    const terms = { ...permission.proposal.terms, proposer: scene.self, use: READING_USE, plan: '' };
    const proposal: Proposal = { terms, signature: scene.sign(proposedHash(scene.pure, terms)) };
    return { ...permission, proposal: proposal as Permission['proposal'] };
  }

  private forgeWords(scene: AdversaryContext, read: Captured['read']): Permission {
    const { permission } = read;
    const terms = { ...permission.proposal.terms, proposer: scene.self, number: scene.second };
    const proposal: Proposal = { terms, signature: scene.sign(proposedHash(scene.pure, terms)) };
    const word = (lock: 1 | 2): ConsentReply => this.wordOf(scene, lock, proposal, read.owner, 0);
    return {
      proposal,
      pattern: null,
      understood: word(FIRST_LOCK),
      decided: word(SECOND_LOCK),
    } as Permission;
  }

  /** Forges a consent pattern that names the forger as delegate, and an approval based on that pattern. */
  private delegate(scene: AdversaryContext, { owner, permission }: Captured['read']): Permission {
    const { purpose, pods, use, proposer, untilWallUs } = permission.proposal.terms;
    const terms: PatternTerms = {
      owner,
      number: scene.second,
      authorisation: DELEGATED,
      proposer,
      delegate: scene.self,
      use,
      purpose,
      pods,
      untilWallUs,
      uses: 0,
      wallUs: untilWallUs,
    };
    const hash = patternHash(scene.pure, terms);
    const sign = (lock: 1 | 2): string => scene.sign(lockedPatternHash(scene.pure, lock, hash));
    const pattern: Pattern = { terms, understood: sign(FIRST_LOCK), authorised: sign(SECOND_LOCK) };
    const decided = this.wordOf(scene, SECOND_LOCK, permission.proposal, scene.self, DELEGATED);
    return { ...permission, pattern, decided } as Permission;
  }

  private wordOf(
    scene: AdversaryContext,
    lock: 1 | 2,
    proposal: Proposal,
    by: Peer,
    authorisation: number,
  ): ConsentReply {
    const { untilWallUs, pods } = proposal.terms;
    const terms = {
      by,
      version: 9,
      decision: EXECUTE,
      authorisation,
      detail: '',
      untilWallUs,
      wallUs: untilWallUs,
    };
    const hash = lockDecisionHash(scene.pure, lock, pods[0], proposedHash(scene.pure, proposal.terms), terms);
    return { ...terms, signature: scene.sign(hash) };
  }
}
