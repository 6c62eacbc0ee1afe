import { format } from 'oxfmt';
import { readSource } from '../support/repository.ts';

/** Formats a file's text as `npm run format` would. */
export async function formatAs(path: string, text: string): Promise<string> {
  const { code, errors } = await format(path, text, JSON.parse(readSource('.oxfmtrc.json')));
  if (errors.length > 0) throw new Error(`cannot format ${path}: ${errors[0].message}`);
  return code;
}
