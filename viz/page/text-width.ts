const context = document.createElement('canvas').getContext('2d')!;

/** Measures text in the dashboard's font, in px. */
export function widthOf(text: string, size: number, weight = 400): number {
  context.font = `${weight} ${size}px ${getComputedStyle(document.body).fontFamily}`;
  return context.measureText(text).width;
}

/** Truncates text to fit a width. Returns an empty string if too few characters would remain. */
export function clipText(text: string, width: number, size: number, weight = 400): string {
  if (widthOf(text, size, weight) <= width) return text;
  let length = text.length;
  while (length > 0 && widthOf(`${text.slice(0, length)}…`, size, weight) > width) length--;
  return length < LEAST_CHARACTERS ? '' : `${text.slice(0, length).trimEnd()}…`;
}

/** Breaks text into lines that fit a width. Only a word that is wider than a whole line is truncated. */
export function wrapText(text: string, width: number, size: number): string[] {
  if (widthOf(text, size) <= width) return [text];
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && widthOf(longer, size) <= width) lines[lines.length - 1] = longer;
    else lines.push(clipText(word, width, size));
  }
  return lines;
}

const LEAST_CHARACTERS = 6;
