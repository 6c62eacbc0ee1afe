/**
 * Renews the running nodes' admission certificates before they expire, using the operator keys in the federation's
 * folder. Certificates that operators signed by hand must be renewed by hand.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Join } from '../../core/membership/affiliation-bodies.ts';
import { JOIN, JOINED } from '../../core/schema/kinds.ts';
import { certify } from '../../sim/base/configure.ts';
import { Caller, readFrom } from '../client/caller.ts';
import { DecisionLog } from '../client/decision-log.ts';
import { readNodeConfig, type LiveConfig } from '../node/config.ts';
import { LiveIds, readIdentity, signHash, type Identity } from '../base/identity.ts';
import { ADMISSION_MS } from './layout.ts';

/** Interval between expiry checks. */
const CHECK_MS = 24 * 3_600_000;

export interface Renewable {
  readonly config: LiveConfig;
  readonly id: string;
  readonly cluster: string;
  readonly url: string;
  /** Only current members are renewed, so that a node that has left does not rejoin. */
  readonly isMember: boolean;
}

export class Renewals {
  private readonly folder: string;
  private readonly log: Logger;
  private readonly timer: NodeJS.Timeout;
  /** Expiry times by node id. */
  private readonly untilMs = new Map<string, number>();

  constructor(folder: string, log: Logger, nodes: () => readonly Renewable[]) {
    this.folder = folder;
    this.log = log;
    this.timer = setInterval(() => void this.renew(nodes()), CHECK_MS);
    this.timer.unref();
  }

  /** Renews the certificates that expire within `withinMs`. Failures are retried at the next check. */
  async renew(nodes: readonly Renewable[], withinMs = ADMISSION_MS / 2): Promise<void> {
    for (const node of nodes) {
      if (!node.isMember || this.leftMs(node) > withinMs) continue;
      const { name } = node.config;
      try {
        this.untilMs.set(node.id, await this.renewOne(node));
        this.log.info({ node: name }, 'admission renewed');
      } catch (error) {
        this.log.error({ node: name, reason: (error as Error).message }, 'cannot renew the admission');
      }
    }
  }

  close(): void {
    clearInterval(this.timer);
  }

  private leftMs({ id, config }: Renewable): number {
    let untilMs = this.untilMs.get(id);
    if (untilMs === undefined) {
      const { certificate } = readNodeConfig(config.node, new LiveIds(config.roster));
      untilMs = certificate === null ? Infinity : certificate.untilWallUs / 1_000;
      this.untilMs.set(id, untilMs);
    }
    return untilMs - Date.now();
  }

  private async renewOne({ id, cluster, url }: Renewable): Promise<number> {
    const folder = join(this.folder, 'operators', cluster);
    const keys = readdirSync(folder).map((name) => readIdentity(join(folder, name)));
    const caller = await Caller.open(url, readIdentity(join(folder, '1')));
    try {
      const { ids } = caller;
      const told = await readFrom(url, '/v1/decisions');
      // Decisions may have changed the operators since the genesis.
      const genesis = new DecisionLog(told, ids, url).authority;
      const keyOf = (operator: Peer): Identity | undefined =>
        keys.find((key) => key.id === ids.idOf(operator));
      const signers = genesis.operators.filter((operator) => keyOf(operator) !== undefined);
      if (signers.length < genesis.threshold)
        throw new Error(
          `renewal needs the keys of ${genesis.threshold} operators, but the folder has ${signers.length}`,
        );
      const fromMs = Date.now();
      const untilMs = fromMs + ADMISSION_MS;
      const sign = (signer: Peer, hash: string): string => signHash(keyOf(signer)!, hash);
      const terms = { subject: ids.peerOf(id), fromWallUs: fromMs * 1_000, untilWallUs: untilMs * 1_000 };
      const certificate = certify(ids, genesis, terms, sign, signers.slice(0, genesis.threshold));
      const order: Join = { application: null, certificate, seeds: [] };
      await caller.ask(JOIN, order, JOINED);
      return untilMs;
    } finally {
      caller.close();
    }
  }
}
