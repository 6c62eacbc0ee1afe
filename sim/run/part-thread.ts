import { receiveMessageOnPort } from 'node:worker_threads';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { countRequests } from '../record/summary.ts';
import { leastLatencyUs, partDigestsOf, type Crossing } from '../world/partition.ts';
import { WINDOW_US } from '../world/events.ts';
import { World } from '../world/world.ts';
import type { PartResult, PartTask } from './part-threads.ts';
import { TurnBarrier } from './part-turns.ts';
import { inheritExtensions } from './extensions/evaluate.ts';

await inheritExtensions();

/** Runs one partition of a world in a worker thread. */
export default function work({ scenario, partOf, own, untilUs, shared, ports }: PartTask): PartResult {
  const mail: Crossing[][] = ports.map(() => []);
  const world = new World(scenario, null, false, {
    owns: (cluster) => partOf[cluster] === own,
    handOver: (toCluster, envelope, atUs, source, counter) => {
      const crossing = { envelope: copyEnvelope(envelope, new Envelope()), atUs, source, counter };
      mail[partOf[toCluster]].push(crossing);
    },
  });
  const lookaheadUs = leastLatencyUs(world, partOf);
  if (lookaheadUs === 0) throw new RangeError('there must be a latency between any two parts');
  const turns = new TurnBarrier(shared, ports.length, own);

  /** Exchanges messages with the other partitions, and returns the time of the earliest event in any of them. */
  const exchange = (): number => {
    let nextUs = world.nextUs;
    mail.forEach((crossings, part) => {
      for (const { atUs } of crossings) nextUs = Math.min(nextUs, atUs);
      if (crossings.length > 0) ports[part]!.postMessage(crossings);
      turns.tell(part, crossings.length > 0);
      crossings.length = 0;
    });
    const leastUs = turns.end(nextUs);
    ports.forEach((port, part) => {
      if (port === null || !turns.hasMail(part)) return;
      const { message } = receiveMessageOnPort(port) as { message: Crossing[] };
      for (const { envelope, atUs, source, counter } of message)
        world.transport.accept(envelope, atUs, source, counter);
    });
    return leastUs;
  };

  world.start();
  let firstUs = exchange();
  let windowEndUs = WINDOW_US;
  for (let doneUs = -Infinity; doneUs < untilUs;) {
    // No message from another partition can arrive within the lookahead (see `PartitionedWorld`).
    doneUs = Math.min(firstUs + lookaheadUs - 1, windowEndUs, untilUs);
    world.run(doneUs);
    firstUs = exchange();
    if (doneUs === windowEndUs) windowEndUs += WINDOW_US;
  }
  return { sums: partDigestsOf(world), events: world.events, requests: countRequests(world) };
}
