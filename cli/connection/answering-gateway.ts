/** Chooses one gateway for the commands that talk to a single node. */
import { CallFailed, readCard } from '../../live/client/caller.ts';

/** Returns the first address of a comma-separated list that answers, or else the last, whose failure the caller reports. */
export async function findAnsweringGateway(list: string): Promise<string> {
  const gateways = list.split(',');
  for (const gateway of gateways.slice(0, -1)) {
    try {
      await readCard(gateway);
      return gateway;
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
    }
  }
  return gateways.at(-1)!;
}
