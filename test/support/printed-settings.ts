/** Applies the settings that `key create` and `key settings` print, as a user would. */
import { execFileSync } from 'node:child_process';

/** Returns the text under the heading that starts with `# ${name}`. */
export function sectionOf(printed: string, name: string): string {
  const section = printed.split('\n\n').find((one) => one.startsWith(`# ${name}`));
  if (section === undefined) throw new Error(`no settings for ${name} in:\n${printed}`);
  return section.slice(section.indexOf('\n') + 1);
}

/** Runs commands in a shell that has only the API key, and returns the variables that it then exports. */
export function variablesAfter(commands: string, key: string): Record<string, string> {
  const script = `${commands}\nexec "$0" -p "JSON.stringify(process.env)"`;
  const env = { WATERSHED_API_KEY: key };
  return JSON.parse(execFileSync('/bin/sh', ['-c', script, process.execPath], { env, encoding: 'utf8' }));
}
