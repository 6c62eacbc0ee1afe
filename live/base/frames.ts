/** Frames: an envelope and the blobs that it refers to, as the arguments of one socket.io event. */

/** A blob in a frame: its bytes, a download token, or null if the receiver already has it. */
export type FrameContent = Uint8Array | string | null;

/** A blob's descriptor in a frame: its length in the payload, a download token, or null. */
export type ContentMark = number | string | null;

export interface OutgoingFrame {
  readonly bytes: Uint8Array;
  readonly contents: FrameContent[];
}

/** Concatenates a frame's blobs, because socket.io drops a connection on more than ten binary attachments. */
export function joinContents(contents: readonly FrameContent[]): [marks: ContentMark[], run: Uint8Array] {
  const pieces = contents.filter((content) => content instanceof Uint8Array);
  const marks = contents.map((content) => (content instanceof Uint8Array ? content.length : content));
  return [marks, pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)];
}

/** For larger frames, base64 would cost more than separate binary messages. */
const MAX_TEXT_FRAME_BYTES = 64 * 1024;

/** Returns the arguments of a frame between nodes. A small frame is one text message. */
export function bareFrame({ bytes, contents }: OutgoingFrame): unknown[] {
  const [marks, run] = joinContents(contents);
  if (bytes.length + run.length > MAX_TEXT_FRAME_BYTES) return [bytes, marks, run];
  return [toBase64(bytes), marks, toBase64(run)];
}

/** Returns null if the frame is malformed. */
export function readBareFrame([sent, marks, run]: unknown[]): {
  bytes: Uint8Array;
  contents: unknown[];
} | null {
  const bytes = typeof sent === 'string' ? Buffer.from(sent, 'base64') : sent;
  // Blobs are long-lived, so they must not keep a slice of Node's shared buffer pool alive.
  const contents = splitContents(
    marks,
    typeof run === 'string' ? new Uint8Array(Buffer.from(run, 'base64')) : run,
  );
  return bytes instanceof Uint8Array && contents !== null ? { bytes, contents } : null;
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}

/** Splits a frame's payload into separate buffers. Returns null if the frame is malformed. */
function splitContents(marks: unknown, run: unknown): unknown[] | null {
  if (!Array.isArray(marks) || !(run instanceof Uint8Array)) return null;
  let at = 0;
  const contents = (marks as unknown[]).map((mark) => {
    if (typeof mark !== 'number') return mark;
    const piece = run.subarray(at, (at += mark));
    return piece.length === run.length ? piece : new Uint8Array(piece);
  });
  const areLengths = (marks as unknown[]).every(
    (mark) => typeof mark !== 'number' || (Number.isSafeInteger(mark) && mark >= 0),
  );
  return areLengths && at === run.length ? contents : null;
}
