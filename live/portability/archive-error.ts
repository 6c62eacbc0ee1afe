/** Invalid input in an archive, a tree or one of their files. It never indicates an internal error. */
export class ArchiveError extends Error {
  override readonly name = 'ArchiveError';
  /** The location: a file in the archive, a resource path or a manifest field. */
  readonly where: string;

  constructor(where: string, message: string) {
    super(`${where}: ${message}`);
    this.where = where;
  }
}
