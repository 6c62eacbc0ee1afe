import type { Peer } from '../../core/kernel/peers.ts';
import {
  readAhead,
  readAheadFrom,
  prefetchNode,
  prefetchTables,
  type Node,
} from '../../core/node/node-state.ts';
import type { Identities } from '../base/identities.ts';
import type { Machine, MachineRows } from './machine.ts';
import type { EnvelopePool } from './envelope-pool.ts';
import { ALARM } from './stepper.ts';
import { ARRIVE } from './transport.ts';

/**
 * Prefetches the data of upcoming events. In a large world every read misses the CPU cache, and some addresses depend
 * on earlier reads. Each pass follows one pointer for all events, so that the misses overlap.
 */
export class ReadAhead {
  private readonly machines: readonly Machine[];
  private readonly rows: MachineRows;
  private readonly pool: EnvelopePool;
  private readonly identities: Identities;
  private readonly woken: Machine[] = [];
  private readonly nodes: Node[] = [];
  private readonly senders: Peer[] = [];
  private readonly receivers: Machine[] = [];
  private readonly hearers: Node[] = [];
  /** Prevents the compiler from eliminating the reads. */
  protected touched = 0;

  constructor(machines: readonly Machine[], rows: MachineRows, pool: EnvelopePool, identities: Identities) {
    this.machines = machines;
    this.rows = rows;
    this.pool = pool;
    this.identities = identities;
  }

  look(slots: Int32Array, count: number, kinds: Uint8Array): void {
    const { machines, rows, pool, identities, woken, nodes, senders, receivers, hearers } = this;
    let alarms = 0;
    let arrivals = 0;
    let sum = 0;
    for (let i = 0; i < count; i++) {
      if (kinds[i] === ALARM) {
        sum += rows.touch(slots[i]);
        woken[alarms++] = machines[slots[i]];
      } else if (kinds[i] === ARRIVE) {
        const { from, to } = pool.at(slots[i]);
        if (from < 0 || from >= machines.length || to >= machines.length) continue;
        sum += identities.rank(from) + rows.touch(to);
        senders[arrivals] = from;
        receivers[arrivals++] = machines[to];
      }
    }
    for (let i = 0; i < alarms; i++) {
      sum += woken[i].key;
      nodes[i] = woken[i].node;
    }
    for (let i = 0; i < arrivals; i++) {
      sum += receivers[i].key;
      hearers[i] = receivers[i].node;
    }
    for (let i = 0; i < alarms; i++) sum += prefetchNode(nodes[i]);
    for (let i = 0; i < arrivals; i++) sum += prefetchNode(hearers[i]);
    for (let i = 0; i < alarms; i++) sum += readAhead(nodes[i]);
    for (let i = 0; i < arrivals; i++) sum += prefetchTables(hearers[i]);
    for (let i = 0; i < arrivals; i++) sum += readAheadFrom(hearers[i], senders[i]);
    this.touched = sum;
  }
}
