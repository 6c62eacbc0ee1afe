import { program } from '../../../cli/main.ts';

/** Runs `watershed LINE` in this process, with `~` standing for the folder. */
export async function runCommandLine(
  line: string,
  folder: string,
): Promise<{ code: number; output: string }> {
  const words = (line.match(/"[^"]*"|\S+/g) ?? []).map((word) =>
    word.replaceAll('"', '').replace('~', folder),
  );
  const { log, error } = console;
  let output = '';
  console.log = console.error = (reported = '') => void (output += `${reported.trim()} `);
  try {
    await program.parseAsync(['node', 'watershed', ...words]);
    return { code: Number(process.exitCode ?? 0), output };
  } finally {
    Object.assign(console, { log, error });
    process.exitCode = 0;
  }
}
