/** The content of the playground's start.json. */
export interface PlaygroundStart {
  /** The text of each shipped scenario and include file, by file name. */
  readonly builtIn: Readonly<Record<string, string>>;
  /** The scenario to open instead of the questions. */
  readonly opened?: OpenedScenario;
}

export interface OpenedScenario {
  /** The scenario's file name. */
  readonly name: string;
  readonly text: string;
  /** The include files and data files that the scenario names, in base64. */
  readonly own?: Readonly<Record<string, string>>;
  /** The scenario.json of a recorded run, if the run differs from `text`. It is shown as the original. */
  readonly original?: string;
}

export async function fetchStart(): Promise<PlaygroundStart> {
  const response = await fetch('start.json', { headers: { 'Cache-Control': 'no-cache' } });
  if (!response.ok) throw new Error(`start.json: ${response.status} ${response.statusText}`);
  return (await response.json()) as PlaygroundStart;
}

export function decodeOwnFiles({ own = {} }: OpenedScenario): Record<string, Uint8Array> {
  const decode = (base64: string): Uint8Array => Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0));
  return Object.fromEntries(Object.entries(own).map(([name, base64]) => [name, decode(base64)]));
}
