/** The state of a run that the server repeats for a study's page. */
export type RerunState =
  | { readonly status: 'running'; readonly share: number }
  | { readonly status: 'stopped' }
  | { readonly status: 'failed'; readonly reason: string }
  | {
      readonly status: 'done';
      /** The run's page, relative to the study's page. */
      readonly url: string;
      readonly digest: string;
      /** Whether the digest equals the one in the study. */
      readonly isSame: boolean;
    };

/** The answer to `GET api/viewer`. */
export interface Viewer {
  /** The build that repeats the runs. */
  readonly build: string;
  /** Why runs cannot be opened, or null if they can. */
  readonly obstacle: string | null;
}
