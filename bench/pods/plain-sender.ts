/** The sending process of the baseline in transfers.ts. It hashes a folder's files, sends them over TLS, and prints the hash. */
import { createHash } from 'node:crypto';
import { createReadStream, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { connect } from 'node:tls';

const [folder, port, certificate] = process.argv.slice(2);
const hash = createHash('sha256');

async function* pieces(): AsyncGenerator<Buffer> {
  for (const name of readdirSync(folder))
    for await (const piece of createReadStream(join(folder, name), { highWaterMark: 2 ** 20 })) {
      hash.update(piece as Buffer);
      yield piece as Buffer;
    }
}

await pipeline(pieces, connect({ host: '127.0.0.1', port: Number(port), ca: readFileSync(certificate) }));
console.log(hash.digest('hex'));
