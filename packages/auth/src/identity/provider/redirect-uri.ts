/** Schemes whose URLs run code or show content in the origin of the page that opens them, or that read local files. */
const forbiddenSchemes = [
  'javascript:',
  'vbscript:',
  'data:',
  'blob:',
  'file:',
  'filesystem:',
  'about:',
  'view-source:',
];

/** Matches the start of a loopback URI up to its path or query, and captures it without the port. */
const loopbackPattern = /^(https?:\/\/(?:127\.0\.0\.1|\[::1\]|localhost))(?::\d{1,5})?(?=[/?]|$)/;

/**
 * Reports whether a client may register and use `uri`: an absolute URI without a fragment (RFC 6749, section 3.1.2),
 * which does not cross a network without TLS (RFC 9700, section 2.6).
 */
export function isValidRedirectUri(uri: string): boolean {
  if (/^(?:http|ftp|ws):/i.test(uri) && !loopbackPattern.test(uri)) return false;
  const url = URL.parse(uri);
  // A browser would resolve `https:path` against the authorization page.
  const lacksHost = /^https?:(?!\/\/)/i.test(uri);
  return url !== null && !lacksHost && !/[#\s\p{Cc}]/u.test(uri) && !forbiddenSchemes.includes(url.protocol);
}

/** Reports whether a program on the user's device receives the redirect, through a loopback port or its own scheme. */
export function isLocalRedirectUri(uri: string): boolean {
  return loopbackPattern.test(uri) || !/^https?:/i.test(uri);
}

/**
 * Reports whether `uri` is one of the registered URIs. They are compared as strings (RFC 9700, section 2.1), except
 * that a loopback URI may have any port (RFC 8252, section 7.3).
 */
export function matchesRedirectUri(registered: readonly string[], uri: string): boolean {
  return isValidRedirectUri(uri) && registered.map(omitLoopbackPort).includes(omitLoopbackPort(uri));
}

/**
 * Reports whether an `Origin` header has the scheme, host and port of a registered URI.
 * A loopback origin may have any port.
 */
export function matchesRedirectOrigin(registered: readonly string[], origin: string): boolean {
  return registered
    .flatMap((uri) => URL.parse(uri) ?? [])
    .some(({ protocol, host }) => host !== '' && omitLoopbackPort(`${protocol}//${host}`) === omitLoopbackPort(origin));
}

function omitLoopbackPort(uri: string): string {
  return uri.replace(loopbackPattern, '$1');
}
