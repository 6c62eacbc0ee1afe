/** Prints a model's answer: generated text as it arrives, and anything else as one line of JSON. */
import { printError } from '../terminal/lines.ts';

/** A model's output must not move the cursor or send commands to a terminal. Tabs and line feeds are kept. */
const CONTROL_CHARACTERS = /[^\P{Cc}\t\n]/gu;

export class AnswerPrinter {
  private readonly isJson: boolean;
  private printedLength = 0;
  private isLineOpen = false;

  /** @param isJson whether generated text is printed as JSON too, once it is complete */
  constructor(isJson: boolean) {
    this.isJson = isJson;
  }

  write(text: string): void {
    if (this.isJson || text === '') return;
    this.printedLength += text.length;
    this.isLineOpen = !text.endsWith('\n');
    process.stdout.write(process.stdout.isTTY ? text.replace(CONTROL_CHARACTERS, '') : text);
  }

  endLine(): void {
    if (this.isLineOpen) process.stdout.write('\n');
    this.isLineOpen = false;
  }

  finish(answer: Readonly<Record<string, unknown>>): void {
    const { text, finishReason, isAllReasoning } = answer;
    if (this.isJson || typeof text !== 'string') return console.log(JSON.stringify(answer));
    this.write(text.slice(this.printedLength));
    this.endLine();
    if (isAllReasoning === true)
      printError('The model spent all its tokens on reasoning, and wrote no answer.');
    if (finishReason === 'length') printError('The answer reached its token limit; --max-tokens raises it.');
    if (finishReason === 'cancelled')
      printError('The answer is incomplete, because the request was cancelled.');
  }
}
