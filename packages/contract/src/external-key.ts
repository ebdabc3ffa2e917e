/** A signing key in an HSM or a KMS, which an operator has granted to a mount. See `ClusterView.getExternalKey`. */
export interface ExternalKey {
  /** The public key as a DER SubjectPublicKeyInfo: RSA, ECDSA (P-256, P-384 or P-521) or Ed25519. */
  readonly publicKey: Uint8Array;
  /**
   * Signs `message`, which is not a digest. Each call reaches the HSM or KMS, and has its own timeout.
   *
   * @returns The signature as X.509 encodes it, verified against `publicKey`. An ECDSA signature is DER.
   * @throws {LockstepError} `unavailable` if a later attempt may succeed: the service is down, slow or busy.
   * `failed-precondition` if an operator must act, as after a wrong PIN or if the key was replaced.
   */
  readonly sign: (message: Uint8Array, scheme: SignatureScheme) => Promise<Buffer>;
}

export interface SignatureScheme {
  /** `sha256`, `sha384` or `sha512`, or null for Ed25519. */
  readonly hash: string | null;
  /** Selects RSASSA-PSS with a salt as long as the hash (RFC 8017, section 8.1), instead of PKCS #1 v1.5. */
  readonly isPss: boolean;
}
