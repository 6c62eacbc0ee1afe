/** Reads the TCP streams in a capture file, and searches them for text. */
import { readFileSync } from 'node:fs';

const FILE_HEADER = 24;
const PACKET_HEADER = 16;
const ETHERNET_HEADER = 14;
const IPV4 = 0x0800;
const TCP = 6;
const SYN = 2;

/** One direction of a connection. */
export interface Stream {
  readonly from: string;
  /** `ADDRESS:PORT`. */
  readonly to: string;
  readonly bytes: Buffer;
}

/** Reassembles the streams that carry data. The file is in the pcap format, with little-endian headers and Ethernet frames. */
export function readStreams(file: string): Stream[] {
  const data = readFileSync(file);
  const all: { from: string; to: string; first: number; parts: [number, Buffer][] }[] = [];
  const open = new Map<string, (typeof all)[number]>();
  for (let at = FILE_HEADER; at + PACKET_HEADER <= data.length;) {
    const frame = data.subarray(at + PACKET_HEADER, (at += PACKET_HEADER + data.readUInt32LE(at + 8)));
    // tcpdump may be in the middle of writing the last packet.
    if (at > data.length) break;
    const ip = frame.subarray(ETHERNET_HEADER);
    if (frame.readUInt16BE(12) !== IPV4 || ip[9] !== TCP) continue;
    const tcp = ip.subarray((ip[0]! & 15) * 4, ip.readUInt16BE(2) || ip.length);
    const from = `${ip.subarray(12, 16).join('.')}:${tcp.readUInt16BE(0)}`;
    const to = `${ip.subarray(16, 20).join('.')}:${tcp.readUInt16BE(2)}`;
    const sequence = tcp.readUInt32BE(4);
    if (tcp[13]! & SYN) {
      all.push({ from, to, first: sequence + 1, parts: [] });
      open.set(from + to, all.at(-1)!);
    }
    const payload = tcp.subarray((tcp[12]! >> 4) * 4);
    if (payload.length === 0) continue;
    const stream = open.get(from + to);
    if (stream === undefined) throw new Error(`the capture lacks the start of ${from} > ${to}`);
    stream.parts.push([(sequence - stream.first) >>> 0, payload]);
  }
  return all
    .filter(({ parts }) => parts.length > 0)
    .map(({ from, to, parts }) => {
      const bytes = Buffer.alloc(parts.reduce((end, [at, part]) => Math.max(end, at + part.length), 0));
      for (const [at, part] of parts) part.copy(bytes, at);
      return { from, to, bytes };
    });
}

/**
 * Returns true if a stream is a TLS handshake followed by nothing but TLS records. A search alone would miss plaintext
 * that is compressed, or masked as in a WebSocket frame.
 */
export function isTls({ bytes }: Stream): boolean {
  for (let at = 0; at + 5 <= bytes.length; at += 5 + bytes.readUInt16BE(at + 3))
    if (bytes[at]! < 20 || bytes[at]! > 23 || bytes[at + 1] !== 3) return false;
  return bytes[0] === 22;
}

/** Returns true if `bytes` contain `text` as UTF-8, inside a JSON string, in hexadecimal or in base64. */
export function contains(bytes: Buffer, text: string): boolean {
  const raw = Buffer.from(text);
  const inBase64 = [0, 1, 2].map((skip) => raw.subarray(skip).toString('base64').slice(0, -4));
  const forms = [text, JSON.stringify(text).slice(1, -1), raw.toString('hex'), ...inBase64];
  return forms.some((form) => bytes.includes(form));
}
