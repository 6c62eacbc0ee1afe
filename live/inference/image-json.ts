/**
 * JSON whose large inline images stay bytes. As strings, a photo would be copied four times at each node, and V8 collects
 * such copies so late that a few photos occupy hundreds of megabytes.
 */
import { randomUUID } from 'node:crypto';

const MIN_IMAGE_BYTES = 64 * 1024;
const OPENING = Buffer.from('"data:image/');
/** The text before an image's opening quote. Other fields keep their strings, whatever they hold. */
const URL_FIELD = /"(image_)?url"\s*:\s*$/;
const FIELD_BYTES = 32;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Stands for an image while `JSON.parse` or `JSON.stringify` runs. It never leaves this process, so no input contains it. */
const PLACEHOLDER = `data:${randomUUID()}`;
/** Non-null while `splitAtImages` runs. */
let omitted: ImageText[] | null = null;

/** The text of an image, as a view of the JSON that it came from. It is ASCII and needs no escapes. */
export class ImageText {
  #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get bytes(): Buffer {
    return this.#bytes;
  }

  get length(): number {
    return this.#bytes.length;
  }

  indexOf(text: string): number {
    return this.#bytes.indexOf(text);
  }

  slice(start: number, end?: number): ImageText {
    return new ImageText(this.#bytes.subarray(start, end));
  }

  /** Copies the text and views the copy from now on, so that the original JSON can be freed. */
  moveTo(target: Buffer, at: number): void {
    target.set(this.#bytes, at);
    this.#bytes = target.subarray(at, at + this.length);
  }

  toString(): string {
    return this.#bytes.toString('latin1');
  }

  toJSON(): string {
    if (omitted === null) return this.toString();
    omitted.push(this);
    return PLACEHOLDER;
  }
}

/** Like `JSON.parse`, but a large image in a field `url` or `image_url` becomes an ImageText. */
export function parseWithImages(json: Buffer): unknown {
  const images: ImageText[] = [];
  let text = '';
  let copied = 0;
  for (let at = json.indexOf(OPENING); at >= 0;) {
    const start = at + 1;
    const end = endOfPlainText(json, start);
    const isLarge = json[end] === QUOTE && end - start >= MIN_IMAGE_BYTES;
    if (isLarge && URL_FIELD.test(json.toString('latin1', Math.max(0, at - FIELD_BYTES), at))) {
      text += `${json.toString('utf8', copied, start)}${PLACEHOLDER}${images.length}`;
      images.push(new ImageText(json.subarray(start, end)));
      copied = end;
    }
    at = json.indexOf(OPENING, end);
  }
  text += json.toString('utf8', copied);
  if (images.length === 0) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown) =>
    typeof value === 'string' && value.startsWith(PLACEHOLDER)
      ? images[Number(value.slice(PLACEHOLDER.length))]
      : value,
  );
}

/** Returns the bytes of `JSON.stringify(value)` in parts, without copying any ImageText. */
export function stringifyInParts(value: object): Buffer[] {
  return splitAtImages(value).map((part) => (part instanceof ImageText ? part.bytes : part));
}

/** Returns a new buffer with the value's JSON between two margins of zeros. Each ImageText moves into that buffer. */
export function stringifyBetween(beforeBytes: number, value: object, afterBytes: number): Buffer {
  const parts = splitAtImages(value);
  const bytes = Buffer.alloc(parts.reduce((sum, part) => sum + part.length, beforeBytes + afterBytes));
  let at = beforeBytes;
  for (const part of parts) {
    if (part instanceof ImageText) part.moveTo(bytes, at);
    else bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

function splitAtImages(value: object): (Buffer | ImageText)[] {
  const images: ImageText[] = (omitted = []);
  try {
    const texts = JSON.stringify(value).split(PLACEHOLDER);
    return texts.flatMap((text, i) => [Buffer.from(text), ...images.slice(i, i + 1)]);
  } finally {
    omitted = null;
  }
}

/** Returns the position of the first byte that ends a string, starts an escape or is not printable ASCII. */
function endOfPlainText(json: Buffer, start: number): number {
  for (let at = start; at < json.length; at++) {
    const byte = json[at]!;
    if (byte === QUOTE || byte === BACKSLASH || byte < 0x20 || byte > 0x7e) return at;
  }
  return json.length;
}
