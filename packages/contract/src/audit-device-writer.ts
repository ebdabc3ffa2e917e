/** A destination for audit lines. A response is sent only after at least one device has accepted its line. */
export interface AuditDeviceWriter {
  readonly kind: string;
  /** Maximum size of a line, if the device has a known limit. */
  readonly lineBytesMax?: number | undefined;
  /**
   * Appends one newline-terminated JSON line, in call order. Resolves once the device has accepted it. Rejects with
   * `invalid-input` if the destination works, but refuses this line's size or content.
   */
  readonly write: (line: string) => Promise<void>;
  /** Flushes written lines to stable storage. Only devices on the local disk implement this. */
  readonly sync?: () => Promise<void>;
  /** Reopens the destination after external log rotation (SIGHUP). */
  readonly reopen: () => Promise<void>;
  readonly close: () => Promise<void>;
}
