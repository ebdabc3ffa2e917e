/**
 * An error that ends an import. Its origin is `local` for bad arguments or files, and `remote` for a server's failure.
 */
export class ImportError extends Error {
  readonly origin: 'local' | 'remote';
  /** The operator's next step. */
  readonly hint: string | undefined;

  constructor(origin: 'local' | 'remote', message: string, hint?: string) {
    super(message);
    this.name = 'ImportError';
    this.origin = origin;
    this.hint = hint;
  }
}
