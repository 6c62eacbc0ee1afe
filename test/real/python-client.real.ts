/** The official Python client against a live federation. `PYTHON` names an interpreter that has the `openai` package. */
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import {
  CHAT,
  chatTokens,
  EMBED,
  ENDLESS,
  nodeNamed,
  startChatPilot,
  WORKER,
} from '../live/support/chat-pilot.ts';
import { makeFolder, removeFolder } from '../live/support/pilot.ts';

const PYTHON = process.env['PYTHON'] ?? 'python3';
const SCRIPT = fileURLToPath(new URL('python-client.py', import.meta.url));

describe('the openai package for Python', () => {
  it('chats, streams, embeds and raises errors', async function () {
    if (spawnSync(PYTHON, ['-c', 'import openai']).status !== 0) this.skip();
    this.timeout(180_000);
    const folder = makeFolder();
    const federation = await startChatPilot(folder);
    try {
      const words = [
        SCRIPT,
        `${federation.gatewayUrls[0]}/openai/v1`,
        CHAT,
        EMBED,
        ENDLESS,
        `${nodeNamed(federation, WORKER).pid}`,
      ];
      const seen = JSON.parse((await promisify(execFile)(PYTHON, words)).stdout);
      expect(seen.models).to.deep.equal([CHAT, EMBED]);
      expect(seen.streamed).to.equal(seen.whole).and.not.to.equal('');
      expect(seen).to.include({
        cluster: 'germany',
        promptTokens: chatTokens(ENDLESS),
        completionTokens: 16,
      });
      expect(seen.decoded).to.have.length(32).and.to.deep.equal(seen.floats);
      expect(seen).to.include({ refused: 'unsupported_parameter', broken: 'unknown_outcome' });
    } finally {
      await federation.stop();
      removeFolder(folder);
    }
  });
});
