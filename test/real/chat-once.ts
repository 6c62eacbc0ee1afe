/** Starts a federation in the given folder, has it answer, and prints the URLs of its nodes. */
import { startChatPilot } from '../live/chat-pilot.ts';
import { sleep } from '../live/pilot.ts';

/** onnxruntime first tries to upload its telemetry some seconds after loading a model. */
const LINGER_MS = 15_000;

const federation = await startChatPilot(process.argv[2]!);
await sleep(LINGER_MS);
await federation.stop();
console.log(JSON.stringify(federation.nodes.map(({ url }) => url)));
