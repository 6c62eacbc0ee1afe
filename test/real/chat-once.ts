/** Starts a federation in the given folder, has it answer, and prints the URLs of its nodes' user and peer ports. */
import { startChatPilot } from '../live/support/chat-pilot.ts';
import { sleep } from '../live/support/pilot.ts';

/** onnxruntime first tries to upload its telemetry some seconds after loading a model. */
const LINGER_MS = 15_000;

const federation = await startChatPilot(process.argv[2]!);
await sleep(LINGER_MS);
const urls = [];
for (const { url } of federation.nodes) {
  const { address } = (await (await fetch(`${url}/v1/node`)).json()) as { address: string };
  urls.push(url, address);
}
await federation.stop();
console.log(JSON.stringify(urls));
