import { paidOut, sumByPurpose } from '../checks/money.ts';
import type { World } from '../world/world.ts';
import type { Frame } from './frame.ts';

/** Measures the queue lengths and cash balances for a frame. */
export function readGauges({
  machines,
  treasurers,
  creditors,
  scenario,
  nowUs,
  serving,
}: World): Pick<Frame, 'queues' | 'cash'> {
  const queues: [number, number][] = [];
  for (const { isUp, node, index } of machines) {
    if (!isUp || node.compute === null) continue;
    const waiting = node.compute.jobs.length - node.compute.running + serving.blocked[index];
    if (waiting > 0) queues.push([index, waiting]);
  }
  const cash = treasurers.list.map(({ cluster, billing, outlays }): [number, number] => {
    const { currency } = scenario.clusters[cluster].economy!;
    const spent = sumByPurpose(outlays.spent.filter(({ atUs }) => atUs < nowUs));
    let micros = billing.paidBetween(-Infinity, nowUs) - paidOut(spent);
    for (const one of creditors.remitted)
      if (one.currency === currency && one.atUs < nowUs)
        micros += (Number(one.to === cluster) - Number(one.from === cluster)) * one.micros;
    return [cluster, micros];
  });
  return cash.length === 0 ? { queues } : { queues, cash };
}
