import { DOCUMENTS } from '../../../../core/documents/documents.ts';
import {
  KEY_RESERVE,
  KEY_SPEND,
  KEY_SUBMIT,
  type KeySubmitted,
} from '../../../../core/economy/api-keys/api-keys.ts';
import { idOfGrant, revocationHash, type Grant } from '../../../../core/economy/api-keys/documents.ts';
import { keyStatusOf } from '../../../../core/economy/api-keys/key-status.ts';
import { KEYS_REFRESH } from '../../../../core/economy/api-keys/replication.ts';
import { judgeReservation } from '../../../../core/economy/api-keys/reservations.ts';
import { outlivesBackup } from '../../../../core/schema/disk-records.ts';
import { genesisHash } from '../../../../core/trust/genesis.ts';
import { envelopeOf, Rig, SECOND_US } from '../../../support/rig.ts';

export const DAY_US = 24 * 3_600 * SECOND_US;
export const OWNER = 'operator 1 of france';

/** A rig of gateways, with the actions of a key's owner. */
export class KeyCluster extends Rig {
  readonly names: readonly string[];
  /** The nodes on one side of a network partition. */
  cutOff: readonly string[] = [];
  private n = 0;

  constructor(names = ['a', 'b', 'c'], parameters = {}) {
    super(
      names.map((name) => ({
        name,
        cluster: 'france',
        region: 'eu/fr',
        types: ['gateway', 'index'],
        parameters,
      })),
    );
    this.names = names;
    const isCutOff = (peer: number) => this.cutOff.some((name) => this.peer(name) === peer);
    this.drops = ({ from, to }) =>
      this.stations.has(from) && this.stations.has(to) && isCutOff(from) !== isCutOff(to);
    this.start();
  }

  grant(changes: Partial<Grant> = {}, signer = OWNER): Grant {
    const issuedWallUs = this.nowUs + this.wallOffsetUs;
    const terms = {
      genesis: genesisHash(this.cast, this.node('a').config.genesis),
      owner: this.peer(OWNER),
      secretHash: '',
      label: `key ${this.n++}`,
      regions: ['eu'],
      minTrust: 1,
      quotaTokens: null,
      requestsPerMinute: 60,
      issuedWallUs,
      untilWallUs: issuedWallUs + DAY_US,
      ...changes,
    };
    return { ...terms, signature: this.cast.sign(this.peer(signer), idOfGrant(this.cast, terms)) };
  }

  /** Submits a document three times, as the HTTP route does, and returns the last reply. */
  submit(at: string, grant: Grant, revocation: string | null = null) {
    for (let i = 0; i < 3; i++) this.tell(at, KEY_SUBMIT, { grant, revocation });
    const reply = this.mail.findLast(({ n }) => n === this.n)?.body as Partial<KeySubmitted> | undefined;
    return { ...reply, isConfirmed: reply?.fault === '' && reply.stored! >= reply.needed! };
  }

  create(at: string, changes: Partial<Grant> = {}): Grant {
    const grant = this.grant(changes);
    if (!this.submit(at, grant).isConfirmed) throw new Error('the key was not confirmed');
    return grant;
  }

  revoke(at: string, grant: Grant, signer = OWNER) {
    const hash = revocationHash(this.cast, idOfGrant(this.cast, grant));
    return this.submit(at, grant, this.cast.sign(this.peer(signer), hash));
  }

  spend(at: string, grant: Grant, tokens: number, from = OWNER): void {
    this.tell(at, KEY_SPEND, { id: idOfGrant(this.cast, grant), tokens }, from);
  }

  /** Starts reservation `n`, or ends it if `tokens` is 0. */
  reserve(at: string, grant: Grant, n: number, tokens: number, from = OWNER): void {
    this.tell(at, KEY_RESERVE, { id: idOfGrant(this.cast, grant), n, tokens }, from);
  }

  verdictAt(name: string, n: number) {
    return judgeReservation(this.node(name), this.nowOf(this.station(name)), n);
  }

  refresh(at: string): void {
    this.tell(at, KEYS_REFRESH, {}, at);
  }

  statusAt(name: string, grant: Grant) {
    return keyStatusOf(this.node(name), this.nowOf(this.station(name)), idOfGrant(this.cast, grant));
  }

  statuses(grant: Grant) {
    return this.names.map((name) => this.statusAt(name, grant));
  }

  /** Gives a node the documents of a board that admits `hosts`, and on which `departed` have left. */
  supplyBoard(name: string, hosts = this.names, departed: readonly string[] = []): void {
    const { attestations, record, seeds, models } = this.node(name).given;
    this.tell(name, DOCUMENTS, {
      admitted: [],
      certificate: null,
      partners: [],
      overrides: { attestations, record, seeds, models, peerings: [] },
      keyHosts: hosts.map((one) => this.peer(one)),
      departed: departed.map((one) => this.peer(one)),
    });
  }

  restart(name: string): void {
    this.crash(name);
    this.boot(name);
    this.pump();
  }

  /** Returns a function that restores the node's present disk and restarts it. */
  backUp(name: string): () => void {
    const { disk } = this.station(name);
    const records = [...disk].filter(([, record]) => outlivesBackup(record));
    return () => {
      disk.clear();
      for (const [key, record] of records) disk.set(key, record);
      this.restart(name);
    };
  }

  wait(seconds: number): void {
    this.advance(seconds * SECOND_US);
  }

  private tell(at: string, kind: number, body: unknown, from = OWNER): void {
    this.deliver(envelopeOf(kind, this.peer(from), this.peer(at), body, { n: ++this.n }));
    this.pump();
  }
}
