/** Reads the commands of the operator's guide and the runbooks, and hands them out in order. */
import { readFileSync } from 'node:fs';
import { expect } from 'chai';

const read = (name: string) =>
  readFileSync(new URL(`../../../docs/guides/${name}.md`, import.meta.url), 'utf8');
const RUNBOOKS_TEXT = read('runbooks');
export const OPERATORS_TEXT = read('operators');
/** The later sections show nodes in terminals, so the service has its own test. */
const WITHOUT_SERVICE = OPERATORS_TEXT.replace(/^## Run it as a service\n[^]*?(?=^## )/m, '');
const [SET_UP, SPECIAL_CASES] = WITHOUT_SERVICE.split(/^(?=## Special cases)/m);
/** The pilot goes through the runbooks before the special cases. */
const TEXT = SET_UP + RUNBOOKS_TEXT + SPECIAL_CASES;

export interface Step {
  /** The text of the comment above the command, e.g. `Host A` or `Ann`. */
  readonly machine: string;
  readonly line: string;
}

export class Guide {
  /** The program that the reader saves as chat.mjs. */
  readonly program = /^```js\n([^]*?)^```$/m.exec(TEXT)![1]!;
  /** The steps that have not been taken yet. The test uses the checkout instead of installing the package. */
  readonly remaining = readSteps(TEXT.slice(TEXT.indexOf('\n## Start with one host')));

  /** Takes the next step. It must contain `hint`, so that a change to the guide cannot put the test out of step. */
  next(hint: string): Step {
    expect(this.remaining[0]?.line, "the guide's next command").to.contain(hint);
    return this.remaining.shift()!;
  }
}

/** Returns the text under a heading, on one line, and the commands of its code blocks. */
export function sectionOf(heading: string, page = TEXT): { text: string; steps: Step[] } {
  const text = page.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`));
  expect(text, `the section "${heading}"`).to.be.a('string');
  return { text: text!.replace(/\s+/g, ' '), steps: readSteps(text!) };
}

export const RUNBOOKS = [...RUNBOOKS_TEXT.matchAll(/^## (?!Rare cases)(.+)/gm)].map(
  ([, heading]) => heading!,
);

function readSteps(text: string): Step[] {
  return [...text.matchAll(/^```sh\n([^]*?)\n```$/gm)].flatMap(([, block]) =>
    block!
      .split(/^# /m)
      .slice(1)
      .flatMap((part) => {
        const [machine, ...lines] = part.replaceAll('\\\n', '').trim().split('\n');
        return lines.map((line) => ({ machine: machine!, line }));
      }),
  );
}
