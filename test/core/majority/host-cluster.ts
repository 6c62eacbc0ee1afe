import { DOCUMENTS } from '../../../core/documents/documents.ts';
import { KEY_SUBMIT, type KeySubmitted } from '../../../core/economy/api-keys/api-keys.ts';
import { idOfGrant, revocationHash, type Grant } from '../../../core/economy/api-keys/documents.ts';
import { keyStatusOf } from '../../../core/economy/api-keys/key-status.ts';
import { hasLeft } from '../../../core/membership/affiliation.ts';
import { hasLease } from '../../../core/pods/metadata/lease.ts';
import { outlivesBackup, type DiskRecord } from '../../../core/schema/disk-records.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { signWithdrawal } from '../../../sim/people/consent/signed-consent.ts';
import { PodOwner, signConsent, signPolicy } from '../../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../../support/rig.ts';
import { resubmit, stateOf } from '../rollback/restores.ts';

export const NAMES = ['a', 'b', 'c', 'd', 'e'];
const OPERATOR = 'operator 1 of town';

/** Up to five nodes that are gateways and pod hosts. Ann has shared a pod with Ben, and there is one API key. */
export class HostCluster extends Rig {
  /** The names by rank. The first one breaks ties. */
  readonly ranked = NAMES.toSorted((x, y) => this.cast.rank(this.peer(x)) - this.cast.rank(this.peer(y)));
  readonly ann = new PodOwner(this);
  readonly ben = new PodOwner(this, 'ben');
  readonly admitted: string[] = [];
  readonly departed: string[] = [];
  /** The nodes on one side of a network partition. */
  cutOff: readonly string[] = [];
  key!: Grant;
  private readonly backups = new Map<string, [string, DiskRecord][]>();
  private n = 0;

  constructor() {
    super(
      NAMES.map((name) => ({
        name,
        cluster: 'town',
        region: 'eu/fr',
        types: ['gateway', 'index', 'pod-host'],
        seeds: [],
      })),
    );
    const isCutOff = (peer: number) => this.cutOff.some((name) => this.peer(name) === peer);
    this.drops = ({ from, to }) =>
      this.stations.has(from) && this.stations.has(to) && isCutOff(from) !== isCutOff(to);
  }

  get running() {
    return this.admitted.filter((name) => this.station(name).isUp);
  }

  found(...names: string[]): this {
    return this.foundWith(names, []);
  }

  /** The `late` founders stop before the first key is created. */
  foundWith(names: string[], late: string[]): this {
    this.add(...names);
    this.wait(10);
    this.ann.gateway = names[0];
    this.ann.write(signPolicy(this.cast, this.ann.peer, 1, 1), 'diary');
    this.stop(...late);
    if (!this.createKey(names[0])) throw new Error('the key was not confirmed');
    this.wait(6);
    for (const name of names) this.backUp(name);
    return this;
  }

  /** Admits and starts nodes. */
  add(...names: string[]): void {
    this.admitted.push(...names);
    for (const name of this.running) this.supplyBoard(name);
    this.restart(...names);
  }

  restart(...names: string[]): void {
    for (const name of names) {
      this.boot(name);
      this.pump();
      this.supplyBoard(name);
    }
  }

  restartAs(name: string, types: string[]): void {
    const node = this.node(name);
    const config = { ...node.given, manifest: { ...node.given.manifest, types } };
    Object.assign(node, { given: config, config });
    this.restart(name);
  }

  stop(...names: string[]): void {
    for (const name of names) this.crash(name);
  }

  backUp(name: string): void {
    this.backups.set(
      name,
      [...this.station(name).disk].filter(([, record]) => outlivesBackup(record)),
    );
  }

  restore(name: string, records = this.backups.get(name) ?? []): void {
    const { disk } = this.station(name);
    this.crash(name);
    this.wait(1);
    disk.clear();
    for (const [key, record] of records) disk.set(key, record);
    this.restart(name);
  }

  wipe(name: string): void {
    this.restore(name, []);
  }

  /** Orders nodes to leave, and returns true if all have left after 20 seconds. */
  leave(...names: string[]): boolean {
    for (const name of names) this.tell(name, kinds.LEAVE, { isHeld: null });
    this.wait(20);
    const left = names.filter((name) => hasLeft(this.node(name)));
    for (const name of left) this.remove(name);
    return left.length === names.length;
  }

