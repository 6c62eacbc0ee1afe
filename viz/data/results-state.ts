/** The answer to `GET results-state`, with which an open page notices a rerun. */
export interface ResultsState {
  /** Changes whenever the server switches to new results. */
  readonly version: string;
  /** Why the served results are no longer those in the folder, or null if they still are. */
  readonly notice: string | null;
}
