/** A destination for audit lines. A response is sent only after at least one sink has accepted its line. */
export interface AuditSink {
  readonly kind: string;
  /** Appends one newline-terminated JSON line, in call order. Resolves once the sink has accepted it. */
  readonly write: (line: string) => Promise<void>;
  /** Flushes written lines to stable storage. Only sinks on the local disk implement this. */
  readonly sync?: () => Promise<void>;
  /** Reopens the destination after external log rotation (SIGHUP). */
  readonly reopen: () => Promise<void>;
  readonly close: () => Promise<void>;
}
