/** Records every acknowledged certificate for later verification. */
export class CertificateLedger {
  /** Certificate (PEM) by serial number. */
  readonly certificates: Map<string, string> = new Map();
  refused: number = 0;
  unknown: number = 0;
}
