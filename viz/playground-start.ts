/** The content of the playground's start.json. */
export interface PlaygroundStart {
  /** The text of each shipped scenario and include file, by file name. */
  readonly builtIn: Readonly<Record<string, string>>;
  /** The file name and the text of the scenario to open. */
  readonly name: string;
  readonly text: string;
  /** The include files and data files that the scenario names, in base64. */
  readonly own?: Readonly<Record<string, string>>;
  /** The scenario.json of a recorded run, if the run differs from `text`. It is shown as the original. */
  readonly original?: string;
}
