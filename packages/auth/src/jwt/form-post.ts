// The response mode `form_post` (OAuth 2.0 Form Post Response Mode). The console's pages cannot receive a form, so the
// provider posts to the mount's callback, which redirects the browser to the console.

/** Converts the console's redirect URI to that of the mount's callback, as Vault does. Returns others unchanged. */
export function toApiCallbackUri(uri: string): string {
  const [, origin, path, namespace] =
    /^(.+)\/ui\/vault(\/auth\/.+\/oidc\/callback)(?:\?namespace=(.+?)\/?)?$/s.exec(uri) ?? [];
  if (origin === undefined) return uri;
  return `${origin}/v1${namespace === undefined ? '' : `/${namespace}`}${path}`;
}

/** Reverses {@link toApiCallbackUri}. Returns undefined if `uri` is not a mount's callback. */
export function toConsoleCallbackUrl(uri: string): URL | undefined {
  // The pattern would take cubic time to reject another suffix.
  if (!uri.endsWith('/oidc/callback')) return undefined;
  const [, origin, namespace, path] = /^(https?:.+?)\/v1(?:\/(.+?))??(\/auth\/.+\/oidc\/callback)$/s.exec(uri) ?? [];
  const url = origin === undefined ? null : URL.parse(`${origin}/ui/vault${path}`);
  if (namespace !== undefined) url?.searchParams.set('namespace', namespace);
  return url ?? undefined;
}
