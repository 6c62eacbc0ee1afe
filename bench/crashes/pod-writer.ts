/**
 * Writes to one pod, and checks that no acknowledged write is lost. The pod holds a set of numbers. Each write adds a
 * number to the set that was just read, never to a remembered set, so a later write cannot hide a loss.
 */
import type { PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Identity } from '../../live/base/identity.ts';
import { GatewayRefused, PodOwner, type PodContents } from '../../live/client/pod-owner.ts';

const REGION = 'eu/fr';

export class PodWriter {
  readonly acknowledged: number[] = [];
  private readonly owner: PodOwner;
  private readonly policy: PodPolicy;
  private next = 0;

  constructor(user: Identity, gateways: readonly string[], number: number, encryptionRequired: boolean) {
    this.owner = new PodOwner(user, gateways, { patienceMs: 5_000 });
    this.policy = this.owner.signPolicy(number, 1, REGION, {
      allowedRegions: [REGION],
      requiredRegion: null,
      crossBorderAllowed: false,
      encryptionRequired,
      retention: { maxDays: null, legalHold: false },
    });
  }

  async create(): Promise<void> {
    await this.owner.setPolicy(this.policy);
    await this.owner.write(this.policy, Buffer.from('[]'));
  }

  /** Tries one write. A refusal or a timeout guarantees nothing, so it is ignored. */
  async write(): Promise<void> {
    const number = this.next++;
    try {
      const contents = await this.owner.read(this.policy.terms.number);
      const bytes = Buffer.from(JSON.stringify([...numbersIn(contents), number]));
      await this.owner.write(this.policy, bytes, contents.vector);
      this.acknowledged.push(number);
    } catch (error) {
      if (!(error instanceof GatewayRefused)) throw error;
    }
  }

  /** Counts the acknowledged writes that a read does not return. If the pod is unreadable, that is all of them. */
  async countLost(): Promise<number> {
    try {
      const stored = numbersIn(await this.owner.read(this.policy.terms.number));
      return this.acknowledged.filter((number) => !stored.has(number)).length;
    } catch (error) {
      if (!(error instanceof GatewayRefused)) throw error;
      console.error(`pod ${this.policy.terms.number} is unreadable: ${error.message}`);
      return this.acknowledged.length;
    }
  }
}

function numbersIn({ versions }: PodContents): Set<number> {
  return new Set(versions.flatMap(({ bytes }) => JSON.parse(Buffer.from(bytes).toString()) as number[]));
}
