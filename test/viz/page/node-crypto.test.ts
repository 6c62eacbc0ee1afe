import { createHash } from 'node:crypto';
import { expect } from 'chai';
import { createHash as createBrowserHash } from '../../../viz/page/playground/worker/node-crypto.ts';

describe("the playground's SHA-256", () => {
  it("equals Node's when the text arrives in pieces", () => {
    const hash = createBrowserHash('sha256');
    for (const piece of ['Mün', 'chen']) hash.update(piece);
    expect(hash.digest('hex')).to.equal(createHash('sha256').update('München').digest('hex'));
  });
});