  /** Takes a node off the board without a handover. */
  remove(name: string): void {
    this.crash(name);
    this.admitted.splice(this.admitted.indexOf(name), 1);
    this.departed.push(name);
    for (const other of this.running) this.supplyBoard(other);
  }

  /** Gives the order, and lets the operator open the cluster again. */
  reset(at: string, isPreview = false, from = OPERATOR) {
    const reply = this.tell(at, kinds.RESET_MAJORITY, { isPreview }, from)!;
    if (stateOf(this, at) === 'closed') resubmit(this, at, OPERATOR);
    return reply;
  }

  /** These four return true if the change was confirmed. */
  setPolicy(at: string, version: number): boolean {
    this.ann.gateway = at;
    return (
      this.ann.rule(signPolicy(this.cast, this.ann.peer, 1, version), 11 * SECOND_US)?.kind ===
      kinds.POD_RULED
    );
  }

  unshare(at: string): boolean {
    const { ann } = this;
    ann.gateway = at;
    const all = signWithdrawal(this.cast, ann.peer, ann.podId(), '', this.nowUs + this.wallOffsetUs);
    return ann.consent({ all }, ann.peer, {}, 11 * SECOND_US)?.kind === kinds.POD_CONSENTED;
  }

  createKey(at: string): boolean {
    this.key = this.signKey();
    return this.submitKey(at, null);
  }

  revokeKey(at: string): boolean {
    const hash = revocationHash(this.cast, idOfGrant(this.cast, this.key));
    return this.submitKey(at, this.cast.sign(this.peer(OPERATOR), hash));
  }

  reads(reader: PodOwner, at: string): boolean {
    const { ann, ben } = this;
    reader.gateway = at;
    const permission = reader === ann ? null : signConsent(this.cast, ann.peer, 1, ben.peer);
    return (
      reader.say(kinds.POD_READ, reader.reading(ann.peer, permission), 4 * SECOND_US)?.kind ===
      kinds.POD_FOUND
    );
  }

  isLeased(name: string): boolean {
    return hasLease(this.node(name), this.node(name).pods!, this.nowOf(this.station(name)));
  }

  acceptsKey(name: string): boolean {
    return (
      keyStatusOf(this.node(name), this.nowOf(this.station(name)), idOfGrant(this.cast, this.key)) ===
      'active'
    );
  }

  wait(seconds: number): void {
    this.advance(seconds * SECOND_US);
  }

  private signKey(): Grant {
    const issuedWallUs = this.nowUs + this.wallOffsetUs;
    const terms = {
      genesis: genesisHash(this.cast, this.node('a').config.genesis),
      owner: this.peer(OPERATOR),
      secretHash: '',
      label: 'script',
      regions: ['eu'],
      minTrust: 1,
      quotaTokens: null,
      requestsPerMinute: 60,
      issuedWallUs,
      untilWallUs: issuedWallUs + 86_400 * SECOND_US,
    };
    return { ...terms, signature: this.cast.sign(terms.owner, idOfGrant(this.cast, terms)) };
  }

  private submitKey(at: string, revocation: string | null): boolean {
    return [1, 2, 3].some(() => {
      const reply = this.tell(at, KEY_SUBMIT, { grant: this.key, revocation })?.body as
        | KeySubmitted
        | undefined;
      return reply?.fault === '' && reply.stored >= reply.needed;
    });
  }

  private supplyBoard(name: string): void {
    const { attestations, record, models } = this.node(name).given;
    const hosts = this.admitted.map((one) => this.peer(one));
    const seeds = this.admitted
      .filter((one) => one !== name)
      .map((one) => ({ peer: this.peer(one), address: one }));
    this.tell(name, DOCUMENTS, {
      admitted: [],
      certificate: null,
      partners: [],
      overrides: { attestations, record, seeds, models, peerings: [] },
      keyHosts: hosts,
      podHosts: hosts,
      departed: this.departed.map((one) => this.peer(one)),
    });
  }

  private tell(at: string, kind: number, body: unknown, from = OPERATOR) {
    this.deliver(envelopeOf(kind, this.peer(from), this.peer(at), body, { n: ++this.n }));
    this.pump();
    return this.mail.findLast(({ to, n }) => to === this.peer(from) && n === this.n);
  }
}
