/** The reason why an envelope was not delivered. `isLie` is true if a blob did not match its hash. */
export interface ContentError {
  readonly reason: string;
  readonly isLie: boolean;
}

export const contentError = (reason: string, isLie = false): ContentError => ({ reason, isLie });
export const NO_ROOM = contentError('no room for content');
export const OTHER_CONTENT = contentError('other content', true);
export const SUPERSEDED = contentError('pod transfer repeated or late');
export const NOT_HELD = 'content no longer held';
