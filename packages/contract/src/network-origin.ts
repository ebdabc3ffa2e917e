import type { UnsignedSvid } from './implied-login.ts';
import type { Secret } from './secret.ts';

/** The network origin of a request. */
export interface RequestNetworkOrigin {
  readonly address: string;
  /** The TLS client certificate (DER). The client has proven it holds the key; the engine must verify the issuer. */
  readonly certificate: Uint8Array | undefined;
  /** The CA certificates that the client presented, starting with its issuer. */
  readonly authorities?: readonly Uint8Array[];
  /** The bearer token of the `Authorization` header, for a login with another system's token. */
  readonly bearerToken?: Secret | undefined;
  /**
   * Set for the login that a delivery sends for a service. The node has checked that the host may mint this SVID, so it
   * takes the place of a signed one. No client can set it.
   */
  readonly impliedSvid?: UnsignedSvid | undefined;
  /** The decoded `user:password` of an `Authorization: Basic` header (RFC 7617). */
  readonly basicCredentials?: Secret | undefined;
  /** The `Origin` header, with which a browser names the page that sent the request (RFC 6454, section 7). */
  readonly webOrigin?: string | undefined;
  /** The `User-Agent` header, which the client chooses freely. */
  readonly userAgent?: string | undefined;
  readonly transport?: 'http' | 'grpc';
  /** The request's id in the audit log and the response. */
  readonly requestId?: string;
  /** The time in a valid HTTP `If-Modified-Since` header, in milliseconds since the Unix epoch. */
  readonly modifiedSinceMs?: number | undefined;
  /** The decoded HTTP path with its repeated and trailing slashes. Only for a parameter that is base64. */
  readonly sentPath?: string | undefined;
}
