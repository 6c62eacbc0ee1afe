// Starts a federation in a process that a test can kill. Prints the nodes' pids, and keeps running.
import { startFederation } from '../../../live/pilot/federation.ts';
import { threeClusters } from '../support/pilot.ts';

const federation = await startFederation(threeClusters(), { folder: process.argv[2]! });
console.log(JSON.stringify({ pids: federation.nodes.map(({ pid }) => pid), url: federation.gatewayUrls[0] }));
setInterval(() => undefined, 1_000);
